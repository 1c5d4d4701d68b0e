#include "broker/admin/accounts/account_calls.h"

#include <charconv>
#include <chrono>
#include <type_traits>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/accounts/table_page.h"
#include "broker/admin/calls/ask.h"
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
  std::uint64_t wanted = 0;
  const std::string& text = request.min_revision();
  if (text.empty()) {
    if (Outcome outcome = service.CheckLease(); !outcome.done()) return outcome;
  } else {
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, wanted);
    if (parsed.ec != std::errc() || parsed.ptr != end) {
      return {Outcome::Kind::kInvalid, "min_revision: expected a number"};
    }
  }
  status.set_revision(service.AwaitEnforced(wanted));
  const auto accounts = service.source().Get();
  status.set_users(static_cast<std::uint32_t>(accounts->users.size()));
  status.set_roles(static_cast<std::uint32_t>(accounts->roles.size()));
  status.set_bans(static_cast<std::uint32_t>(accounts->bans.size()));
  return {};
}

class CallAdder {
 public:
  CallAdder(AccountService& service, bool standalone, CallTable& table)
      : service_(service), standalone_(standalone), table_(table) {}

  // `read` takes the accounts, the request and the response.
  template <typename Request, typename Response, typename Read>
  void AddRead(const char* method, Read read) {
    table_.Add<Request, Response>(
        method, [&service = service_, read](const Request& request, Response& response) {
          if (Outcome outcome = service.CheckLease(); !outcome.done()) return outcome;
          return read(*service.source().Get(), request, response);
        });
  }

  // `add_edits` takes the request and the change.
  template <typename Request, typename AddEditsOf>
  void AddChange(const char* method, AddEditsOf add_edits) {
    table_.Add<Request, v1::AccountRevision>(
        method, [&service = service_, standalone = standalone_, add_edits](
                    const Request& request, v1::AccountRevision& response) {
          accounts::Change change{auth::GetUnixSeconds(), {}};
          std::uint64_t revision = 0;
          Outcome outcome = add_edits(request, change);
          if (outcome.done()) outcome = service.Commit(change, revision);
          if (outcome.done() && standalone) outcome = AwaitEnforcedHere(service, revision);
          response.set_revision(revision);
          return outcome;
        });
  }

 private:
  AccountService& service_;
  const bool standalone_;
  CallTable& table_;
};

void AddAccountReads(CallAdder& adder) {
  using List = v1::ListAccountsRequest;
  adder.AddRead<List, v1::ListUsersResponse>("ListUsers", [](auto& all, auto& request, auto& page) {
    return ReadPage(all.users, request, *page.mutable_users(), *page.mutable_next());
  });
  adder.AddRead<List, v1::ExportUsersResponse>(
      "ExportUsers", [](auto& all, auto& request, auto& page) {
        return ReadPage(all.users, request, *page.mutable_users(), *page.mutable_next());
      });
  adder.AddRead<List, v1::ListRolesResponse>("ListRoles", [](auto& all, auto& request, auto& page) {
    return ReadPage(all.roles, request, *page.mutable_roles(), *page.mutable_next());
  });
  adder.AddRead<List, v1::ListBansResponse>("ListBans", [](auto& all, auto& request, auto& page) {
    return ReadPage(all.bans, request, *page.mutable_bans(), *page.mutable_next());
  });
  adder.AddRead<v1::AccountName, v1::User>("GetUser", [](auto& all, auto& request, auto& user) {
    return ReadRow(all.users, "user", request, user);
  });
  adder.AddRead<v1::AccountName, v1::Role>("GetRole", [](auto& all, auto& request, auto& role) {
    return ReadRow(all.roles, "role", request, role);
  });
}

void AddAccountChanges(CallAdder& adder) {
  const auto edit_user = [](Mode mode) {
    return [mode](v1::ChangeUserRequest request, accounts::Change& change) {
      if (Outcome outcome = HashRequestPassword(request); !outcome.done()) return outcome;
      return AddEdits(request, mode, change);
    };
  };
  const auto edit_role = [](Mode mode) {
    return [mode](const auto& request, auto& change) { return AddEdits(request, mode, change); };
  };
  const auto edit = [](const auto& request, auto& change) { return AddEdits(request, change); };
  adder.AddChange<v1::ChangeUserRequest>("CreateUser", edit_user(Mode::kCreate));
  adder.AddChange<v1::ChangeUserRequest>("UpdateUser", edit_user(Mode::kUpdate));
  adder.AddChange<v1::AccountName>("DeleteUser", [](const auto& request, auto& change) {
    return AddEdit(
        accounts::UserEdit{
            .mode = Mode::kDelete, .name = request.name(), .tenant = request.tenant()},
        change);
  });
  adder.AddChange<v1::ChangeRoleRequest>("CreateRole", edit_role(Mode::kCreate));
  adder.AddChange<v1::ChangeRoleRequest>("UpdateRole", edit_role(Mode::kUpdate));
  adder.AddChange<v1::AccountName>("DeleteRole", [](const auto& request, auto& change) {
    if (!request.tenant().empty()) {
      return Outcome(Outcome::Kind::kInvalid, "tenant: roles are shared by all tenants");
    }
    return AddEdit(accounts::RoleEdit{Mode::kDelete, request.name()}, change);
  });
  adder.AddChange<v1::CreateBanRequest>("CreateBan", edit);
  adder.AddChange<v1::DeleteBanRequest>("DeleteBan", edit);
  adder.AddChange<v1::ImportAccountsRequest>("ImportAccounts", edit);
}

}  // namespace

Outcome AwaitEnforcedHere(const AccountService& service, std::uint64_t revision) {
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (service.AwaitEnforced(revision) < revision) {
    if (std::chrono::steady_clock::now() < end) continue;
    return {Outcome::Kind::kTimeout,
            "the change is committed and applies to new connections, but the node is overloaded "
            "and is still checking its connected clients"};
  }
  return {};
}

void AddAccountCalls(AccountService& service, bool standalone, CallTable& table) {
  table.Describe(*v1::User::descriptor()->file());
  CallAdder adder(service, standalone, table);
  AddAccountReads(adder);
  AddAccountChanges(adder);
  table.Add<v1::GetAccountStatusRequest, v1::AccountStatus>(
      "GetAccountStatus", [&service](const auto& request, auto& status) {
        return ReadStatus(service, request, status);
      });
}

}  // namespace tern::admin
