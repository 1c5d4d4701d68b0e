// Converts between the API's messages and the accounts. Stateless, any thread.
#pragma once

#include "broker/accounts/change.h"
#include "broker/admin/api/outcome.h"
#include "ternmq/admin/v1/accounts.pb.h"

namespace tern::admin {

// Replaces a plain-text password by its hash. Takes milliseconds.
Outcome HashRequestPassword(ternmq::admin::v1::ChangeUserRequest& request);

// Each appends the request's edits to `change`, whose `now_s` is set, and validates them.
Outcome AddEdits(const ternmq::admin::v1::ChangeUserRequest& request, accounts::Mode mode,
                 accounts::Change& change);
Outcome AddEdits(const ternmq::admin::v1::ChangeRoleRequest& request, accounts::Mode mode,
                 accounts::Change& change);
Outcome AddEdits(const ternmq::admin::v1::CreateBanRequest& request, accounts::Change& change);
Outcome AddEdits(const ternmq::admin::v1::DeleteBanRequest& request, accounts::Change& change);
Outcome AddEdits(const ternmq::admin::v1::ImportAccountsRequest& request, accounts::Change& change);
Outcome AddEdit(accounts::Edit edit, accounts::Change& change);

void WriteRow(const auth::User& user, ternmq::admin::v1::User& message);
void WriteRow(const auth::User& user, ternmq::admin::v1::StoredUser& message);
void WriteRow(const auth::Role& role, ternmq::admin::v1::Role& message);
void WriteRow(const auth::Ban& ban, ternmq::admin::v1::Ban& message);

}  // namespace tern::admin
