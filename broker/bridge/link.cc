#include "broker/bridge/link.h"

#include <algorithm>
#include <utility>

#include "broker/config/bridge_rules.h"
#include "broker/mqtt/decoder.h"
#include "broker/session/inflight.h"

namespace tern::bridge {

namespace {

// The bridge's own packets use identifiers above those of the queue.
constexpr mqtt::PacketId kStatePacketId = session::kConnectionNumbered.first;
constexpr mqtt::PacketId kProbePacketId = UINT16_MAX;

// A broker that has our old session repeats its unfinished QoS 2 exchanges at once [MQTT-4.4.0-1].
constexpr std::uint64_t kRepeatsMs = 10'000;
constexpr std::uint64_t kSubscribeMs = 60'000;
// Neither broker says when a queue or its retained values end, so a quiet tick counts as the end.
constexpr std::uint64_t kTickMs = 250;
constexpr std::uint32_t kTicksMax = 40;
// For the answer to a probe, and for a close to count as the answer to a message.
constexpr std::uint64_t kAnswerMs = 5000;
// So few unanswered messages are cheap to repeat one at a time.
constexpr std::size_t kFewMessages = 8;
// Outgoing messages flow for so long before a reconnect fetches a blocked incoming one again.
constexpr std::uint64_t kBlockedMs = 5000;
// Timers are too coarse for single messages, so those of this period may be sent at once.
constexpr std::uint64_t kRateBurstNs = 20'000'000;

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

PoisonDetector::Evidence WeighDisconnect(mqtt::Reason reason) {
  switch (reason) {
    case mqtt::Reason::kTopicNameInvalid:
    case mqtt::Reason::kPacketTooLarge:
    case mqtt::Reason::kPayloadFormatInvalid:
    case mqtt::Reason::kRetainNotSupported:
    case mqtt::Reason::kQosNotSupported:
      return PoisonDetector::Evidence::kCertain;
    case mqtt::Reason::kMalformedPacket:
    case mqtt::Reason::kProtocolError:
    case mqtt::Reason::kImplementationSpecificError:
    case mqtt::Reason::kNotAuthorized:
    case mqtt::Reason::kTopicFilterInvalid:
      return PoisonDetector::Evidence::kClosed;
    case mqtt::Reason::kUnspecifiedError:
      return PoisonDetector::Evidence::kUnspecifiedError;
    default:
      return PoisonDetector::Evidence::kNone;
  }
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
  context_.history.remote_values.BeginConnection();
  if (!two_way_) context_.history.remote_values.Clear();
  out_.set_skips_replays(two_way_);
}

Link::~Link() {
  const std::size_t few = out_.unanswered() <= kFewMessages ? out_.unanswered() : 0;
  context_.history.single_messages =
      stuck_ ? context_.terms.window : static_cast<std::uint32_t>(few);
  context_.history.single_replays = replays_confirmed_ == replays_sent_ ? 0 : replays_sent_;
}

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
  const bool merges = two_way_ && !subscribe_.empty();
  const auto begin_ticks = [this](Step step) {
    step_ = step;
    ticks_ = 0;
    reactor_.ArmAfter(setup_timer_, kTickMs);
  };
  if (step_ == Step::kReleasing && !in_.is_releasing()) {
    if (merges) return begin_ticks(Step::kDraining);
    SendSubscriptions();
  }
  if (step_ != Step::kSubscribing || !unanswered_filters_.empty()) return;
  if (merges) return begin_ticks(Step::kMerging);
  FinishSetup();
}

void Link::OnSetupTick() {
  const bool patient = ++ticks_ < kTicksMax;
  if (step_ == Step::kDraining) {
    const bool backlog = std::exchange(window_filled_, false) ||
                         out_.unanswered() >= context_.terms.window ||
                         context_.local.connection().reading_paused();
    if (!backlog || !patient) return SendSubscriptions();
  } else if (!patient) {
    return FinishSetup();
  } else if (!awaits_pingresp()) {
    // The round trip lets the remote broker send the values that waited for our acknowledgements.
    if (!in_.TakeMergeProgress()) return FinishSetup();
    SendPing();
  }
  reactor_.ArmAfter(setup_timer_, kTickMs);
}

void Link::FinishSetup() {
  step_ = Step::kDone;
  setup_timer_.Cancel();
  in_.set_merging(false);
  out_.set_skips_replays(false);
  delegate_.OnRemoteSubscribed(std::move(refusal_));
}

// One filter per packet, since some brokers take only a few.
void Link::SendSubscriptions() {
  step_ = Step::kSubscribing;
  reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kSubscribeMs);
  in_.set_merging(true);
  const RemoteTerms& terms = context_.terms;
  const auto max_qos =
      std::min(terms.max_qos, static_cast<mqtt::QoS>(context_.sessions.settings().max_qos));
  mqtt::PacketId id = kStatePacketId;
  for (const std::string& filter : unsubscribe_) {
    const std::string_view text = filter;
    mqtt::Unsubscribe packet;
    packet.packet_id = ++id;
    packet.filters = mqtt::TopicFilters(std::span(&text, 1));
    context_.remote.Send(packet, terms.version);
    unanswered_filters_.emplace(id, Filter{filter});
  }
  for (const Filter& filter : subscribe_) {
    const mqtt::Subscription wanted{.filter = filter.text,
                                    .qos = std::min(filter.qos, max_qos),
                                    .no_local = !filter.text.starts_with("$share/"),
                                    .retain_as_published = true,
                                    .retain_handling = 0};
    mqtt::Subscribe packet;
    packet.packet_id = ++id;
    packet.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    context_.remote.Send(packet, terms.version);
    unanswered_filters_.emplace(id, Filter{filter.text, wanted.qos});
  }
}

void Link::OnSubscriptionAnswer(mqtt::PacketId id, std::span<const std::uint8_t> codes) {
  const auto asked = unanswered_filters_.extract(id);
  if (asked.empty()) return;
  const auto reason = codes.empty() ? mqtt::Reason::kSuccess : static_cast<mqtt::Reason>(codes[0]);
  const Filter& filter = asked.mapped();
  if (mqtt::IsError(reason)) {
    refusal_ = "the remote broker refused the filter " + QuoteText(filter.text) + ": " +
               DescribeReason(reason, {});
    if (reason == mqtt::Reason::kQuotaExceeded) {
      refusal_ += "; raise its limit on subscriptions, or use fewer rules";
    } else if (reason == mqtt::Reason::kNotAuthorized ||
               reason == mqtt::Reason::kUnspecifiedError) {
      refusal_ += "; check its access rules";
    }
  } else if (static_cast<mqtt::QoS>(reason) < filter.qos && refusal_.empty()) {
    refusal_ = "the remote broker granted only QoS " + std::to_string(static_cast<int>(reason)) +
               " for the filter " + QuoteText(filter.text) +
               "; raise its limit, or lower the rule's qos";
  }
  AdvanceSetup();
  MaybeTestSuspect();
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
  BlameSingleMessage(Evidence::kClosed, why);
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
      BlameSingleMessage(WeighDisconnect(bye->reason), why);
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
}

void Link::OnPingresp() {
  if (!awaits_pingresp() || --unanswered_pings_ != 0) return;
  replays_confirmed_ = replays_pinged_;
  if (replays_confirmed_ != replays_sent_) return SendPing();
  if (single_ && single_->id == 0) FinishSingleMessage();
  MaybeTestSuspect();
}

// ---- Sending ------------------------------------------------------------------------------------

void Link::SendMessage(const mqtt::Publish& publish, bool is_test) {
  if (!out_.OnLocalPublish(publish)) return;
  if (definition_.remote.rate != 0) ChargeRate();
  const bool awaits_ack = std::min(publish.qos, context_.terms.max_qos) != mqtt::QoS::k0;
  // Any other message of QoS 0 is not repeated, so it can end only one connection.
  if (!awaits_ack && !IsReplayed(publish)) return;
  std::uint32_t& singles =
      awaits_ack ? context_.history.single_messages : context_.history.single_replays;
  const bool single = is_test || singles > 0;
  if (singles > 0) --singles;
  if (awaits_ack) {
    stuck_ = stuck_ || single || !acknowledged_;
    window_filled_ = window_filled_ || out_.unanswered() >= context_.terms.window;
  } else {
    ++replays_sent_;
    if (!awaits_pingresp()) SendPing();
    if (single) reactor_.ArmAfter(probe_timer_, kAnswerMs);
  }
  if (!single) return;
  single_ = {PoisonDetector::MakeFingerprint(publish),
             awaits_ack ? publish.packet_id : mqtt::PacketId{0}, reactor_.now_ms(), is_test};
  context_.local.connection().PauseReading(net::PauseCause::kUnanswered);
}

void Link::FinishSingleMessage() {
  context_.history.poison.RecordAnswer(single_->fingerprint);
  single_.reset();
  probe_timer_.Cancel();
  context_.local.connection().ResumeReading(net::PauseCause::kUnanswered);
}

void Link::BlameSingleMessage(Evidence evidence, const std::string& error) {
  if (!single_) return;
  const bool prompt =
      evidence != Evidence::kClosed || reactor_.now_ms() - single_->sent_ms <= kAnswerMs;
  context_.history.poison.RecordFailure(
      single_->fingerprint, single_->is_test && prompt ? evidence : Evidence::kNone, error);
}

// The state message is the better probe: a broker that fails at every PUBLISH answers PINGREQ.
void Link::OnSuspect(const mqtt::Frame& frame, const mqtt::Publish& publish) {
  PoisonDetector& poison = context_.history.poison;
  if (poison.is_certain()) {
    out_.DropMessage(publish, Drop::kRefused, "each attempt to send it failed: " + poison.error());
    return poison.RecordDrop(publish);
  }
  const bool publishes = definition_.state.remote && context_.terms.max_qos != mqtt::QoS::k0;
  held_ = {frame.first, {frame.body.begin(), frame.body.end()}, publishes};
  context_.local.connection().PauseReading(net::PauseCause::kUnanswered);
  reactor_.ArmAfter(probe_timer_, kAnswerMs);
  if (publishes) {
    SendState(kProbePacketId, mqtt::QoS::k1);
  } else {
    SendPing();
  }
}

void Link::MaybeTestSuspect() {
  if (held_ && !held_->awaits_puback && !awaits_pingresp() && unanswered_filters_.empty()) {
    SendHeldMessage(true);
  }
}

void Link::SendHeldMessage(bool is_test) {
  const HeldMessage held = *std::exchange(held_, std::nullopt);
  probe_timer_.Cancel();
  mqtt::Frame frame;
  frame.first = held.first;
  frame.body = held.body;
  SendMessage(*mqtt::DecodePublish(frame, mqtt::Version::k5, mqtt::Sender::kServer), is_test);
  if (!single_) context_.local.connection().ResumeReading(net::PauseCause::kUnanswered);
}

void Link::OnProbeTimeout() {
  if (held_) return SendHeldMessage(false);
  context_.history.single_replays = 0;
  if (single_) FinishSingleMessage();
}

// ---- Timers -------------------------------------------------------------------------------------

// The burst is charged too, so that no second has more than `remote.rate` messages.
void Link::ChargeRate() {
  const std::uint64_t now_ns = reactor_.now_ns();
  const std::uint64_t cost_ns = (1'000'000'000 + kRateBurstNs) / definition_.remote.rate + 1;
  rate_debt_ns_ = std::max(rate_debt_ns_, now_ns) + cost_ns;
  if (rate_debt_ns_ <= now_ns + kRateBurstNs) return;
  context_.local.connection().PauseReading(net::PauseCause::kRate);
  reactor_.timers().Arm(rate_timer_, (rate_debt_ns_ - kRateBurstNs / 2) / 1'000'000);
}

void Link::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (&timer == &rate_timer_) {
    context_.local.connection().ResumeReading(net::PauseCause::kRate);
  } else if (&timer == &ping_timer_) {
    CheckKeepAlive();
  } else if (&timer == &probe_timer_) {
    OnProbeTimeout();
  } else if (&timer == &blockage_timer_) {
    delegate_.OnLinkTimeout(*in_.blockage());
  } else if (step_ == Step::kDraining || step_ == Step::kMerging) {
    if (reactor_.input_suspended()) return reactor_.ArmAfter(setup_timer_, kTickMs);
    OnSetupTick();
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
