// Keeps the deletion of a user from lifting its restrictions.
//
// A certificate, a token, a file or a bridge can go on using the name of a deleted user, and would
// then meet none of its rules. So a ban takes the user's place. The proposer adds the ban to the
// same change; applying knows nothing of this. Stateless, any thread.
#pragma once

#include <functional>
#include <string>

#include "broker/accounts/change.h"

namespace tern::accounts {

// Whether something other than a run-time password can use this user name.
using HasOtherLogin = std::function<bool(const std::string& user_name)>;
// Whether the clients of a tenant's user could log in as global ones, or in another tenant, once it
// is deleted.
using MayBecomeGlobal = std::function<bool(const auth::User& user)>;

// Returns `change` with a ban for each deleted user that is restricted, disabled or bound to a
// client ID, and that has no password or another login. A change that creates such a user again
// lifts the ban, and by default restricts the new user if the old one was.
//
// A tenant counts as a restriction. Its user is banned within it, unless it is being deleted, and
// also globally if the user may become global.
[[nodiscard]] Change AddDeletionBans(Change change, const auth::Accounts& accounts,
                                     const HasOtherLogin& has_other_login,
                                     const MayBecomeGlobal& may_become_global = nullptr);

}  // namespace tern::accounts
