#include "broker/admin/accounts/account_calls.h"

#include <charconv>
#include <chrono>
#include <type_traits>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "storage/base/fields.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using accounts::Mode;

constexpr std::size_t kPageBytesMax = std::size_t{1} << 20U;

template <typename Row>
bool IsListed(const Row& row, const std::string& prefix) {
  if constexpr (std::is_same_v<Row, auth::Ban>) {
    return row.value.starts_with(prefix) && !row.IsExpired(auth::GetUnixSeconds());
  } else {
    return row.name.starts_with(prefix);
  }
}

template <typename Row, typename Message>
Outcome ReadPage(const auth::SortedTable<Row>& rows, const v1::ListAccountsRequest& request,
                 google::protobuf::RepeatedPtrField<Message>& messages, std::string& next) {
  const auto after = ParseCursor(request.cursor());
  if (!after) return {Outcome::Kind::kInvalid, "invalid cursor; use `next` of the previous page"};
  Page page(request.limit());
  std::size_t bytes = 0;
  const Row* last = nullptr;
  rows.VisitAfter(AsText(*after), [&](const Row& row) {
    if (!IsListed(row, request.prefix())) return true;
    if (last != nullptr && (page.wanted() == 0 || bytes > kPageBytesMax)) {
      next = CursorText(AsBytes(last->name));
      return false;
    }
    Message& message = *messages.Add();
    WriteRow(row, message);
    bytes += message.ByteSizeLong();
    page.Took(1);
    last = &row;
    return true;
  });
  return {};
}

template <typename Row, typename Message>
Outcome ReadRow(const auth::SortedTable<Row>& rows, const std::string& kind,
                const std::string& name, Message& message) {
  const Row* const row = rows.Find(name);
  if (row == nullptr) return {Outcome::Kind::kNotFound, kind + " \"" + name + "\" does not exist"};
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
    return ReadRow(all.users, "user", request.name(), user);
  });
  adder.AddRead<v1::AccountName, v1::Role>("GetRole", [](auto& all, auto& request, auto& role) {
    return ReadRow(all.roles, "role", request.name(), role);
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
    return AddEdit(accounts::UserEdit{Mode::kDelete, request.name()}, change);
  });
  adder.AddChange<v1::ChangeRoleRequest>("CreateRole", edit_role(Mode::kCreate));
  adder.AddChange<v1::ChangeRoleRequest>("UpdateRole", edit_role(Mode::kUpdate));
  adder.AddChange<v1::AccountName>("DeleteRole", [](const auto& request, auto& change) {
    return AddEdit(accounts::RoleEdit{Mode::kDelete, request.name()}, change);
  });
  adder.AddChange<v1::CreateBanRequest>("CreateBan", edit);
  adder.AddChange<v1::DeleteBanRequest>("DeleteBan", edit);
  adder.AddChange<v1::ImportAccountsRequest>("ImportAccounts", edit);
}

}  // namespace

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
