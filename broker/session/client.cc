#include "broker/session/client.h"

#include <algorithm>

#include "broker/mqtt/decoder.h"
#include "broker/mqtt/encoder.h"
#include "broker/session/sessions.h"

namespace tern::session {

using mqtt::PacketType;
using mqtt::Reason;

constexpr std::uint64_t kOpenedMask = (std::uint64_t{1} << 38U) - 1;

Client::Client(Sessions& owner, net::Connection& accepted, std::uint16_t listener_number)
    : sessions(owner),
      connection(accepted),
      listener_index(listener_number),
      opened_low_ms(owner.now_ms() & kOpenedMask) {
  parts.Create<Handshake>(*this);
  deadlines.LimitHandshake(static_cast<std::uint64_t>(sessions.settings().connect_timeout.count()));
}

net::InputResult Client::OnBytes(net::Connection& /*connection*/,
                                 std::span<const std::uint8_t> bytes) {
  net::InputResult result;
  mqtt::Frame frame;
  while (!connection.reading_paused() && ReadFrame(bytes.subspan(result.consumed), frame, result) &&
         !MustWait(frame)) {
    result.consumed += frame.size;
    sessions.counters().packets_received.Add();
    Dispatch(frame, bytes.subspan(result.consumed));
  }
  if (outbound.streams() != nullptr) PumpStreams();
  if (quota != nullptr && bytes.size() + result.next_unit_bytes >= TenantMemory::kWatchedBytesMin) {
    quota->WatchMemory();
  }
  if (phase >= Phase::kEnding) result.consumed = bytes.size();
  deadlines.OnInput(bytes.size(), result);
  return result;
}

bool Client::ReadFrame(std::span<const std::uint8_t> bytes, mqtt::Frame& frame,
                       net::InputResult& result) {
  if (phase >= Phase::kEnding || bytes.empty()) return false;
  std::uint32_t limit = sessions.settings().max_packet_size;
  if (phase < Phase::kAuthenticating) limit = std::min(limit, mqtt::kDefaultMaxConnectSize);
  switch (phase == Phase::kNew ? mqtt::NextClientConnectFrame(bytes, limit, &frame)
                               : mqtt::NextClientFrame(bytes, terms.version, limit, &frame)) {
    case mqtt::FrameStatus::kComplete:
      return true;
    case mqtt::FrameStatus::kNeedMore:
      result.next_unit_bytes = frame.size_known ? frame.size : 0;
      break;
    case mqtt::FrameStatus::kMalformed:
      ending().BreakOff(frame.error);
      break;
    case mqtt::FrameStatus::kTooLarge:
      ending().BreakOff(
          {Reason::kPacketTooLarge, "the packet is larger than the maximum packet size"});
      break;
  }
  return false;
}

bool Client::MustWait(const mqtt::Frame& frame) {
  if (inbound.holds() && inbound.held().MustWait(frame)) [[unlikely]] {
    if (frame.type() == PacketType::kDisconnect) ending().NoteUnprocessedDisconnect(frame);
    return true;
  }
  if (frame.type() == PacketType::kPublish) return quota != nullptr && quota->WaitsForRate(frame);
  // A retained publish is matched only after it is stored, so these would overtake it.
  return (frame.type() == PacketType::kSubscribe || frame.type() == PacketType::kUnsubscribe) &&
         inbound.PauseUntilIdle();
}

[[gnu::always_inline]] inline void Client::Dispatch(const mqtt::Frame& frame,
                                                    std::span<const std::uint8_t> rest) {
  if (phase != Phase::kConnected) [[unlikely]] {
    if (phase == Phase::kNew) return handshake()->OnConnect(frame, rest);
    if (frame.type() != PacketType::kAuth && frame.type() != PacketType::kDisconnect) {
      return ending().BreakOff(
          {Reason::kProtocolError,
           "only AUTH and DISCONNECT may come before CONNACK [MQTT-3.1.2-30]"});
    }
  }
  switch (frame.type()) {
    case PacketType::kPublish:
      return inbound.OnPublish(frame);
    case PacketType::kPuback:
    case PacketType::kPubrec:
    case PacketType::kPubrel:
    case PacketType::kPubcomp: {
      const auto ack = mqtt::DecodeAck(frame, terms.version);
      if (!ack) return ending().BreakOff(ack.error());
      ack->type == PacketType::kPubrel ? inbound.OnPubrel(ack->packet_id) : outbound.OnAck(*ack);
      return ContinueReplay();
    }
    case PacketType::kSubscribe:
      return parts.Create<FilterRequest>(*this).OnSubscribe(frame);
    case PacketType::kUnsubscribe:
      return parts.Create<FilterRequest>(*this).OnUnsubscribe(frame);
    case PacketType::kPingreq:
      if (const auto ping = mqtt::DecodePingreq(frame); !ping)
        return ending().BreakOff(ping.error());
      connection.Append(mqtt::kPingrespBytes);
      return connection.reactor().CountControlPacketOut();
    case PacketType::kDisconnect:
      return ending().OnDisconnect(frame);
    case PacketType::kAuth:
      return AuthExchange::OnAuth(*this, frame);
    case PacketType::kConnect:
      return ending().BreakOff({Reason::kProtocolError, "a second CONNECT [MQTT-3.1.0-2]"});
    default:
      return ending().BreakOff(
          {Reason::kProtocolError, "received a packet type that only a server may send"});
  }
}

void Client::BeginServing(const ClaimAnswer& answer) {
  phase = Phase::kConnected;
  is_accepted = true;
  opened_low_ms = sessions.now_ms() & kOpenedMask;
  is_durable = answer.durable;
  id_hash = HashClientId(id);
  sessions.counters().connected.Add();
  if (!is_durable) sessions.counters().ephemeral.Add();
  inbound.RestoreUnreleased(answer.unreleased);
  if (answer.streams != nullptr) {
    for (const StreamSubscription& each : *answer.streams) {
      // A reader without a position has had no SUBACK, so its next SUBSCRIBE says where it starts.
      if (each.position.empty() && each.text.starts_with(streams::kStreamPrefix)) continue;
      outbound.EditStreams().Add(each);
    }
    PumpStreams();
  }
  deadlines.Rearm(sessions.now_ms());
  ResumeAfterReply();
}

void Client::OnDrained(net::Connection& /*connection*/) {
  if (phase != Phase::kConnected) return;
  outbound.OnDrained();
  ContinueReplay();
  PumpStreams();
}

void Client::ContinueReplay() const {
  // Retained messages are read after SUBACK, when no later publish can be missed (G7).
  if (is_replaying && phase == Phase::kConnected && request() == nullptr) replay()->Continue();
}

void Client::PumpStreams() {
  if (outbound.streams() == nullptr || phase != Phase::kConnected) return;
  outbound.streams()->Pump();
  if (request() != nullptr && request()->awaits_streams() && outbound.streams()->HasStarted()) {
    request()->SendSuback();
  }
}

void Client::ContinueEnding() {
  if (!inbound.idle()) return;
  if (phase == Phase::kEnding) ending().SendEnd();
  connection.RetryClose();
}

bool Client::OnStop(net::Connection& /*connection*/) {
  ending().SendAway(Reason::kServerShuttingDown, "the broker is shutting down");
  return true;
}

bool Client::DelaysClose(net::Connection& /*connection*/) {
  return ending().DelaysClose();
}

void Client::OnClosed(net::Connection& /*connection*/, net::CloseCause cause) {
  ending().OnClosed(cause);
  sessions.Destroy(*this);
}

Ending& Client::ending() {
  auto* const part = parts.Find<Ending>();
  return part != nullptr ? *part : parts.Create<Ending>(*this);
}

const ListenerOptions& Client::listener() const noexcept {
  return sessions.listener(listener_index);
}

std::uint64_t Client::opened_ms() const noexcept {
  return sessions.now_ms() - ((sessions.now_ms() - opened_low_ms) & kOpenedMask);
}

std::uint8_t Client::max_qos() const noexcept {
  return std::min(listener().max_qos, sessions.settings().max_qos);
}

}  // namespace tern::session
