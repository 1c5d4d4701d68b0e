#include "broker/admin/accounts/account_calls.h"

#include <type_traits>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/accounts/table_page.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/nodes/in_force.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using accounts::Mode;

// The name under which a list of `tenant` shows the row; empty if it does not.
std::string_view GetListedName(const auth::User& user, std::string_view tenant) {
  return tenant.empty() || user.tenant == tenant ? user.name : std::string_view();
}
std::string_view GetListedName(const auth::Role& role, std::string_view /*tenant*/) {
  return role.name;
}
std::string_view GetListedName(const auth::Ban& ban, std::string_view tenant) {
  if (ban.IsExpired(auth::GetUnixSeconds())) return {};
  if (tenant.empty()) return ban.value;
  const auto split = tenancy::SplitName(ban.value);
  return split.tenant == tenant ? split.local : std::string_view();
}

template <typename Row, typename Message>
Outcome ReadPage(const auth::SortedTable<Row>& rows, const v1::ListAccountsRequest& request,
                 google::protobuf::RepeatedPtrField<Message>& messages, std::string& next) {
  const auto get_name = [&](const Row& row) { return GetListedName(row, request.tenant()); };
  return ReadTablePage(rows, request, next, get_name, [&](const Row& row, std::string_view name) {
    Message& message = *messages.Add();
    WriteRow(row, message);
    if constexpr (std::is_same_v<Message, v1::Ban>) message.set_value(std::string(name));
    if constexpr (std::is_same_v<Message, v1::StoredUser>) {
      if (!request.tenant().empty()) message.clear_tenant();
    }
    return message.ByteSizeLong();
  });
}

template <typename Row, typename Message>
Outcome ReadRow(const auth::SortedTable<Row>& rows, const std::string& kind,
                const v1::AccountName& request, Message& message) {
  const std::string& name = request.name();
  const Row* const row = rows.Find(name);
  if (row == nullptr) return {Outcome::Kind::kNotFound, kind + " \"" + name + "\" does not exist"};
  if (GetListedName(*row, request.tenant()).empty()) {
    return {Outcome::Kind::kNotFound,
            kind + " \"" + name + "\" is not in tenant " + request.tenant()};
  }
  WriteRow(*row, message);
  return {};
}

Outcome ReadStatus(const AccountService& service, const v1::GetAccountStatusRequest& request,
                   v1::AccountStatus& status) {
  const std::string& text = request.min_revision();
  if (text.empty()) {
    if (Outcome outcome = service.CheckLease(); !outcome.done()) return outcome;
  }
  const auto wanted = ParseDecimal<std::uint64_t>(text.empty() ? "0" : text);
  if (!wanted) return {Outcome::Kind::kInvalid, "min_revision: expected a number"};
  status.set_revision(service.AwaitEnforced(*wanted));
  const auto accounts = service.source().Get();
  status.set_users(static_cast<std::uint32_t>(accounts->users.size()));
  status.set_roles(static_cast<std::uint32_t>(accounts->roles.size()));
  status.set_bans(static_cast<std::uint32_t>(accounts->bans.size()));
  return {};
}

void AddAccountReads(AccountService& service, Cluster& cluster) {
  // `read` takes the accounts, the request and the response.
  const auto add = [&](auto method, auto read) {
    cluster.Add(method, [&service, read](const auto& request, auto& response) {
      if (Outcome outcome = service.CheckLease(); !outcome.done()) return outcome;
      return read(*service.source().Get(), request, response);
    });
  };
  const auto list_users = [](auto& all, auto& request, auto& page) {
    return ReadPage(all.users, request, *page.mutable_users(), *page.mutable_next());
  };
  add(rpc::ListUsers, list_users);
  add(rpc::ExportUsers, list_users);
  add(rpc::ListRoles, [](auto& all, auto& request, auto& page) {
    return ReadPage(all.roles, request, *page.mutable_roles(), *page.mutable_next());
  });
  add(rpc::ListBans, [](auto& all, auto& request, auto& page) {
    return ReadPage(all.bans, request, *page.mutable_bans(), *page.mutable_next());
  });
  add(rpc::GetUser, [](auto& all, auto& request, auto& user) {
    return ReadRow(all.users, "user", request, user);
  });
  add(rpc::GetRole, [](auto& all, auto& request, auto& role) {
    return ReadRow(all.roles, "role", request, role);
  });
  cluster.Add(rpc::GetAccountStatus, std::bind_front(ReadStatus, std::cref(service)));
}

// The node handler of a change, which succeeds only on the directory's leader. `add_edits` takes
// the request and the change.
auto CommitEdits(AccountService& service, auto add_edits) {
  return [&service, add_edits](const auto& request, v1::AccountRevision& response) {
    accounts::Change change{auth::GetUnixSeconds(), {}};
    std::uint64_t revision = 0;
    Outcome outcome = add_edits(request, change);
    if (outcome.done()) outcome = service.Commit(change, revision);
    response.set_revision(revision);
    return outcome;
  };
}

constexpr auto kOnDirectoryLeader = [](const Cluster& cluster, auto method, const auto& request,
                                       auto& response) {
  return ChangeAccounts(cluster, method, request, response);
};

void AddUserChanges(AccountService& service, Cluster& cluster) {
  const auto commit = [&service](Mode mode) {
    return CommitEdits(service, [mode](v1::ChangeUserRequest request, accounts::Change& change) {
      Outcome outcome = HashRequestPassword(request);
      return outcome.done() ? AddEdits(request, mode, change) : outcome;
    });
  };
  // The queried node hashes the password, so that no other one sees it.
  const auto hash_and_change = [](const Cluster& all, auto method, v1::ChangeUserRequest request,
                                  v1::AccountRevision& response) {
    Outcome outcome = HashRequestPassword(request);
    return outcome.done() ? ChangeAccounts(all, method, request, response) : outcome;
  };
  const auto remove = [](const v1::AccountName& request, accounts::Change& change) {
    return AddEdit(
        accounts::UserEdit{
            .mode = Mode::kDelete, .name = request.name(), .tenant = request.tenant()},
        change);
  };
  cluster.Add(rpc::CreateUser, commit(Mode::kCreate), hash_and_change);
  cluster.Add(rpc::UpdateUser, commit(Mode::kUpdate), hash_and_change);
  cluster.Add(rpc::DeleteUser, CommitEdits(service, remove),
              std::bind_front(DeleteUser, std::cref(service)));
}

void AddOtherChanges(AccountService& service, Cluster& cluster) {
  const auto commit_role = [&service](Mode mode) {
    return CommitEdits(service, [mode](const auto& request, auto& change) {
      return AddEdits(request, mode, change);
    });
  };
  const auto remove_role = [](const v1::AccountName& request, accounts::Change& change) {
    if (!request.tenant().empty()) {
      return Outcome(Outcome::Kind::kInvalid, "tenant: roles are shared by all tenants");
    }
    return AddEdit(accounts::RoleEdit{Mode::kDelete, request.name()}, change);
  };
  const auto commit = CommitEdits(
      service, [](const auto& request, auto& change) { return AddEdits(request, change); });
  const auto check_and_change = [&service](const Cluster& all,
                                           const v1::ImportAccountsRequest& request,
                                           v1::AccountRevision& response) {
    for (const v1::StoredUser& user : request.users()) {
      if (Outcome known = service.CheckTenant(user.tenant()); !known.done()) return known;
    }
    return ChangeAccounts(all, rpc::ImportAccounts, request, response);
  };
  cluster.Add(rpc::CreateRole, commit_role(Mode::kCreate), kOnDirectoryLeader);
  cluster.Add(rpc::UpdateRole, commit_role(Mode::kUpdate), kOnDirectoryLeader);
  cluster.Add(rpc::DeleteRole, CommitEdits(service, remove_role), kOnDirectoryLeader);
  cluster.Add(rpc::CreateBan, commit, kOnDirectoryLeader);
  cluster.Add(rpc::DeleteBan, commit, kOnDirectoryLeader);
  cluster.Add(rpc::ImportAccounts, commit, check_and_change);
}

}  // namespace

Outcome AwaitAccounts(const Cluster& cluster, std::uint64_t revision) {
  v1::GetAccountStatusRequest request;
  request.set_min_revision(std::to_string(revision));
  return AwaitInForce(cluster, rpc::GetAccountStatus, request, revision);
}

void AddAccountCalls(AccountService& service, Cluster& cluster) {
  AddAccountReads(service, cluster);
  AddUserChanges(service, cluster);
  AddOtherChanges(service, cluster);
}

}  // namespace tern::admin
