#include "broker/accounts/deletion.h"

#include <map>
#include <string_view>
#include <utility>

#include "broker/tenancy/names.h"

namespace tern::accounts {
namespace {

// Stored in bans and compared with them, so they are part of the format.
constexpr std::string_view kWasRestricted = "deleted while restricted";
constexpr std::string_view kWasLockedOut = "deleted while disabled or bound to a client identifier";
constexpr std::string_view kWasBanned = "deleted while banned";
constexpr std::string_view kWasBannedAndRestricted = "deleted while banned and restricted";
constexpr std::string_view kWasInTenant = "deleted while in a tenant";
static_assert(kWasInTenant.starts_with(auth::kDeletionBanPrefix) &&
              kWasRestricted.starts_with(auth::kDeletionBanPrefix) &&
              kWasLockedOut.starts_with(auth::kDeletionBanPrefix) &&
              kWasBanned.starts_with(auth::kDeletionBanPrefix) &&
              kWasBannedAndRestricted.starts_with(auth::kDeletionBanPrefix));

bool NeedsBan(const auth::User& user, const HasOtherLogin& has_other_login) {
  return (user.restricted || user.disabled || !user.client_id.empty() || !user.tenant.empty()) &&
         (user.password_hash.empty() || has_other_login(user.name));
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

using BanEdits = std::map<std::string, BanEdit>;  // by value: an import may name a user twice

void LiftDeletionBans(UserEdit& edit, const auth::Accounts& accounts, BanEdits& bans) {
  for (const std::string& value : {edit.name, tenancy::QualifyName(edit.tenant, edit.name)}) {
    const auth::Ban* const ban = auth::FindUserBan(accounts, value);
    if (ban == nullptr) continue;
    // Rules are usually added by later changes.
    if (RecordsRestriction(*ban)) edit.restricted = edit.restricted.value_or(true);
    if (ban->reason == kWasRestricted || ban->reason == kWasLockedOut ||
        ban->reason == kWasInTenant) {
      bans[value] = {Mode::kDelete, auth::BanKind::kUser, value};
    }
  }
}

}  // namespace

Change AddDeletionBans(Change change, const auth::Accounts& accounts,
                       const HasOtherLogin& has_other_login,
                       const MayBecomeGlobal& may_become_global) {
  BanEdits bans;
  const auto add_ban = [&](const std::string& value, std::string_view reason) {
    if (auth::FindUserBan(accounts, value) != nullptr) {
      reason = reason == kWasRestricted ? kWasBannedAndRestricted : kWasBanned;
    }
    bans[value] = {Mode::kPut, auth::BanKind::kUser, value, std::string(reason), change.now_s};
  };
  for (Edit& any : change.edits) {
    if (BanEdit* const ban = std::get_if<BanEdit>(&any)) KeepDeletionBan(*ban, accounts);
    UserEdit* const edit = std::get_if<UserEdit>(&any);
    if (edit == nullptr || edit->mode == Mode::kUpdate) continue;
    const auth::User* const user = accounts.users.Find(edit->name);
    if (user == nullptr && edit->mode != Mode::kDelete) LiftDeletionBans(*edit, accounts, bans);
    if (user == nullptr || edit->mode != Mode::kDelete) continue;
    if (const tenancy::Tenant* const tenant = accounts.tenants.Find(user->tenant)) {
      if (may_become_global && may_become_global(*user)) add_ban(user->name, kWasInTenant);
      if (tenant->state == tenancy::State::kDeleting) continue;
    }
    if (!NeedsBan(*user, has_other_login)) continue;
    const std::string_view reason = user->tenant.empty() ? kWasLockedOut : kWasInTenant;
    add_ban(tenancy::QualifyName(user->tenant, user->name),
            user->restricted ? kWasRestricted : reason);
  }
  for (auto& entry : bans) change.edits.emplace_back(std::move(entry.second));
  return change;
}

}  // namespace tern::accounts
