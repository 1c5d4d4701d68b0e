#include "broker/session/end/deadlines.h"

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

using mqtt::Reason;
using net::CloseCause;

// A publish that the store does not acknowledge in this time ends the connection.
constexpr std::uint64_t kUnansweredMsMax = 10'000;

// A refused client has this long to get deliveries, and kUnansweredMsMax to work on them. Paho
// acknowledges a batch of them at once, so after that the close waits for the client's next packet.
// This replaces the keep alive: the batch grows with the client's unanswered publishes, and
// outlasts it.
constexpr std::uint64_t kPostponedCloseMs = 1000;
constexpr std::uint64_t kPostponedCloseMsMax = 300'000;

// How often an overdue client is checked again while its reactor reads nothing.
constexpr std::uint64_t kSuspendedRecheckMs = 500;

// A packet up to this size keeps its connection alive for only so long while its bytes arrive.
constexpr std::size_t kSmallPacketBytes = std::size_t{64} << 10;
constexpr std::uint32_t kSmallPacketMsMax = 30 * 60'000;

// More connections than this that wait for their CONNACK on one reactor are a flood.
constexpr std::int64_t kSlowConnectsMax = 256;

// 0: it has none.
std::uint64_t GetKeepAliveMs(const Client& client) {
  if (client.inbound.postponed_close() != nullptr) return 0;
  return std::uint64_t{client.terms.keep_alive_s} * 1500;  // [MQTT-3.1.2-22]
}

// The next three return UINT64_MAX if nothing waits.
std::uint64_t GetPublishDeadlineMs(const Client& client) {
  if (client.inbound.idle()) return UINT64_MAX;
  return client.inbound.pending()->GetWaitingSinceMs() + kUnansweredMsMax;
}

std::uint64_t GetProgressDeadlineMs(const Client& client, std::optional<std::uint64_t> or_from_ms) {
  const auto timeout_ms =
      static_cast<std::uint64_t>(client.sessions.settings().progress_timeout.count());
  const DeliveryWindow* const window = client.outbound.window();
  if (window != nullptr && window->in_flight() != 0) or_from_ms = window->progress_ms();
  return timeout_ms == 0 || !or_from_ms ? UINT64_MAX : *or_from_ms + timeout_ms;
}

std::uint64_t GetPostponedDeadlineMs(const Client& client) {
  const Inbound::PostponedClose* const close = client.inbound.postponed_close();
  if (close == nullptr) return UINT64_MAX;
  const Outbound& outbound = client.outbound;
  const bool consumes = outbound.outstanding() > 0 || outbound.streams() != nullptr;
  const std::uint64_t due_ms = close->since_ms + (consumes ? kUnansweredMsMax : kPostponedCloseMs);
  const bool is_working = outbound.outstanding() > 0 && client.connection.last_read_ms() < due_ms;
  return is_working ? close->since_ms + kPostponedCloseMsMax : due_ms;
}

// A slow link gets more time for as long as the bytes of its CONNECT arrive, except in a flood.
std::uint64_t GetConnectDeadlineMs(const Client& client) {
  Sessions& sessions = client.sessions;
  const net::ListenerState* const listener = client.connection.listener();
  if (std::cmp_greater(sessions.reactor().load(),
                       sessions.counters().connected.Value() + kSlowConnectsMax) ||
      (listener != nullptr && listener->IsNearlyFull()) || sessions.backpressure().IsMemoryFull()) {
    return 0;
  }
  const auto timeout_ms = static_cast<std::uint64_t>(sessions.settings().connect_timeout.count());
  return std::min(client.connection.last_read_ms() + timeout_ms,
                  client.opened_ms() + net::kTimeoutsPerSlowPeer * timeout_ms);
}

}  // namespace

// All clients share one TimerOwner, which saves each a pointer to a virtual table.
struct Deadlines::Waker final : net::TimerOwner {
  static Waker& Get() {
    static Waker waker;
    return waker;
  }
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override {
    reinterpret_cast<Deadlines&>(timer).OnTimer(now_ms);
  }
};

Deadlines::Deadlines() : timer_(Waker::Get()) {}

void Deadlines::LimitHandshake(std::uint64_t timeout_ms) {
  owner().sessions.reactor().ArmDeadline(timer_, owner().sessions.now_ms() + timeout_ms);
}

void Deadlines::WakeBy(std::uint64_t due_ms) {
  if (!timer_.armed() || timer_.due_ms() > due_ms) {
    owner().sessions.reactor().ArmDeadline(timer_, due_ms);
  }
}

void Deadlines::WatchPublishes() {
  const Inbound& inbound = owner().inbound;
  const std::uint64_t now_ms = owner().sessions.now_ms();
  if (!inbound.idle()) {
    WakeBy(now_ms + (inbound.pending()->awaits_version() ? kVersionWaitMs : kUnansweredMsMax));
  }
  if (inbound.postponed_close() != nullptr) [[unlikely]]
    WakeBy(now_ms + kPostponedCloseMs);
}

void Deadlines::OnInput(std::size_t bytes, const net::InputResult& result) {
  if (result.consumed == bytes || result.next_unit_bytes > kSmallPacketBytes) {
    has_partial_packet_ = false;
  } else if (result.consumed > 0 || !has_partial_packet_) {
    has_partial_packet_ = true;
    partial_since_ms_ = static_cast<std::uint32_t>(owner().connection.last_read_ms());
  }
}

std::uint64_t Deadlines::GetLastPacketMs() const {
  const std::uint64_t read_ms = owner().connection.last_read_ms();
  if (!has_partial_packet_) return read_ms;
  // Modulo 49 days, which is far longer than any keep alive.
  const std::uint32_t age_ms = static_cast<std::uint32_t>(read_ms) - partial_since_ms_;
  return read_ms - age_ms + std::min(age_ms, kSmallPacketMsMax);
}

void Deadlines::OnTimer(std::uint64_t now_ms) {
  Client& client = owner();
  if (client.phase < Phase::kClaiming) return TimeOutHandshake(now_ms);
  if (!CloseIfOverdue(now_ms)) Rearm(now_ms);

  // Live traffic goes on while the store does not reply.
  PendingPublishes* const pending = client.inbound.pending();
  if (pending == nullptr || !pending->awaits_version()) return;
  const std::uint64_t due_ms = pending->GetVersionDeadlineMs();
  if (now_ms < due_ms) return WakeBy(std::max(due_ms, client.sessions.now_ms() + 1));
  pending->StopAwaitingVersions();
  client.ContinueEnding();
}

void Deadlines::TimeOutHandshake(std::uint64_t now_ms) {
  Client& client = owner();
  net::Reactor& reactor = client.sessions.reactor();
  if (client.phase == Phase::kAuthenticating) {
    return client.handshake()->Refuse(Reason::kServerUnavailable,
                                      "the authentication provider timed out", "auth");
  }
  const char* why = "the authentication exchange timed out";
  if (client.phase == Phase::kNew) {
    const std::uint64_t due_ms = GetConnectDeadlineMs(client);
    if (now_ms < due_ms) return reactor.ArmDeadline(timer_, due_ms);
    why = "timed out waiting for CONNECT";
  }
  if (reactor.input_suspended()) {
    why = "this node reads from no client without a serving lease; check the cluster's quorum";
  }
  client.sessions.counters().connect_timeouts.Add();
  client.ending().SetReason(Reason::kMaximumConnectTime, why);
  client.phase = Phase::kClosed;
  client.connection.CloseNow(CloseCause::kTimeout);
}

// `now_ms` may be earlier than the times that it is compared with (net::PeerDeadlines), so nothing
// is subtracted from it.
bool Deadlines::CloseIfOverdue(std::uint64_t now_ms) {
  Client& client = owner();
  Sessions& sessions = client.sessions;
  const bool is_unanswered = now_ms >= GetPublishDeadlineMs(client);
  if (client.phase == Phase::kEnding && is_unanswered) client.ending().SendEnd();
  // A connection that has closed has a deadline of its own.
  if (client.phase == Phase::kClosed || client.connection.closing()) return true;
  if (client.phase != Phase::kConnected) return false;
  const auto time_out = [&client](Reason reason, const char* why, const char* rule = "") {
    client.ending().Close(reason, why, CloseCause::kTimeout, rule);
    return true;
  };

  if (client.is_replaying && now_ms >= client.replay()->hold_deadline_ms()) {
    client.replay()->StopHolding();
  }
  if (client.subject != nullptr && now_ms >= sessions.access().WatchExpiry(*client.subject)) {
    return time_out(Reason::kNotAuthorized, "the credentials have expired", "auth");
  }
  // A client is not blamed for what the broker does not read.
  const bool is_listening = !sessions.reactor().input_suspended();
  const bool is_reading = is_listening && !client.connection.reading_paused();
  const std::uint64_t keep_alive_ms = GetKeepAliveMs(client);
  if (is_reading && keep_alive_ms > 0 && now_ms >= GetLastPacketMs() + keep_alive_ms) {
    sessions.counters().keep_alive_timeouts.Add();
    return time_out(Reason::kKeepAliveTimeout,
                    "no packet received within 1.5 times the keep alive");
  }
  if (is_listening && now_ms >= GetProgressDeadlineMs(client, std::nullopt)) {
    sessions.counters().progress_timeouts.Add();
    return time_out(Reason::kImplementationSpecificError,
                    "the client acknowledged no delivery within the progress timeout");
  }
  DeliveryWindow* const window = client.outbound.window();
  if (is_reading && window != nullptr && now_ms >= window->GetSkippedDeadlineMs()) {
    window->DropSkipped();
    client.ContinueReplay();
  }
  if (now_ms >= GetPostponedDeadlineMs(client)) {
    const Rejection& rejection = client.inbound.postponed_close()->rejection;
    client.ending().Close(rejection.reason, rejection.closes_because, CloseCause::kProtocol);
    return true;
  }
  return is_unanswered &&
         time_out(Reason::kServerUnavailable, "timed out waiting to acknowledge a publish");
}

void Deadlines::Rearm(std::uint64_t now_ms) {
  Client& client = owner();
  Sessions& sessions = client.sessions;
  std::uint64_t due = std::min(GetPublishDeadlineMs(client), GetProgressDeadlineMs(client, now_ms));
  if (const std::uint64_t keep_alive_ms = GetKeepAliveMs(client); keep_alive_ms > 0) {
    const std::uint64_t since_ms = client.connection.reading_paused() ? now_ms : GetLastPacketMs();
    due = std::min(due, since_ms + keep_alive_ms);
  }
  if (client.subject != nullptr) {
    due = std::min(due, sessions.access().WatchExpiry(*client.subject));
  }
  if (client.is_replaying) due = std::min(due, client.replay()->hold_deadline_ms());
  if (const DeliveryWindow* window = client.outbound.window()) {
    due = std::min(due, std::max(window->GetSkippedDeadlineMs(), now_ms + kSuspendedRecheckMs));
  }
  const std::uint64_t soonest =
      now_ms + (sessions.reactor().input_suspended() ? kSuspendedRecheckMs : 1);
  if (due != UINT64_MAX) sessions.reactor().ArmDeadline(timer_, std::max(due, soonest));
  if (client.inbound.postponed_close() != nullptr) WakeBy(sessions.now_ms() + kPostponedCloseMs);
}

}  // namespace tern::session
