#include "broker/bridge/link.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/decoder.h"
#include "broker/session/inflight.h"

namespace tern::bridge {

namespace {

// The bridge's own packets use identifiers above those of the queue.
constexpr mqtt::PacketId kStatePacketId = session::kConnectionNumbered.first;

// A broker that has our old session repeats its unfinished QoS 2 exchanges at once [MQTT-4.4.0-1].
constexpr std::uint64_t kRepeatsMs = 10'000;
constexpr std::uint64_t kSubscribeMs = 60'000;
// By so much sending may run ahead of `remote.rate`.
constexpr std::uint64_t kRateBurstNs = 20'000'000;

}  // namespace

Link::Link(const config::Bridge& definition, RelayContext context, Setup setup, Delegate& delegate)
    : definition_(definition),
      context_(std::move(context)),
      reactor_(context_.remote.connection().reactor()),
      delegate_(delegate),
      out_(context_, setup.replays),
      in_(context_, setup.unreleased),
      subscribe_(std::move(setup.subscribe)),
      unsubscribe_(std::move(setup.unsubscribe)),
      session_may_be_new_(setup.session_may_be_new),
      single_messages_(setup.was_stuck ? context_.terms.window : 0U) {}

// ---- Setup --------------------------------------------------------------------------------------

// Nothing is subscribed while the local session may hold QoS 2 identifiers of an older remote
// session. A new remote session therefore stays silent, and any message proves an old one.
void Link::Start() {
  if (context_.terms.keep_alive_s != 0) SchedulePing();
  const bool present = context_.terms.session_present;
  if (present && session_may_be_new_ && in_.has_inherited()) {
    return reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kRepeatsMs);
  }
  ResolveInherited(present);
}

void Link::ResolveInherited(bool resumed) {
  if (step_ != Step::kAwaitingRepeats) return;
  if (!resumed) in_.ReleaseInherited();
  step_ = Step::kReleasing;
  reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kSubscribeMs);
  AdvanceSetup();
}

void Link::AdvanceSetup() {
  if (step_ == Step::kReleasing && !in_.is_releasing()) {
    step_ = Step::kSubscribing;
    SendSubscriptions();
  }
  if (step_ == Step::kSubscribing && unanswered_filters_.empty()) {
    step_ = Step::kDone;
    setup_timer_.Cancel();
    delegate_.OnRemoteSubscribed(std::move(refusal_));
  }
}

// One filter per packet, since some brokers take only a few.
void Link::SendSubscriptions() {
  const RemoteTerms& terms = context_.terms;
  const auto max_qos =
      std::min(terms.max_qos, static_cast<mqtt::QoS>(context_.local_limits.max_qos));
  mqtt::PacketId id = kStatePacketId;
  for (const std::string& filter : unsubscribe_) {
    const std::string_view text = filter;
    mqtt::Unsubscribe packet;
    packet.packet_id = ++id;
    packet.filters = mqtt::TopicFilters(std::span(&text, 1));
    context_.remote.Send(packet, terms.version);
    unanswered_filters_.emplace(id, filter);
  }
  for (const Filter& filter : subscribe_) {
    const mqtt::Subscription wanted{.filter = filter.text,
                                    .qos = std::min(filter.qos, max_qos),
                                    .no_local = !filter.text.starts_with("$share/"),
                                    .retain_as_published = true,
                                    .retain_handling = 1};
    mqtt::Subscribe packet;
    packet.packet_id = ++id;
    packet.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    context_.remote.Send(packet, terms.version);
    unanswered_filters_.emplace(id, filter.text);
  }
}

void Link::OnSubscriptionAnswer(mqtt::PacketId id, std::span<const std::uint8_t> codes) {
  const auto asked = unanswered_filters_.extract(id);
  if (asked.empty()) return;
  const auto reason = codes.empty() ? mqtt::Reason::kSuccess : static_cast<mqtt::Reason>(codes[0]);
  if (mqtt::IsError(reason)) {
    refusal_ = "the remote broker refused the filter " + QuoteText(asked.mapped()) + ": " +
               DescribeReason(reason, {}) + "; check its access rules";
  }
  AdvanceSetup();
}

void Link::PublishState() {
  if (!definition_.state.remote) return;
  const mqtt::MessageView state = MakeStateMessage(definition_, true);
  mqtt::Publish publish;
  publish.topic = state.topic;
  publish.payload = state.payload;
  publish.packet_id = kStatePacketId;
  publish.qos = context_.terms.state_qos;
  publish.retain = context_.terms.retain;
  context_.remote.Send(publish, context_.terms.version, context_.terms.max_packet_size);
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

void Link::OnDrained(Endpoint& endpoint) {
  const Endpoint& source = &endpoint == &context_.local ? context_.remote : context_.local;
  source.connection().ResumeReading(net::PauseCause::kOverload);
}

Failure Link::DispatchLocal(const mqtt::Frame& frame) {
  if (frame.type() == mqtt::PacketType::kPublish) {
    const auto publish = mqtt::DecodePublish(frame, mqtt::Version::k5, mqtt::Sender::kServer);
    if (!publish) return DescribeMalformed(publish.error());
    if (out_.OnLocalPublish(*publish)) OnSent(std::min(publish->qos, context_.terms.max_qos));
    return std::nullopt;
  }
  const auto ack = mqtt::DecodeAck(frame, mqtt::Version::k5);
  if (!ack) return DescribeMalformed(ack.error());
  if (ack->type == mqtt::PacketType::kPubrel) {
    out_.OnLocalPubrel(ack->packet_id);
    return std::nullopt;
  }
  Failure failure = in_.OnLocalAck(*ack);
  if (step_ == Step::kReleasing) AdvanceSetup();
  return failure;
}

Failure Link::DispatchRemote(const mqtt::Frame& frame) {
  const mqtt::Version version = context_.terms.version;
  switch (frame.type()) {
    case mqtt::PacketType::kPublish: {
      const auto publish = mqtt::DecodePublish(frame, version, mqtt::Sender::kServer);
      if (!publish) return DescribeMalformed(publish.error());
      ResolveInherited(true);
      return in_.OnRemotePublish(*publish);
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
      return std::nullopt;
    case mqtt::PacketType::kDisconnect: {
      const auto bye = mqtt::DecodeDisconnect(frame, version, mqtt::Sender::kServer);
      if (!bye) return DescribeMalformed(bye.error());
      return "the remote broker disconnected: " +
             DescribeReason(bye->reason, bye->properties.reason_string) +
             DescribeRedirect(bye->properties.server_reference) + DescribeLastSent();
    }
    default:
      return "the remote broker sent an unexpected " + std::string(mqtt::Name(frame.type()));
  }
}

Failure Link::OnRemoteAck(const mqtt::Frame& frame) {
  const auto ack = mqtt::DecodeAck(frame, context_.terms.version);
  if (!ack) return DescribeMalformed(ack.error());
  if (ack->type == mqtt::PacketType::kPubrel) {
    ResolveInherited(true);
    in_.OnRemotePubrel(ack->packet_id);
    return std::nullopt;
  }
  // A refused state message is no reason to end the connection.
  if (ack->packet_id >= kStatePacketId) return std::nullopt;
  Failure failure = out_.OnRemoteAck(*ack);
  if (ack->type == mqtt::PacketType::kPubcomp) return failure;
  stuck_ = failure.has_value();
  acknowledged_ = true;
  if (single_messages_ > 0) {
    --single_messages_;
    context_.local.connection().ResumeReading(net::PauseCause::kUnanswered);
  }
  return failure;
}

void Link::OnSent(mqtt::QoS qos) {
  if (definition_.remote.rate != 0) ChargeRate();
  if (qos == mqtt::QoS::k0) return;
  if (!acknowledged_ || single_messages_ > 0) stuck_ = true;
  if (single_messages_ > 0) context_.local.connection().PauseReading(net::PauseCause::kUnanswered);
}

// ---- Timers -------------------------------------------------------------------------------------

void Link::ChargeRate() {
  const std::uint64_t now_ns = reactor_.now_ns();
  rate_debt_ns_ = std::max(rate_debt_ns_, now_ns) + 1'000'000'000 / definition_.remote.rate;
  if (rate_debt_ns_ <= now_ns + kRateBurstNs) return;
  context_.local.connection().PauseReading(net::PauseCause::kRate);
  reactor_.timers().Arm(rate_timer_, (rate_debt_ns_ - kRateBurstNs / 2) / 1'000'000);
}

void Link::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (&timer == &rate_timer_) {
    context_.local.connection().ResumeReading(net::PauseCause::kRate);
  } else if (&timer == &ping_timer_) {
    CheckKeepAlive();
  } else if (reactor_.input_suspended()) {
    reactor_.ArmDeadline(setup_timer_, now_ms + kRepeatsMs);
  } else if (step_ == Step::kAwaitingRepeats) {
    ResolveInherited(false);
  } else {
    delegate_.OnLinkTimeout("the remote broker did not answer SUBSCRIBE within 60 s");
  }
}

// Any input counts as an answer: a PINGRESP may wait behind a large message.
void Link::CheckKeepAlive() {
  net::Connection& remote = context_.remote.connection();
  const bool listening = !reactor_.input_suspended() && !remote.reading_paused();
  if (listening && remote.last_read_ms() < ping_ms_) {
    return delegate_.OnLinkTimeout(
        "the remote broker did not answer PINGREQ within the keep alive");
  }
  remote.Append(mqtt::kPingreqBytes);
  ping_ms_ = listening ? reactor_.now_ms() : 0;
  SchedulePing();
}

// Somewhat early: the remote broker's count began at CONNECT, and not every broker adds a half.
void Link::SchedulePing() {
  const std::uint64_t interval_ms = std::uint64_t{context_.terms.keep_alive_s} * 900;
  reactor_.ArmDeadline(ping_timer_, reactor_.now_ms() + interval_ms);
}

}  // namespace tern::bridge
