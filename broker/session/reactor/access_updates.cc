#include "broker/session/reactor/access_updates.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/session/client_rights.h"

namespace tern::session {
namespace {

constexpr std::size_t kSweptClientsPerTurn = 512;
// How often a reactor that has seen a token looks for a step of the wall clock, and the smallest
// step that counts.
constexpr std::int64_t kWallClockCheckMs = 1000;

std::int64_t MeasureWallOffsetMs(std::uint64_t loop_ms) {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1) -
         static_cast<std::int64_t>(loop_ms);
}

// Always with 0x87, because "banned" is not a reason code of DISCONNECT.
void Revoke(Client& client, const char* why, const char* rule) {
  client.sessions.gate().counters().revoked.Add();
  client.ending().Close(mqtt::Reason::kNotAuthorized, why, net::CloseCause::kRequested, rule);
}

void RecheckClient(Client& client) {
  if (!client.is_ending() && client.connection.IsRevoked()) {
    return Revoke(client, kCertificateRevoked.why, kCertificateRevoked.rule);
  }
  if (client.subject == nullptr) return;
  const auth::Identity& identity = client.subject->identity();
  if (client.phase == Phase::kConnected && identity.expires_at_s != 0) {
    client.deadlines.Rearm(client.sessions.now_ms());  // The wall clock may have been set.
  }
  if (!client.sessions.gate().StillKnows(identity)) {
    Revoke(client, "the client's credentials were revoked", "auth.password_file");
  }
}

void EnforceOnClient(Client& client) {
  // The handshake checks a client that has not been authenticated yet.
  if (client.phase < Phase::kAuthenticating) return;
  RefreshRights(client);
  if (client.is_own_bridge || client.is_ending() || client.connection.closing()) return;
  const std::string_view user = client.GetNames().user_name;
  const bool is_unknown = client.phase == Phase::kAuthenticating && user.empty();
  if (const auto refusal =
          FindAccountRefusal(client, is_unknown ? std::nullopt : std::optional(user))) {
    return Revoke(client, refusal->why, refusal->rule);
  }
  if (client.subject != nullptr && !client.sessions.gate().StillKnows(client.subject->identity())) {
    Revoke(client, "the client's credentials were revoked", "users");
  }
}

void RefreshStreams(Client& client) {
  if (client.outbound.streams() != nullptr) client.outbound.streams()->Refresh();
}

const char* ExplainBlockedBridge(const Client* client) {
  if (client == nullptr || !client->is_own_bridge) return nullptr;
  const auth::Gate& gate = client->sessions.gate();
  return auth::ExplainBlockedBridge(*gate.access(), gate.accounts(), client->subject->identity());
}

}  // namespace

AccessUpdates::AccessUpdates(Sessions& sessions)
    : sessions_(sessions), anonymous_(sessions.gate().Enter(std::make_shared<auth::Identity>())) {}

void AccessUpdates::UseFiles(std::shared_ptr<const auth::AccessSet> access) {
  sessions_.gate().Use(std::move(access));
  StopBlockedBridges();
  for (const auto& client : sessions_.clients()) {
    if (client != nullptr) RefreshRights(*client);
  }
  RecheckCredentials();
}

void AccessUpdates::RecheckCredentials() {
  next_to_recheck_ = 0;
  sessions_.reactor().TurnAgain();
}

void AccessUpdates::RefreshAccounts() {
  if (sessions_.gate().RefreshAccounts()) StopBlockedBridges();
}

void AccessUpdates::EnforceAccounts(std::function<void()> done) {
  RefreshAccounts();
  next_to_enforce_ = 0;
  on_enforced_ = std::move(done);
  sessions_.reactor().TurnAgain();
}

bool AccessUpdates::OnTurn() {
  const bool rechecks = Sweep(next_to_recheck_, RecheckClient);
  const bool enforces = Sweep(next_to_enforce_, EnforceOnClient);
  if (!enforces && on_enforced_ != nullptr) std::exchange(on_enforced_, nullptr)();
  if (catalog_ != sessions_.publisher().GetCatalog()) {
    catalog_ = sessions_.publisher().GetCatalog();
    next_to_refresh_ = 0;
  }
  return Sweep(next_to_refresh_, RefreshStreams) || rechecks || enforces;
}

inline bool AccessUpdates::Sweep(std::size_t& next, void (*visit)(Client&)) {
  if (next == kNoSweep) return false;
  const std::size_t end = std::min(next + kSweptClientsPerTurn, sessions_.clients().size());
  for (; next < end; ++next) {
    if (Client* client = sessions_.clients()[next].get()) visit(*client);
  }
  if (next >= sessions_.clients().size()) next = kNoSweep;
  return next != kNoSweep;
}

// In the same step in which the gate changes: a delivery that it denies is dropped from the queue.
void AccessUpdates::StopBlockedBridges() {
  const auto is_blocked = [this](const auto& observer) {
    return ExplainBlockedBridge(sessions_.Find(net::ConnectionHandle::FromRaw(observer.first))) !=
           nullptr;
  };
  if (std::ranges::none_of(sessions_.events().bridge_observers(), is_blocked)) return;
  // A bridge that is claiming its session again has a second client, without an observer.
  for (const auto& client : sessions_.clients()) {
    if (const char* why = ExplainBlockedBridge(client.get())) client->ending().Drop(why);
  }
}

std::uint64_t AccessUpdates::WatchExpiry(const auth::Subject& subject) {
  const std::int64_t expires_at_s = std::min(subject.identity().expires_at_s, INT64_MAX / 2000);
  if (expires_at_s == 0) return subject.expires_at_ms();
  const std::uint64_t now_ms = sessions_.now_ms();
  const std::int64_t offset_ms = MeasureWallOffsetMs(now_ms);
  wall_offset_ms_ = std::min(wall_offset_ms_, offset_ms);
  if (!wall_clock_timer_.armed()) sessions_.Arm(wall_clock_timer_, now_ms + kWallClockCheckMs);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(expires_at_s * 1000 - offset_ms, 0));
}

void AccessUpdates::OnTimer(net::Timer& timer, std::uint64_t /*now_ms*/) {
  sessions_.Arm(timer, sessions_.now_ms() + kWallClockCheckMs);
  if (MeasureWallOffsetMs(sessions_.now_ms()) - kWallClockCheckMs < wall_offset_ms_) return;
  wall_offset_ms_ = INT64_MAX;
  RecheckCredentials();
}

}  // namespace tern::session
