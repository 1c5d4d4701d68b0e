#include "broker/accounts/deletion.h"

#include <map>
#include <string_view>
#include <utility>

namespace tern::accounts {
namespace {

// Stored in bans and compared with them, so they are part of the format.
constexpr std::string_view kWasRestricted = "deleted while restricted";
constexpr std::string_view kWasLockedOut = "deleted while disabled or bound to a client identifier";
constexpr std::string_view kWasBanned = "deleted while banned";
static_assert(kWasRestricted.starts_with(auth::kDeletionBanPrefix) &&
              kWasLockedOut.starts_with(auth::kDeletionBanPrefix) &&
              kWasBanned.starts_with(auth::kDeletionBanPrefix));

bool NeedsBan(const auth::User& user, const HasOtherLogin& has_other_login) {
  return (user.restricted || user.disabled || !user.client_id.empty()) &&
         (user.password_hash.empty() || has_other_login(user.name));
}

std::string_view ChooseBanReason(const auth::Accounts& accounts, const auth::User& user) {
  if (auth::FindUserBan(accounts, user.name) != nullptr) return kWasBanned;
  return user.restricted ? kWasRestricted : kWasLockedOut;
}

}  // namespace

Change AddDeletionBans(Change change, const auth::Accounts& accounts,
                       const HasOtherLogin& has_other_login) {
  std::map<std::string, BanEdit> bans;  // an import may name a user twice
  for (Edit& any : change.edits) {
    UserEdit* const edit = std::get_if<UserEdit>(&any);
    if (edit == nullptr || edit->mode == Mode::kUpdate) continue;
    const std::string& name = edit->name;
    const auth::User* const user = accounts.users.Find(name);
    if (edit->mode == Mode::kDelete) {
      if (user == nullptr || !NeedsBan(*user, has_other_login)) continue;
      bans[name] = {Mode::kPut, auth::BanKind::kUser, name,
                    std::string(ChooseBanReason(accounts, *user)), change.now_s};
    } else if (const auth::Ban* ban = auth::FindUserBan(accounts, name)) {
      if (user != nullptr || (ban->reason != kWasRestricted && ban->reason != kWasLockedOut))
        continue;
      // Rules are usually added by later changes.
      if (ban->reason == kWasRestricted) edit->restricted = edit->restricted.value_or(true);
      bans[name] = {Mode::kDelete, auth::BanKind::kUser, name};
    }
  }
  for (auto& entry : bans) change.edits.emplace_back(std::move(entry.second));
  return change;
}

}  // namespace tern::accounts
