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
constexpr std::string_view kWasBannedAndRestricted = "deleted while banned and restricted";
static_assert(kWasRestricted.starts_with(auth::kDeletionBanPrefix) &&
              kWasLockedOut.starts_with(auth::kDeletionBanPrefix) &&
              kWasBanned.starts_with(auth::kDeletionBanPrefix) &&
              kWasBannedAndRestricted.starts_with(auth::kDeletionBanPrefix));

bool NeedsBan(const auth::User& user, const HasOtherLogin& has_other_login) {
  return (user.restricted || user.disabled || !user.client_id.empty()) &&
         (user.password_hash.empty() || has_other_login(user.name));
}

std::string_view ChooseBanReason(const auth::Accounts& accounts, const auth::User& user) {
  if (auth::FindUserBan(accounts, user.name) != nullptr) {
    return user.restricted ? kWasBannedAndRestricted : kWasBanned;
  }
  return user.restricted ? kWasRestricted : kWasLockedOut;
}

bool RecordsRestriction(const auth::Ban& ban) {
  return ban.reason == kWasRestricted || ban.reason == kWasBannedAndRestricted;
}

// Another ban of the same name would replace it, and might expire.
void KeepDeletionBan(BanEdit& edit, const auth::Accounts& accounts) {
  if (edit.kind != auth::BanKind::kUser || edit.mode == Mode::kDelete ||
      !auth::HasDeletionBan(accounts, edit.value)) {
    return;
  }
  const auth::Ban& ban = *auth::FindUserBan(accounts, edit.value);
  if (edit.reason != ban.reason) {
    edit.reason = RecordsRestriction(ban) ? kWasBannedAndRestricted : kWasBanned;
  }
  edit.expires_s = 0;
}

}  // namespace

Change AddDeletionBans(Change change, const auth::Accounts& accounts,
                       const HasOtherLogin& has_other_login) {
  std::map<std::string, BanEdit> bans;  // an import may name a user twice
  for (Edit& any : change.edits) {
    if (BanEdit* const ban = std::get_if<BanEdit>(&any)) KeepDeletionBan(*ban, accounts);
    UserEdit* const edit = std::get_if<UserEdit>(&any);
    if (edit == nullptr || edit->mode == Mode::kUpdate) continue;
    const std::string& name = edit->name;
    const auth::User* const user = accounts.users.Find(name);
    if (edit->mode == Mode::kDelete) {
      if (user == nullptr || !NeedsBan(*user, has_other_login)) continue;
      bans[name] = {Mode::kPut, auth::BanKind::kUser, name,
                    std::string(ChooseBanReason(accounts, *user)), change.now_s};
    } else if (const auth::Ban* ban = auth::FindUserBan(accounts, name)) {
      if (user != nullptr) continue;
      // Rules are usually added by later changes.
      if (RecordsRestriction(*ban)) edit->restricted = edit->restricted.value_or(true);
      if (ban->reason == kWasRestricted || ban->reason == kWasLockedOut) {
        bans[name] = {Mode::kDelete, auth::BanKind::kUser, name};
      }
    }
  }
  for (auto& entry : bans) change.edits.emplace_back(std::move(entry.second));
  return change;
}

}  // namespace tern::accounts
