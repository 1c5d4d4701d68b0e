#include "broker/session/end/ending.h"

#include <utility>

#include "broker/mqtt/decoder.h"
#include "broker/session/hook_info.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

using mqtt::Reason;
using net::CloseCause;

// Less than a reactor waits when it stops, so that the will of a client that does not close is
// still published.
constexpr std::uint32_t kReadAfterSendAwayMs = 1000;

// For the log. The network layer calls every refusal a protocol error.
std::string_view NameCause(CloseCause cause, Reason reason, bool is_accepted) {
  if (cause != CloseCause::kProtocol) return net::ToString(cause);
  switch (reason) {
    case Reason::kBadUserNameOrPassword:
    case Reason::kBadAuthenticationMethod:
      return "authentication";
    case Reason::kNotAuthorized:
      return is_accepted ? "authorization" : "authentication";
    case Reason::kBanned:
      return "banned";
    case Reason::kUseAnotherServer:
      return net::ToString(CloseCause::kShutdown);
    default:
      return net::ToString(cause);
  }
}

bool RaisesZeroExpiry(const mqtt::Disconnect& disconnect, const Terms& terms) {
  return disconnect.properties.session_expiry_s.value_or(0) > 0 && terms.session_expiry_s == 0;
}

}  // namespace

void Ending::OnDisconnect(const mqtt::Frame& frame) {
  const auto disconnect = mqtt::DecodeDisconnect(frame, client_.terms.version);
  if (!disconnect) return BreakOff(disconnect.error());
  if (RaisesZeroExpiry(*disconnect, client_.terms)) {
    return BreakOff({Reason::kProtocolError,
                     "a session expiry of 0 cannot be raised by DISCONNECT (section 3.14.2.2.2)"});
  }
  SetReason(disconnect->reason, "the client disconnected");
  by_client_ = has_disconnected_ = true;
  if (const auto expiry_s = disconnect->properties.session_expiry_s) {
    session_expiry_s_ = LimitExpiry(*expiry_s, client_.sessions.settings());
  }
  publishes_will_ = disconnect->reason != Reason::kSuccess;  // [MQTT-3.14.4-3]
  const bool is_recorded = client_.is_claimed && (client_.is_durable || client_.has_will);
  if (!is_recorded) return CloseAfterDisconnect();
  client_.phase = Phase::kEnding;
  client_.PauseForReply();
  EndSubscriptions();
  if (client_.inbound.idle()) SendEnd();
}

void Ending::NoteUnprocessedDisconnect(const mqtt::Frame& frame) {
  const auto disconnect = mqtt::DecodeDisconnect(frame, client_.terms.version);
  if (disconnect && disconnect->reason == Reason::kSuccess &&
      !RaisesZeroExpiry(*disconnect, client_.terms)) {
    publishes_will_ = false;
  }
}

void Ending::CloseAfterDisconnect() {
  client_.phase = Phase::kClosed;
  client_.connection.CloseBehindPeer(CloseCause::kRequested);
}

void Ending::Close(Reason reason, std::string_view why, CloseCause cause, const char* rule) {
  net::Connection& connection = client_.connection;
  // What the client sent before it connected again counts, its DISCONNECT included.
  if (cause == CloseCause::kTakenOver && client_.phase == Phase::kConnected) {
    connection.ReadArrivedInput();
  }
  if (client_.phase >= Phase::kEnding) return;
  // A client that the broker has disconnected often returns before its old connection is closed.
  const bool has_ended =
      cause == CloseCause::kTakenOver ? connection.output_ended() : connection.closing();
  if (!has_ended) {
    SetReason(reason, why, rule);
    SendDisconnect();
  }
  if (client_.phase != Phase::kConnected || cause == CloseCause::kProtocol) {
    client_.phase = Phase::kClosed;
  } else if (connection.peer_hung_up() &&
             (cause == CloseCause::kTakenOver || cause == CloseCause::kShutdown)) {
    // A script that has published and left, and runs again: its unread packets count, too.
    return connection.HalfClose(cause, net::Connection::kReadToEndMsMax);
  }
  connection.CloseAfterFlush(cause);
}

void Ending::BreakOff(const mqtt::Malformed& error) {
  client_.sessions.counters().malformed.Add();
  // Before CONNECT this is the reason even if the peer has already left.
  if (client_.phase == Phase::kNew) SetReason(error.reason, error.rule);
  Close(error.reason, error.rule, CloseCause::kProtocol);
}

void Ending::SendAway(Reason reason, std::string_view why) {
  if (client_.is_ending()) return;
  if (client_.phase != Phase::kConnected || !client_.has_will) {
    return Close(reason, why, CloseCause::kShutdown);
  }
  SetReason(reason, why);
  SendDisconnect();
  client_.connection.HalfClose(CloseCause::kShutdown, kReadAfterSendAwayMs);
}

void Ending::Drop(std::string_view why, CloseCause cause) {
  client_.inbound.GiveUp(Unrouted::kDrop);
  if (client_.phase != Phase::kClosed) SetReason(Reason::kServerUnavailable, why);
  client_.phase = Phase::kClosed;
  client_.connection.Abort(cause);
  // Now, or this turn might still flush the bridge's output to the remote broker.
  if (BridgeObserver* bridge = client_.sessions.events().FindBridgeObserver(client_.handle())) {
    bridge->OnClientClosed(why);
  }
}

void Ending::UndoClaim() {
  session_expiry_s_ = 0;
  publishes_will_ = false;
}

void Ending::SetReason(Reason reason, std::string_view why, const char* rule) {
  reason_ = reason;
  why_ = why;
  rule_ = rule;
  has_reason_ = true;
  by_client_ = false;
}

void Ending::SendDisconnect() {
  const Terms& terms = client_.terms;
  if (terms.version != mqtt::Version::k5 || client_.phase != Phase::kConnected) return;
  mqtt::Disconnect disconnect;
  // Only CONNACK may say "server unavailable" [MQTT-3.14.2-1].
  disconnect.reason = reason_ == Reason::kServerUnavailable ? Reason::kServerBusy : reason_;
  if (terms.request_problem_information) disconnect.properties.reason_string = why_;
  Send(client_.connection, terms, disconnect);
}

bool Ending::DelaysClose() {
  if (!client_.is_accepted) return false;
  EndSubscriptions();
  const bool awaits_store = client_.is_durable && client_.request() != nullptr;
  if (client_.phase == Phase::kConnected && (awaits_store || client_.connection.input_waits())) {
    return true;
  }
  return !client_.inbound.idle() || client_.inbound.holds();
}

void Ending::OnClosed(CloseCause cause) {
  Sessions& sessions = client_.sessions;
  if (!has_reason_ && cause == CloseCause::kNoLease) {
    SetReason(Reason::kServerUnavailable, "the node had no serving lease");
  } else if (!has_reason_) {
    const std::string_view trouble = client_.connection.trouble();
    SetReason(Reason::kUnspecifiedError, trouble.empty() ? net::ToString(cause) : trouble);
    by_client_ = cause == CloseCause::kPeerClosed || cause == CloseCause::kPeerReset;
  }
  client_.phase = Phase::kClosed;
  if (!client_.is_own_bridge) {
    Record(cause);
  } else if (BridgeObserver* bridge = sessions.events().FindBridgeObserver(client_.handle())) {
    bridge->OnClientClosed(why_);
  }
  EndSubscriptions();
  if (client_.is_accepted) CountUnprocessedPublishes();
  if (client_.is_claimed) SendEnd();
  client_.outbound.End();
  if (client_.is_accepted) {
    sessions.counters().connected.Add(-1);
    if (!client_.is_durable) sessions.counters().ephemeral.Add(-1);
  }
  if (client_.quota == nullptr) return;
  client_.quota->ReleaseAll();
  client_.quota->meter().Release();
}

void Ending::SendEnd() {
  if (std::exchange(has_sent_end_, true)) return;
  if (client_.quota != nullptr) client_.quota->ReleaseAll();
  // All that the client has published is on its way before the next one can have its identifier.
  client_.inbound.GiveUp(Unrouted::kRoute);
  client_.sessions.outbox().Flush();
  EmitHookEvent();
  EndRequest request;
  request.connection = client_.handle();
  request.publish_will = publishes_will_;
  request.expiry_s = session_expiry_s_;
  const DeliveryWindow* const window = client_.outbound.window();
  request.sent_up_to = window == nullptr ? 0 : window->sent_up_to();
  request.has_published = client_.inbound.traffic().messages != 0 || client_.is_own_bridge;
  request.reason = Classify();
  if (StreamSubscriptions* streams = client_.outbound.streams()) {
    streams->End(!has_disconnected_ && request.reason != DisconnectReason::kServerShutdown &&
                 reason_ != Reason::kServerUnavailable);
  }
  client_.sessions.store().End(request);
}

// Early, so that shared groups pick other members while this one finishes.
void Ending::EndSubscriptions() {
  if (client_.subscriptions == nullptr) return;
  const auto count = static_cast<std::int64_t>(client_.subscriptions->size());
  client_.sessions.counters().subscriptions.Add(-count);
  client_.subscriptions.reset();
  client_.parts.Take<RetainedReplay>().reset();
  if (client_.quota != nullptr) client_.quota->SettleSubscriptions();
}

void Ending::CountUnprocessedPublishes() {
  std::uint64_t publishes = 0;
  mqtt::Frame frame;
  for (auto rest = client_.connection.undelivered_input();
       mqtt::NextFrame(rest, mqtt::kMaxPacketSize, &frame) == mqtt::FrameStatus::kComplete;
       rest = rest.subspan(frame.size)) {
    if (frame.type() == mqtt::PacketType::kPublish) ++publishes;
    // It has waited behind publishes that the tenant's rate held back.
    if (client_.quota != nullptr && frame.type() == mqtt::PacketType::kDisconnect) {
      NoteUnprocessedDisconnect(frame);
    }
  }
  client_.sessions.recorder().CountDrop(client_, Direction::kFromClient, DropReason::kUnprocessed,
                                        {}, publishes);
}

void Ending::EmitHookEvent() {
  constexpr auto kKind = hook::Event::Kind::kDisconnected;
  hook::Link* const hooks = client_.sessions.hooks();
  if (hooks == nullptr || !client_.is_accepted || client_.is_own_bridge || !hooks->Observes(kKind))
    return;
  hook::Event event;
  event.kind = kKind;
  event.client = MakeClientInfo(client_);
  event.durable = client_.is_durable && session_expiry_s_ != 0U;
  event.reason = why_;
  event.cause = GetReasonName(Classify());
  hooks->Emit(std::move(event));
  // It must be numbered before the next connection of this client, on any reactor, is admitted.
  hooks->FlushEvents();
}

void Ending::Record(CloseCause cause) {
  Recorder& recorder = client_.sessions.recorder();
  client_.sessions.counters().disconnected[static_cast<std::size_t>(reason_)].Add();
  const bool was_dismissed = cause == CloseCause::kNoLease && client_.connection.half_closed();
  ConnectionEnd end{
      was_dismissed ? client_.sessions.reactor().dismissed_ms() : client_.sessions.now_ms(),
      Classify(),
      std::string(why_),
      rule_,
      {},
      client_.connection.peer(),
      reason_,
      by_client_,
      client_.listener_index};
  if (client_.subject != nullptr) {
    end.user_name = client_.subject->identity().user_name;
  } else if (client_.handshake() != nullptr) {
    end.user_name = client_.handshake()->user_name();
  }
  recorder.LogEnd(client_, end, NameCause(cause, reason_, client_.is_accepted));
  if (client_.id.empty()) return;
  if (client_.is_accepted) {
    end.user_name = client_.GetNames().user_name;  // only a verified one
    end.session_expiry_s = client_.terms.session_expiry_s;
    recorder.history().RecordDisconnect(client_.id, std::move(end));
  } else if (!client_.terms.client_id_assigned) {
    recorder.history().RecordRefusal(client_.id, std::move(end));
  }
}

DisconnectReason Ending::Classify() const {
  return has_disconnected_ ? DisconnectReason::kDisconnect : ClassifyClose(reason_);
}

}  // namespace tern::session
