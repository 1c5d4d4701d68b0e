// Changes of users, roles and bans in a cluster (cluster_change.h).
#include <type_traits>

#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/cluster_change.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

template <typename Request>
void AddClusterWideChange(AccountService& service, Nodes& nodes, CallTable& table,
                          const char* method) {
  table.Add<Request, v1::AccountRevision>(
      method, [&service, &nodes, method](const Request& original, v1::AccountRevision& response) {
        // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): a user request is changed.
        Request request = original;
        Outcome outcome;
        if constexpr (std::is_same_v<Request, v1::ChangeUserRequest>) {
          outcome = HashRequestPassword(request);
        } else if constexpr (std::is_same_v<Request, v1::ImportAccountsRequest>) {
          for (const v1::StoredUser& user : request.users()) {
            if (outcome.done()) outcome = service.CheckTenant(user.tenant());
          }
        }
        if (outcome.done())
          outcome = cluster_change::CommitOnLeader(nodes, method, request, response);
        if (outcome.done()) outcome = AwaitEnforcedEverywhere(service, nodes, response.revision());
        return outcome;
      });
}

}  // namespace

Outcome AwaitEnforcedEverywhere(const AccountService& service, Nodes& nodes,
                                std::uint64_t revision) {
  v1::GetAccountStatusRequest request;
  request.set_min_revision(std::to_string(revision));
  return cluster_change::AwaitEverywhere<v1::AccountStatus>(
      nodes, "GetAccountStatus", request, revision,
      [&] { return service.AwaitEnforced(revision); });
}

void AddClusterWideAccountCalls(AccountService& service, Nodes& nodes, CallTable& table) {
  AddClusterWideChange<v1::ChangeUserRequest>(service, nodes, table, "CreateUser");
  AddClusterWideChange<v1::ChangeUserRequest>(service, nodes, table, "UpdateUser");
  AddClusterWideChange<v1::AccountName>(service, nodes, table, "DeleteUser");
  AddClusterWideChange<v1::ChangeRoleRequest>(service, nodes, table, "CreateRole");
  AddClusterWideChange<v1::ChangeRoleRequest>(service, nodes, table, "UpdateRole");
  AddClusterWideChange<v1::AccountName>(service, nodes, table, "DeleteRole");
  AddClusterWideChange<v1::CreateBanRequest>(service, nodes, table, "CreateBan");
  AddClusterWideChange<v1::DeleteBanRequest>(service, nodes, table, "DeleteBan");
  AddClusterWideChange<v1::ImportAccountsRequest>(service, nodes, table, "ImportAccounts");
}

}  // namespace tern::admin
