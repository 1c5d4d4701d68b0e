#include "broker/bridge/link.h"

#include <algorithm>
#include <utility>

#include "broker/config/bridge_rules.h"
#include "broker/mqtt/decoder.h"

namespace tern::bridge {

namespace {

// So few unanswered messages are cheap to repeat one at a time.
constexpr std::size_t kFewMessages = 8;
// Outgoing messages flow for so long before a reconnect fetches a blocked incoming one again.
constexpr std::uint64_t kBlockedMs = 5000;
// Bounds the time that it takes to notice a dead line behind a large message.
constexpr std::uint32_t kExtraIntervalsMax = 126;

// Mosquitto refuses a message with 0x95, which the standard allows only in DISCONNECT.
mqtt::Result<mqtt::Ack> DecodeRemoteAck(const mqtt::Frame& frame, mqtt::Version version) {
  auto ack = mqtt::DecodeAck(frame, version);
  if (ack || version != mqtt::Version::k5 || frame.body.size() < 3) return ack;
  const auto reason = static_cast<mqtt::Reason>(frame.body[2]);
  if (!mqtt::IsError(reason)) return ack;
  mqtt::Frame without_reason = frame;
  without_reason.body = frame.body.first(2);
  ack = mqtt::DecodeAck(without_reason, version);
  ack.value().reason = reason;
  return ack;
}

}  // namespace

Link::Link(const config::Bridge& definition, RelayContext context, Setup setup, Delegate& delegate)
    : definition_(definition),
      context_(std::move(context)),
      reactor_(context_.remote.connection().reactor()),
      delegate_(delegate),
      two_way_(context_.terms.retain && config::FindEchoingRules(definition).has_value()),
      out_(context_, definition.state.topic),
      in_(context_, setup.unreleased, two_way_),
      subscribe_(std::move(setup.subscribe)),
      unsubscribe_(std::move(setup.unsubscribe)),
      session_may_be_new_(setup.session_may_be_new) {
  if (!two_way_) context_.history.remote_values.Clear();
  context_.history.remote_values.BeginConnection();
  out_.set_skips_replays(two_way_);
}

Link::~Link() {
  RelayHistory& history = context_.history;
  const auto unanswered = static_cast<std::uint32_t>(out_.unanswered());
  history.single_messages = unanswered <= kFewMessages ? unanswered : 0;
  if (stuck_) history.single_messages = context_.terms.window;
  // A two-way bridge starts its replay again from the first value.
  if (two_way_ && unanswered != 0) history.single_messages += replays_with_ack_;
  history.single_replays = awaits_replays() ? replays_sent_ : 0;
  if (unanswered == 0 && !awaits_replays()) history.extra_intervals = 0;
}

void Link::PublishState() {
  connected_ = true;
  if (definition_.state.remote) SendState(kStatePacketId, context_.terms.state_qos);
}

void Link::SendState(mqtt::PacketId id, mqtt::QoS qos) {
  const mqtt::MessageView state = MakeStateMessage(definition_, connected_);
  mqtt::Publish publish;
  publish.topic = state.topic;
  publish.payload = state.payload;
  publish.packet_id = id;
  publish.qos = qos;
  publish.retain = context_.terms.retain;
  context_.remote.Send(publish, context_.terms.version, context_.terms.max_packet_size);
  if (definition_.remote.rate != 0) ChargeRate();
}

// ---- Packets ------------------------------------------------------------------------------------

Failure Link::OnLocalPacket(const mqtt::Frame& frame) {
  Failure failure = DispatchLocal(frame);
  if (context_.remote.connection().congested()) {
    context_.local.connection().PauseReading(net::PauseCause::kOverload);
  }
  return failure;
}

Failure Link::OnRemotePacket(const mqtt::Frame& frame) {
  Failure failure = DispatchRemote(frame);
  if (context_.local.connection().congested()) {
    context_.remote.connection().PauseReading(net::PauseCause::kOverload);
  }
  return failure;
}

Failure Link::OnOversizedPublish(const mqtt::Publish& header) {
  ResolveInherited(true);
  return in_.DropMessage(header, Drop::kTooLarge, "the packet exceeds mqtt.max_packet_size");
}

std::string Link::OnRemoteLost(const std::string& why) {
  BlameSingleMessage(Evidence::kRejected, why);
  return why + out_.DescribeLastSent();
}

void Link::OnDrained(Endpoint& endpoint) {
  const Endpoint& source = &endpoint == &context_.local ? context_.remote : context_.local;
  source.connection().ResumeReading(net::PauseCause::kOverload);
}

Failure Link::DispatchLocal(const mqtt::Frame& frame) {
  if (frame.type() == mqtt::PacketType::kPublish) {
    const auto publish = mqtt::DecodePublish(frame, mqtt::Version::k5, mqtt::Sender::kServer);
    if (!publish) {
      const auto header = ReadPublishHeader(frame.first, frame.body);
      if (!header) return DescribeMalformed(publish.error());
      out_.DropMessage(*header, Drop::kInvalid, publish.error().rule);
    } else if (context_.history.poison.IsSuspect(*publish)) {
      OnSuspect(frame, *publish);
    } else {
      SendMessage(*publish, false);
    }
    return std::nullopt;
  }
  const auto ack = mqtt::DecodeAck(frame, mqtt::Version::k5);
  if (!ack) return DescribeMalformed(ack.error());
  if (ack->type == mqtt::PacketType::kPubrel) {
    out_.OnLocalPubrel(ack->packet_id);
    return std::nullopt;
  }
  Failure failure = in_.OnLocalAck(*ack);
  if (in_.blockage() && !blockage_timer_.armed()) reactor_.ArmAfter(blockage_timer_, kBlockedMs);
  if (step_ == Step::kReleasing) AdvanceSetup();
  return failure;
}

Failure Link::DispatchRemote(const mqtt::Frame& frame) {
  const mqtt::Version version = context_.terms.version;
  switch (frame.type()) {
    case mqtt::PacketType::kPublish: {
      const auto publish = mqtt::DecodePublish(frame, version, mqtt::Sender::kServer);
      if (publish) {
        ResolveInherited(true);
        return in_.OnRemotePublish(*publish);
      }
      const auto header = ReadPublishHeader(frame.first, frame.body);
      if (!header) return DescribeMalformed(publish.error());
      ResolveInherited(true);
      return in_.DropMessage(*header, Drop::kInvalid, publish.error().rule);
    }
    case mqtt::PacketType::kPuback:
    case mqtt::PacketType::kPubrec:
    case mqtt::PacketType::kPubrel:
    case mqtt::PacketType::kPubcomp:
      return OnRemoteAck(frame);
    case mqtt::PacketType::kSuback: {
      const auto suback = mqtt::DecodeSuback(frame, version);
      if (!suback) return DescribeMalformed(suback.error());
      OnSubscriptionAnswer(suback->packet_id, suback->codes);
      return std::nullopt;
    }
    case mqtt::PacketType::kUnsuback: {
      const auto unsuback = mqtt::DecodeUnsuback(frame, version);
      if (!unsuback) return DescribeMalformed(unsuback.error());
      OnSubscriptionAnswer(unsuback->packet_id, {});
      return std::nullopt;
    }
    case mqtt::PacketType::kPingresp:
      OnPingresp();
      return std::nullopt;
    case mqtt::PacketType::kDisconnect: {
      const auto bye = mqtt::DecodeDisconnect(frame, version, mqtt::Sender::kServer);
      if (!bye) return DescribeMalformed(bye.error());
      const std::string why = "the remote broker disconnected: " +
                              DescribeReason(bye->reason, bye->properties.reason_string) +
                              DescribeRedirect(bye->properties.server_reference);
      BlameSingleMessage(WeighReason(bye->reason), why);
      return why + out_.DescribeLastSent();
    }
    default:
      return "the remote broker sent an unexpected " + std::string(mqtt::Name(frame.type()));
  }
}

Failure Link::OnRemoteAck(const mqtt::Frame& frame) {
  const auto ack = DecodeRemoteAck(frame, context_.terms.version);
  if (!ack) return DescribeMalformed(ack.error());
  if (ack->type == mqtt::PacketType::kPubrel) {
    ResolveInherited(true);
    in_.OnRemotePubrel(ack->packet_id);
    return std::nullopt;
  }
  if (ack->packet_id >= kStatePacketId) {
    OnStateAck(*ack);
    return std::nullopt;
  }
  Failure failure = out_.OnRemoteAck(*ack);
  if (ack->type == mqtt::PacketType::kPubcomp) return failure;
  stuck_ = failure.has_value();
  acknowledged_ = true;
  if (!single_ || single_->id != ack->packet_id) return failure;
  if (failure && ack->reason == mqtt::Reason::kUnspecifiedError) {
    BlameSingleMessage(Evidence::kUnspecifiedError,
                       "the remote broker answered: unspecified error");
  } else {
    FinishSingleMessage();
  }
  return failure;
}

// A refused state message is no reason to end the connection.
void Link::OnStateAck(const mqtt::Ack& ack) {
  if (ack.packet_id == kStatePacketId && mqtt::IsError(ack.reason)) {
    log::Warn(
        "the remote broker refused the state of a bridge; allow the topic there, or set "
        "state.remote to false",
        {{"bridge", definition_.name},
         {"topic", definition_.state.topic},
         {"error", DescribeReason(ack.reason, ack.properties.reason_string)}});
  }
  if (ack.packet_id != kProbePacketId || !held_) return;
  if (mqtt::IsError(ack.reason) && ack.reason != mqtt::Reason::kNotAuthorized) {
    return SendHeldMessage(false);
  }
  held_->awaits_puback = false;
  MaybeTestSuspect();
}

void Link::SendPing() {
  context_.remote.connection().Append(mqtt::kPingreqBytes);
  ++unanswered_pings_;
  replays_pinged_ = replays_sent_;
  context_.history.remote_values.RecordPing();
}

void Link::ConfirmValues() {
  const bool due =
      awaits_replays() || (two_way_ && context_.history.remote_values.has_unconfirmed());
  if (due && !awaits_pingresp()) SendPing();
}

void Link::OnPingresp() {
  if (!awaits_pingresp() || --unanswered_pings_ != 0) return;
  replays_confirmed_ = replays_pinged_;
  context_.history.remote_values.RecordPingresp();
  ConfirmValues();
  if (awaits_pingresp()) return;
  if (single_ && single_->id == 0) FinishSingleMessage();
  MaybeTestSuspect();
}

// ---- Timers -------------------------------------------------------------------------------------

void Link::OnTimer(net::Timer& timer, std::uint64_t /*now_ms*/) {
  if (&timer == &rate_timer_) {
    context_.local.connection().ResumeReading(net::PauseCause::kRate);
  } else if (&timer == &ping_timer_) {
    CheckKeepAlive();
  } else if (&timer == &probe_timer_) {
    OnProbeTimeout();
  } else if (&timer == &blockage_timer_) {
    delegate_.OnLinkTimeout(*in_.blockage());
  } else {
    OnSetupTimer();
  }
}

// Any input counts as an answer: a PINGRESP may wait behind a large message.
void Link::CheckKeepAlive() {
  net::Connection& remote = context_.remote.connection();
  const bool listening = !reactor_.input_suspended() && !remote.reading_paused();
  if (listening && remote.last_read_ms() < ping_ms_) {
    std::uint32_t& extra = context_.history.extra_intervals;
    const bool sending = single_ || awaits_replays();
    if (sending && silent_intervals_++ < extra) return SchedulePing();
    if (sending) extra = std::min(2 * extra + 2, kExtraIntervalsMax);
    return delegate_.OnLinkTimeout(
        "the remote broker did not answer PINGREQ within the keep alive" + out_.DescribeLastSent());
  }
  silent_intervals_ = 0;
  SendPing();
  ping_ms_ = listening ? reactor_.now_ms() : 0;
  SchedulePing();
}

// Somewhat early: the remote broker's count began at CONNECT, and not every broker adds a half.
void Link::SchedulePing() {
  const std::uint64_t interval_ms = std::uint64_t{context_.terms.keep_alive_s} * 900;
  reactor_.ArmDeadline(ping_timer_, reactor_.now_ms() + interval_ms);
}

}  // namespace tern::bridge
