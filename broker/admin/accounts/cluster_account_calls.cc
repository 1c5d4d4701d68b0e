// A change in a cluster: it is committed on the directory's leader, and the call returns when every
// node that is up has put it into force.
//
// Other nodes need not be waited for. A node is declared down only after its lease has expired, and
// it serves again only after applying the entry that brings it up, which follows the change in the
// same log.
#include <algorithm>
#include <chrono>
#include <set>
#include <thread>
#include <type_traits>

#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/calls/ask.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using SteadyClock = std::chrono::steady_clock;

// Both cover a failover. Together with the waits for answers they stay below ternctl's timeout.
constexpr auto kLeaderTimeout = std::chrono::seconds(5);
constexpr auto kEnforceTimeout = std::chrono::seconds(10);
// Short, so that a silent node is not waited for long after it has been declared down.
constexpr auto kConfirmationTimeout = std::chrono::seconds(2);
constexpr auto kRetryPause = std::chrono::milliseconds(50);

template <typename Request>
Outcome CommitOnLeader(Nodes& nodes, const char* method, const Request& request,
                       v1::AccountRevision& response) {
  for (const auto end = SteadyClock::now() + kLeaderTimeout; SteadyClock::now() < end;
       std::this_thread::sleep_for(kRetryPause)) {
    const auto places = nodes.All();
    if (!places) return TooSlow();
    const auto leader = std::ranges::find_if(*places, &Nodes::Place::leads);
    if (leader == places->end()) continue;
    std::vector<Nodes::Errand<Request, v1::AccountRevision>> errands{{leader->name, request}};
    nodes.Run(method, errands);
    Outcome outcome = errands.front().outcome;
    response = errands.front().answer;
    if (errands.front().lost || outcome.kind() == Outcome::Kind::kTimeout) {
      return {Outcome::Kind::kTimeout,
              "the change may or may not take effect; check and repeat it. Leader " + leader->name +
                  ": " + outcome.sentence()};
    }
    if (outcome.kind() != Outcome::Kind::kUnavailable) return outcome;
  }
  return {
      Outcome::Kind::kUnavailable,
      "nothing was changed: the cluster has no reachable leader (election in progress or quorum "
      "lost); retry later"};
}

// Asks the nodes that are up and not yet in `confirmed`. Returns those that still lag, as text.
std::string CollectConfirmations(Nodes& nodes, std::uint64_t revision,
                                 std::set<std::string>& confirmed) {
  const auto places = nodes.Up();
  if (!places) return "any node";
  v1::GetAccountStatusRequest request;
  request.set_min_revision(std::to_string(revision));
  std::vector<Nodes::Errand<v1::GetAccountStatusRequest, v1::AccountStatus>> errands;
  for (const Nodes::Place& place : *places) {
    if (!confirmed.contains(place.name)) errands.push_back({place.name, request});
  }
  nodes.Run("GetAccountStatus", errands, kConfirmationTimeout);
  std::string lagging;
  for (const auto& errand : errands) {
    if (errand.outcome.done() && errand.answer.revision() >= revision) {
      confirmed.insert(errand.node);
    } else {
      lagging.append(lagging.empty() ? "" : ", ").append(errand.node);
    }
  }
  return lagging;
}

Outcome AwaitEnforcedEverywhere(const AccountService& service, Nodes& nodes,
                                std::uint64_t revision) {
  std::set<std::string> confirmed;
  const auto end = SteadyClock::now() + kEnforceTimeout;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    // This node first: only then does its directory show all nodes that came up before the change.
    const std::string lagging = service.AwaitEnforced(revision) < revision
                                    ? "any node"
                                    : CollectConfirmations(nodes, revision, confirmed);
    if (lagging.empty()) return {};
    if (SteadyClock::now() < end) continue;
    return {Outcome::Kind::kTimeout,
            "the change is committed as revision " + std::to_string(revision) +
                " and need not be repeated, but is not confirmed to be in force on " + lagging +
                "; check ternctl cluster status"};
  }
}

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
        }
        if (outcome.done()) outcome = CommitOnLeader(nodes, method, request, response);
        if (outcome.done()) outcome = AwaitEnforcedEverywhere(service, nodes, response.revision());
        return outcome;
      });
}

}  // namespace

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
