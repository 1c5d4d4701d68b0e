// Applies run-time users, roles and bans (broker/auth/accounts.h) to connections.

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr std::size_t kEnforcedClientsPerTurn = 512;

}  // namespace

std::optional<Refusal> Client::FindAccountRefusal(
    std::optional<std::string_view> verified_user) const {
  auth::Gate& gate = sessions_.gate();
  // A reactor that has just got its lease back may read a CONNECT before it drains its inbox.
  sessions_.RefreshAccounts();
  if (gate.accounts() == nullptr) return std::nullopt;
  auth::Names names{verified_user.value_or(""), client_id()};
  if (gate.has_tenants() && tenant().empty()) {
    if (!verified_user) names.client_id = {};  // It may yet turn out to be a tenant's.
    if (tenancy::HasPrefix(names.client_id)) {
      return Refusal{mqtt::Reason::kNotAuthorized, kReservedForTenants, "tenancy"};
    }
  }
  auto denial = auth::FindDenial(*gate.accounts(), names, connection_.peer());
  if (!denial && verified_user) denial = auth::FindBindingDenial(*gate.accounts(), names);
  if (!denial) return std::nullopt;
  return Refusal{denial->reason, denial->why, denial->rule};
}

void Client::EnforceAccounts() {
  // A client that has not been authenticated yet is checked when it is.
  if (state_ == State::kNew || state_ == State::kExchanging) return;
  AccessChanged();
  if (is_own_bridge() || ending() || connection_.closing()) return;
  const auth::Identity* const identity = subject_ != nullptr ? &subject_->identity() : nullptr;
  const std::string_view user = identity != nullptr ? identity->names().user_name : "";
  const bool is_unknown = state_ == State::kAuthenticating && user.empty();
  std::optional<Refusal> refusal =
      FindAccountRefusal(is_unknown ? std::nullopt : std::optional(user));
  if (!refusal && identity != nullptr && !sessions_.gate().StillKnows(*identity)) {
    refusal = {mqtt::Reason::kNotAuthorized, "the client's credentials were revoked", "users"};
  }
  if (!refusal) return;
  sessions_.gate().counters().revoked.Add();
  // "Banned" is not a reason code of DISCONNECT.
  Close(mqtt::Reason::kNotAuthorized, refusal->why, net::CloseCause::kRequested, refusal->rule);
}

void Sessions::RefreshAccounts() {
  if (gate_.RefreshAccounts()) StopBlockedBridges();
}

void Sessions::EnforceAccounts(std::function<void()> done) {
  RefreshAccounts();
  next_to_enforce_ = 0;
  on_enforced_ = std::move(done);
  environment_.reactor.TurnAgain();
}

bool Sessions::ContinueEnforcingAccounts() {
  const std::size_t end = std::min(next_to_enforce_ + kEnforcedClientsPerTurn, clients_.size());
  for (; next_to_enforce_ < end; ++next_to_enforce_) {
    if (clients_[next_to_enforce_] != nullptr) clients_[next_to_enforce_]->EnforceAccounts();
  }
  if (next_to_enforce_ < clients_.size()) return true;
  std::exchange(on_enforced_, nullptr)();
  return false;
}

}  // namespace tern::session
