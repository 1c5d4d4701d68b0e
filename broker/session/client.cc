#include "broker/session/client.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/encoder.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"
#include "storage/base/log.h"

namespace tern::session {

namespace {

using mqtt::PacketType;
using mqtt::Reason;

// A keep alive is over after one and a half times its length [MQTT-3.1.2-22].
std::uint64_t KeepAliveMs(const Terms& terms) {
  return std::uint64_t{terms.keep_alive_s} * 1500;
}

// A publish that nobody answers ends the connection after this (DESIGN, section 4).
constexpr std::uint64_t kUnansweredMsMax = 10'000;

// A refused client has this long to get deliveries, and kUnansweredMsMax to work on them. Paho
// acknowledges a batch of them at once, so after that the close waits for the client's next packet.
// This replaces the keep alive: the batch grows with the client's unanswered publishes, and
// outlasts it.
constexpr std::uint64_t kPostponedCloseMs = 1000;
constexpr std::uint64_t kPostponedCloseMsMax = 300'000;

// How often an overdue client is checked again while its reactor reads nothing.
constexpr std::uint64_t kSuspendedRecheckMs = 500;

// How long a client that was sent away is heard. Less than a reactor waits when it stops, so that
// the will of one that does not close still goes out.
constexpr std::uint32_t kHeardAfterCloseMs = 1000;

// A packet up to this size keeps its connection alive for so long while its bytes arrive.
constexpr std::size_t kSmallPacketBytes = std::size_t{64} << 10;
constexpr std::uint32_t kSmallPacketMsMax = 30 * 60'000;

// More connections than this that wait for their CONNACK on one reactor are a flood.
constexpr std::int64_t kSlowConnectsMax = 256;

// For the log. The network layer calls every refusal a protocol error.
std::string_view NameCause(net::CloseCause cause, Reason reason, bool accepted) {
  if (cause != net::CloseCause::kProtocol) return net::ToString(cause);
  switch (reason) {
    case Reason::kBadUserNameOrPassword:
    case Reason::kBadAuthenticationMethod:
      return "authentication";
    case Reason::kNotAuthorized:
      return accepted ? "authorization" : "authentication";
    case Reason::kBanned:
      return "banned";
    case Reason::kUseAnotherServer:
      return net::ToString(net::CloseCause::kShutdown);
    default:
      return net::ToString(cause);
  }
}

}  // namespace

Client::Client(Sessions& sessions, net::Connection& connection, std::uint16_t listener)
    : sessions_(sessions),
      connection_(connection),
      timer_(*this),
      outbound_(sessions, connection),
      made_s_(static_cast<std::uint32_t>(sessions.now_ms() / 1000)),
      listener_(listener) {
  connection_.reactor().ArmDeadline(
      timer_, sessions_.now_ms() +
                  static_cast<std::uint64_t>(sessions_.settings().connect_timeout.count()));
}

Client::~Client() = default;

net::InputResult Client::OnBytes(net::Connection& connection, std::span<const std::uint8_t> bytes) {
  net::InputResult result;
  mqtt::Frame frame;
  while (!connection.reading_paused() && ParseMore(frame, bytes.subspan(result.consumed), result)) {
    if (sessions_.hooks() != nullptr && WaitsForHooks(frame)) [[unlikely]]
      break;
    if (WaitsForPublishes(frame) || (meter() != nullptr && WaitsForRate(frame))) break;
    result.consumed += frame.size;
    sessions_.counters().packets_received.Add();
    if (state_ == State::kNew) {
      OnConnect(frame);
    } else {
      OnFrame(frame);
    }
  }
  if (outbound_.streams() != nullptr) PumpStreams();
  if (bytes.size() + result.next_unit_bytes >= TenantMemory::kWatchedBytesMin) WatchMemory();
  if (state_ == State::kClosed || state_ == State::kEnding) result.consumed = bytes.size();
  // Keep alive counts bytes, because a client cannot send a PINGREQ in the middle of a packet.
  const bool small_rest =
      result.consumed < bytes.size() && result.next_unit_bytes <= kSmallPacketBytes;
  if (!small_rest) {
    has_unfinished_ = false;
  } else if (result.consumed > 0 || !has_unfinished_) {
    has_unfinished_ = true;
    unfinished_since_ms_ = static_cast<std::uint32_t>(connection.last_read_ms());
  }
  return result;
}

bool Client::ParseMore(mqtt::Frame& frame, std::span<const std::uint8_t> bytes,
                       net::InputResult& result) {
  if (state_ == State::kClosed || state_ == State::kEnding || bytes.empty()) return false;
  const bool first = state_ == State::kNew;
  std::uint32_t limit = sessions_.settings().max_packet_size;
  // Not authenticated yet.
  if (first || state_ == State::kExchanging) limit = std::min(limit, mqtt::kDefaultMaxConnectSize);
  const mqtt::FrameStatus status =
      first ? mqtt::NextClientConnectFrame(bytes, limit, &frame)
            : mqtt::NextClientFrame(bytes, terms_.version, limit, &frame);
  switch (status) {
    case mqtt::FrameStatus::kComplete:
      return true;
    case mqtt::FrameStatus::kNeedMore:
      result.next_unit_bytes = frame.size_known ? frame.size : 0;
      return false;
    case mqtt::FrameStatus::kMalformed:
      BreakOff(frame.error);
      return false;
    case mqtt::FrameStatus::kTooLarge:
      BreakOff({Reason::kPacketTooLarge, "the packet is larger than the maximum packet size"});
      return false;
  }
  return false;
}

void Client::OnFrame(const mqtt::Frame& frame) {
  if (state_ == State::kExchanging && frame.type() != PacketType::kAuth &&
      frame.type() != PacketType::kDisconnect) {
    return BreakOff({Reason::kProtocolError,
                     "only AUTH and DISCONNECT may come before CONNACK [MQTT-3.1.2-30]"});
  }
  switch (frame.type()) {
    case PacketType::kPublish:
      return OnPublish(frame);
    case PacketType::kPuback:
    case PacketType::kPubrec:
    case PacketType::kPubrel:
    case PacketType::kPubcomp:
      return OnAck(frame);
    case PacketType::kSubscribe:
      return OnSubscribe(frame);
    case PacketType::kUnsubscribe:
      return OnUnsubscribe(frame);
    case PacketType::kPingreq:
      return OnPing(frame);
    case PacketType::kDisconnect:
      return OnDisconnect(frame);
    case PacketType::kAuth:
      return OnAuth(frame);
    case PacketType::kConnect:
      return BreakOff({Reason::kProtocolError, "a second CONNECT [MQTT-3.1.0-2]"});
    default:
      return BreakOff(
          {Reason::kProtocolError, "received a packet type that only a server may send"});
  }
}

void Client::OnPublish(const mqtt::Frame& frame) {
  const auto publish = mqtt::DecodePublish(frame, terms_.version);
  if (!publish) return BreakOff(publish.error());
  // The gate recognises a client's own state topic by its identifier.
  if (subject_ == nullptr && mqtt::IsReservedTopic(publish->topic)) [[unlikely]]
    EnterAnonymous();
  Check(inbound_.OnPublish(*publish, Who()));
  if (!inbound_.idle()) WatchUnanswered();
  WatchPostponedClose();
  if (sessions_.rates().limited()) [[unlikely]]
    inbound_.PayFor(frame.size);
  if (publish->retain) {
    sessions_.ThrottleRetained(connection_, publish->qos, publish->payload.empty());
  } else if (sessions_.overloaded()) [[unlikely]] {
    sessions_.PauseForOverload(connection_);
  }
}

void Client::OnPublishesDecided() {
  if (const auto refusal = inbound_.ReleaseDecided(Who())) {
    Close(refusal->reason, refusal->why, net::CloseCause::kProtocol, refusal->rule);
  }
  if (!inbound_.idle()) WatchUnanswered();
  WatchPostponedClose();
  ContinueEnding();
}

void Client::WatchUnanswered() {
  WakeBy(sessions_.now_ms() + (inbound_.awaits_version() ? kVersionWaitMs : kUnansweredMsMax));
}

void Client::WatchPostponedClose() {
  if (inbound_.postponed_close() != nullptr) [[unlikely]]
    WakeBy(sessions_.now_ms() + kPostponedCloseMs);
}

// Live traffic goes on while the store does not answer.
void Client::CheckVersionDeadline(std::uint64_t now_ms) {
  const std::optional<std::uint64_t> due_ms = inbound_.FindVersionDeadlineMs();
  if (!due_ms) return;
  if (now_ms < *due_ms) return WakeBy(std::max(*due_ms, sessions_.now_ms() + 1));
  inbound_.StopAwaitingVersions();
  ContinueEnding();
}

void Client::WakeBy(std::uint64_t due_ms) {
  if (!timer_.armed() || timer_.due_ms() > due_ms)
    connection_.reactor().ArmDeadline(timer_, due_ms);
}

void Client::OnAck(const mqtt::Frame& frame) {
  const auto ack = mqtt::DecodeAck(frame, terms_.version);
  if (!ack) return BreakOff(ack.error());
  switch (ack->type) {
    case PacketType::kPuback:
      Check(outbound_.OnPuback(*ack));
      break;
    case PacketType::kPubrec:
      Check(outbound_.OnPubrec(*ack));
      break;
    case PacketType::kPubcomp:
      Check(outbound_.OnPubcomp(*ack));
      break;
    default:
      inbound_.OnPubrel(*ack);
      break;
  }
  if (replay_ != nullptr) ContinueReplay();
}

void Client::OnPing(const mqtt::Frame& frame) {
  const auto ping = mqtt::DecodePingreq(frame);
  if (!ping) return BreakOff(ping.error());
  connection_.Append(mqtt::kPingrespBytes);
  connection_.reactor().CountControlPacketOut();
}

void Client::OnDisconnect(const mqtt::Frame& frame) {
  const auto disconnect = mqtt::DecodeDisconnect(frame, terms_.version);
  if (!disconnect) return BreakOff(disconnect.error());
  const auto expiry_s = disconnect->properties.session_expiry_s;
  if (expiry_s && *expiry_s > 0 && terms_.session_expiry_s == 0) {
    return BreakOff({Reason::kProtocolError,
                     "a session expiry of 0 cannot be raised by DISCONNECT (section 3.14.2.2.2)"});
  }
  EndsBecause(disconnect->reason, "the client disconnected").by_client = true;
  ending_->sent_disconnect = true;
  if (expiry_s) {
    ending_->session_expiry_s = std::min<std::uint32_t>(
        *expiry_s,
        static_cast<std::uint32_t>(std::min<std::int64_t>(
            sessions_.settings().max_session_expiry.count(), mqtt::kSessionNeverExpires)));
  }
  // Every reason but 0x00 is an end that publishes the will [MQTT-3.14.4-3].
  publish_will_ = disconnect->reason != Reason::kSuccess;
  // A client that has not had its CONNACK has nothing that could be recorded.
  if (!claimed_ || (!durable_ && !has_will_)) {
    state_ = State::kClosed;
    connection_.CloseBehindPeer(net::CloseCause::kRequested);
    return;
  }
  // The broker closes its side when the end is recorded, so that no will follows a clean goodbye
  // that the client has seen (G6).
  state_ = State::kEnding;
  WaitForAnswer();
  EndSubscriptions();
  if (inbound_.idle()) SendToStoreThatItEnded();
}

void Client::OnEnded() {
  if (state_ != State::kEnding) return;
  state_ = State::kClosed;
  connection_.CloseBehindPeer(net::CloseCause::kRequested);
}

void Client::OnDelivery(const Delivery& delivery) {
  if (state_ != State::kConnected) return;
  if (!is_parked_bridge()) return outbound_.Resume(delivery);
  sessions_.counters().Drop(DropReason::kOffline);
  sessions_.RecordDrop(handle(), Direction::kToClient, DropReason::kOffline,
                       delivery.message->view().topic);
}

void Client::OnRelease(std::uint64_t sequence) {
  if (state_ == State::kConnected && !is_parked_bridge()) outbound_.Release(sequence);
}

void Client::OnDrained(net::Connection& connection) {
  (void)connection;
  if (state_ != State::kConnected) return;
  outbound_.OnDrained();
  ContinueReplay();
  PumpStreams();
}

void Client::Check(const std::optional<Refusal>& refusal) {
  if (!refusal) return;
  if (refusal->reason == Reason::kNotAuthorized) {
    return Close(refusal->reason, refusal->why, net::CloseCause::kProtocol);
  }
  BreakOff({refusal->reason, refusal->why});
}

void Client::BreakOff(const mqtt::Malformed& error) {
  sessions_.counters().malformed.Add();
  if (state_ == State::kNew) {
    // Nobody has been promised an answer before CONNECT [MQTT-3.1.4-1].
    EndsBecause(error.reason, error.rule);
    state_ = State::kClosed;
    connection_.CloseAfterFlush(net::CloseCause::kProtocol);
    return;
  }
  Close(error.reason, error.rule, net::CloseCause::kProtocol);
}

Client::Ending& Client::EndsBecause(Reason reason, std::string_view why, const char* rule) {
  if (ending_ == nullptr) ending_ = std::make_unique<Ending>();
  ending_->reason = reason;
  ending_->why = why;
  ending_->rule = rule;
  ending_->by_client = false;
  return *ending_;
}

void Client::Close(Reason reason, std::string_view why, net::CloseCause cause, const char* rule) {
  // What the client sent before it connected again counts, its DISCONNECT included.
  if (cause == net::CloseCause::kTakenOver && state_ == State::kConnected) {
    connection_.ReadArrivedInput();
  }
  if (state_ == State::kClosed || state_ == State::kEnding) return;
  if (!connection_.closing()) {
    EndsBecause(reason, why, rule);
    SayWhy(reason, why);
  }
  // Unless the client is at fault, the packets that were read from it still take effect.
  if (state_ != State::kConnected || cause == net::CloseCause::kProtocol) {
    state_ = State::kClosed;
  } else if (connection_.peer_hung_up() &&
             (cause == net::CloseCause::kTakenOver || cause == net::CloseCause::kShutdown)) {
    // A script that has published and left, and runs again: its unread packets count, too.
    return connection_.HalfClose(cause, net::Connection::kReadToEndMsMax);
  }
  connection_.CloseAfterFlush(cause);
}

void Client::SendAway(Reason reason, std::string_view why) {
  if (ending()) return;
  if (state_ != State::kConnected || !has_will_) {
    return Close(reason, why, net::CloseCause::kShutdown);
  }
  EndsBecause(reason, why);
  SayWhy(reason, why);
  connection_.HalfClose(net::CloseCause::kShutdown, kHeardAfterCloseMs);
}

void Client::SayWhy(Reason reason, std::string_view why) {
  if (!accepted_ || terms_.version != mqtt::Version::k5 || state_ != State::kConnected) return;
  mqtt::Disconnect disconnect;
  // Only CONNACK may say "server unavailable" [MQTT-3.14.2-1].
  disconnect.reason = reason == Reason::kServerUnavailable ? Reason::kServerBusy : reason;
  if (terms_.request_problem_information) disconnect.properties.reason_string = why;
  Send(connection_, terms_, disconnect);
}

bool Client::OnStop(net::Connection& connection) {
  (void)connection;
  SendAway(Reason::kServerShuttingDown, "the broker is shutting down");
  return true;
}

void Client::Drop(std::string_view why) {
  inbound_.GiveUpAnswers(Inbound::Unrouted::kDrop);
  if (state_ != State::kClosed) EndsBecause(Reason::kServerUnavailable, why);
  state_ = State::kClosed;
  connection_.Abort(net::CloseCause::kRequested);
  // Now, or this turn might still flush the bridge's output to the remote broker.
  if (BridgeObserver* observer = sessions_.FindBridgeObserver(handle())) {
    observer->OnClientClosed(why);
  }
}

void Client::OnClosed(net::Connection& connection, net::CloseCause cause) {
  if (ending_ == nullptr) {
    const std::string_view trouble = connection.trouble();
    EndsBecause(Reason::kUnspecifiedError, trouble.empty() ? net::ToString(cause) : trouble)
        .by_client = cause == net::CloseCause::kPeerClosed || cause == net::CloseCause::kPeerReset;
  }
  state_ = State::kClosed;
  if (!is_own_bridge()) {
    LogEnd(cause);
  } else if (BridgeObserver* observer = sessions_.FindBridgeObserver(handle())) {
    observer->OnClientClosed(ending_->why);
  }
  EndSubscriptions();
  CountUnprocessedPublishes();
  if (claimed_) SendToStoreThatItEnded();
  outbound_.ReportLost();
  for (Outbound::Owed& owed : outbound_.TakeOwed()) {
    sessions_.PickAgain(owed.message, owed.group);
  }
  if (accepted_) {
    sessions_.counters().connected.Add(-1);
    if (!durable_) sessions_.counters().ephemeral.Add(-1);
  }
  ReleaseRoom();
  if (meter() != nullptr) meter()->Release();
  sessions_.Forget(*this);  // Destroys this object.
}

void Client::SendToStoreThatItEnded() {
  if (end_sent_) return;
  end_sent_ = true;
  ReleaseRoom();
  // What the client has published is on its way before the next one can have its identifier.
  inbound_.GiveUpAnswers(Inbound::Unrouted::kRoute);
  sessions_.outbox().Flush();
  if (sessions_.hooks() != nullptr) EmitConnectionEvent(false);
  // From here on no message may be sent under this identifier.
  EndRequest request;
  request.connection = handle();
  request.publish_will = publish_will_;
  request.expiry_s = ending_->session_expiry_s;
  request.sent_up_to = outbound_.sent_up_to();
  request.has_published = inbound_.traffic().messages != 0 || is_own_bridge();
  request.reason =
      ending_->sent_disconnect ? DisconnectReason::kDisconnect : ClassifyClose(ending_->reason);
  if (outbound_.streams() != nullptr) {
    outbound_.streams()->End(!ending_->sent_disconnect &&
                             request.reason != DisconnectReason::kServerShutdown &&
                             ending_->reason != Reason::kServerUnavailable);
  }
  sessions_.store().End(request);
}

void Client::WaitForAnswer() {
  connection_.PauseReading(net::PauseCause::kAnswer);
}

void Client::AnswerCame() {
  connection_.ResumeReading(net::PauseCause::kAnswer);
}

void Client::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  if (state_ == State::kNew && ExtendConnectTimeout(now_ms)) return;
  if (!OutOfTime(now_ms)) ArmTimer(now_ms);
  CheckVersionDeadline(now_ms);
}

bool Client::ExtendConnectTimeout(std::uint64_t now_ms) {
  const auto timeout_ms = static_cast<std::uint64_t>(sessions_.settings().connect_timeout.count());
  const std::uint64_t due_ms = std::min(connection_.last_read_ms() + timeout_ms,
                                        opened_ms() + net::kTimeoutsPerSlowPeer * timeout_ms);
  const net::ListenerState* const accepted_by = connection_.listener();
  const bool is_flooded =
      std::cmp_greater(connection_.reactor().load(),
                       sessions_.counters().connected.Value() + kSlowConnectsMax) ||
      (accepted_by != nullptr && accepted_by->IsNearlyFull()) || sessions_.IsMemoryFull();
  if (now_ms >= due_ms || is_flooded) return false;
  connection_.reactor().ArmDeadline(timer_, due_ms);
  return true;
}

bool Client::OutOfTime(std::uint64_t now_ms) {
  Counters& counters = sessions_.counters();
  if (state_ == State::kNew || state_ == State::kExchanging) {
    counters.connect_timeouts.Add();
    const char* why = state_ == State::kNew ? "timed out waiting for CONNECT"
                                            : "the authentication exchange timed out";
    if (connection_.reactor().input_suspended()) {
      why = "this node reads from no client without a serving lease; check the cluster's quorum";
    }
    EndsBecause(Reason::kMaximumConnectTime, why);
    state_ = State::kClosed;
    connection_.CloseNow(net::CloseCause::kTimeout);
    return true;
  }
  if (state_ == State::kAuthenticating) {
    Refuse(Reason::kServerUnavailable, "the authentication provider timed out", "auth");
    return true;
  }
  const auto unanswered_since = inbound_.waiting_since_ms();
  const bool unanswered = unanswered_since && now_ms >= *unanswered_since + kUnansweredMsMax;
  if (state_ == State::kEnding && unanswered) SendToStoreThatItEnded();
  // A connection that has closed has a deadline of its own.
  if (state_ == State::kClosed || connection_.closing()) return true;
  if (state_ != State::kConnected) return false;

  if (replay_ != nullptr && now_ms >= replay_->hold_deadline_ms()) StopHoldingLive();
  if (subject_ != nullptr && now_ms >= sessions_.WatchExpiry(*subject_)) {
    Close(Reason::kNotAuthorized, "the credentials have expired", net::CloseCause::kTimeout,
          "auth");
    return true;
  }
  const std::uint64_t keep_alive_ms = KeepAliveMs(terms_);
  // `now_ms` may be earlier than the times below (net::PeerDeadlines), so nothing is subtracted.
  const bool listening = !connection_.reactor().input_suspended();
  if (keep_alive_ms > 0 && listening && !connection_.reading_paused() &&
      inbound_.postponed_close() == nullptr && now_ms >= LastPacketMs() + keep_alive_ms) {
    counters.keep_alive_timeouts.Add();
    Close(Reason::kKeepAliveTimeout, "no packet received within 1.5 times the keep alive",
          net::CloseCause::kTimeout);
    return true;
  }
  const auto progress_ms =
      static_cast<std::uint64_t>(sessions_.settings().progress_timeout.count());
  const auto waiting_since = outbound_.waiting_since_ms();
  if (progress_ms > 0 && listening && waiting_since && now_ms >= *waiting_since + progress_ms) {
    counters.progress_timeouts.Add();
    Close(Reason::kImplementationSpecificError,
          "the client acknowledged no delivery within the progress timeout",
          net::CloseCause::kTimeout);
    return true;
  }
  if (listening && !connection_.reading_paused() && now_ms >= outbound_.GetSkippedDeadlineMs()) {
    outbound_.DropSkipped();
    ContinueReplay();
  }
  if (const Inbound::PostponedClose* const close = inbound_.postponed_close()) {
    const bool consumes = waiting_since || outbound_.streams() != nullptr;
    const std::uint64_t due_ms =
        close->since_ms + (consumes ? kUnansweredMsMax : kPostponedCloseMs);
    const bool is_working = outbound_.outstanding() > 0 && connection_.last_read_ms() < due_ms;
    if (now_ms >= (is_working ? close->since_ms + kPostponedCloseMsMax : due_ms)) {
      Close(close->rejection.reason, close->rejection.closes_because, net::CloseCause::kProtocol);
      return true;
    }
  }
  if (unanswered) {
    Close(Reason::kServerUnavailable, "timed out waiting to acknowledge a publish",
          net::CloseCause::kTimeout);
    return true;
  }
  return false;
}

std::uint64_t Client::LastPacketMs() const {
  const std::uint64_t read_ms = connection_.last_read_ms();
  if (!has_unfinished_) return read_ms;
  // Modulo 49 days, which is far longer than any keep alive.
  const std::uint32_t age_ms = static_cast<std::uint32_t>(read_ms) - unfinished_since_ms_;
  return read_ms - age_ms + std::min(age_ms, kSmallPacketMsMax);
}

void Client::ArmTimer(std::uint64_t now_ms) {
  // The timer is not moved with every packet: when it fires, it looks how long ago the last read
  // was and sleeps for the rest.
  const std::uint64_t keep_alive_ms = KeepAliveMs(terms_);
  const auto progress_ms =
      static_cast<std::uint64_t>(sessions_.settings().progress_timeout.count());
  std::uint64_t due = UINT64_MAX;
  if (keep_alive_ms > 0 && inbound_.postponed_close() == nullptr) {
    const std::uint64_t since = connection_.reading_paused() ? now_ms : LastPacketMs();
    due = since + keep_alive_ms;
  }
  if (progress_ms > 0) {
    due = std::min(due, outbound_.waiting_since_ms().value_or(now_ms) + progress_ms);
  }
  if (inbound_.waiting_since_ms())
    due = std::min(due, *inbound_.waiting_since_ms() + kUnansweredMsMax);
  if (subject_ != nullptr) due = std::min(due, sessions_.WatchExpiry(*subject_));
  if (replay_ != nullptr) due = std::min(due, replay_->hold_deadline_ms());
  due = std::min(due, std::max(outbound_.GetSkippedDeadlineMs(), now_ms + kSuspendedRecheckMs));
  const std::uint64_t soonest =
      now_ms + (connection_.reactor().input_suspended() ? kSuspendedRecheckMs : 1);
  if (due != UINT64_MAX) connection_.reactor().ArmDeadline(timer_, std::max(due, soonest));
  WatchPostponedClose();
}

void Client::LogEnd(net::CloseCause cause) {
  Counters& counters = sessions_.counters();
  counters.disconnected[static_cast<std::size_t>(ending_->reason)].Add();
  End end{client_id_,         {},           connection_.peer(),
          ending_->reason,    ending_->why, ending_->rule,
          ending_->by_client, accepted_,    NameCause(cause, ending_->reason, accepted_)};
  if (subject_ != nullptr) {
    end.user_name = subject_->identity().user_name;
  } else if (connecting_ != nullptr) {
    end.user_name = connecting_->user_name;
  }
  sessions_.LogEnd(end);
  if (client_id().empty() || (!accepted_ && terms_.client_id_assigned)) return;
  const bool is_verified = subject_ != nullptr && subject_->identity().verified;
  ConnectionEnd record{
      sessions_.now_ms(),
      ending_->sent_disconnect ? DisconnectReason::kDisconnect : ClassifyClose(ending_->reason),
      std::string(end.why),
      end.rule,
      std::string(accepted_ && !is_verified ? std::string_view() : end.user_name),
      end.peer,
      end.reason,
      end.by_client,
      listener_,
      accepted_ ? terms_.session_expiry_s : 0};
  if (accepted_) return sessions_.history().RecordDisconnect(client_id(), std::move(record));
  sessions_.history().RecordRefusal(client_id(), std::move(record));
}

}  // namespace tern::session
