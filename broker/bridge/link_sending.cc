// Outgoing messages: their rate, and the tests of one that may end the connection.
#include <algorithm>
#include <utility>

#include "broker/bridge/link.h"
#include "broker/mqtt/decoder.h"

namespace tern::bridge {

namespace {

// For the answer to a probe.
constexpr std::uint64_t kAnswerMs = 5000;
// Timers are too coarse for single messages, so those of this period may be sent at once.
constexpr std::uint64_t kRateBurstNs = 20'000'000;

}  // namespace

void Link::SendMessage(const mqtt::Publish& publish, bool is_test) {
  if (!out_.OnLocalPublish(publish)) return;
  if (definition_.remote.rate != 0) ChargeRate();
  const bool awaits_ack = std::min(publish.qos, context_.terms.max_qos) != mqtt::QoS::k0;
  if (IsReplayed(publish)) {
    ++(awaits_ack ? replays_with_ack_ : replays_sent_);
  } else if (awaits_ack && out_.unanswered() == 1) {
    replays_with_ack_ = 0;
  }
  ConfirmValues();
  // Any other message of QoS 0 is not repeated, so it can end only one connection.
  if (!awaits_ack && !IsReplayed(publish)) return;
  std::uint32_t& singles =
      awaits_ack ? context_.history.single_messages : context_.history.single_replays;
  const bool single = is_test || singles > 0;
  if (singles > 0) --singles;
  if (awaits_ack) {
    stuck_ = stuck_ || single || !acknowledged_;
    window_filled_ = window_filled_ || out_.unanswered() >= context_.terms.window;
  } else if (single) {
    reactor_.ArmAfter(probe_timer_, kAnswerMs);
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
  if (held_) context_.history.poison.RecordIdleFailure();
  if (!single_) return;
  context_.history.poison.RecordFailure(single_->fingerprint,
                                        single_->is_test ? evidence : Evidence::kNone,
                                        single_->sent_ms, reactor_.now_ms(), error);
}

void Link::OnSuspect(const mqtt::Frame& frame, const mqtt::Publish& publish) {
  PoisonDetector& poison = context_.history.poison;
  if (poison.is_certain()) {
    out_.DropMessage(publish, Drop::kRefused, "each attempt to send it failed: " + poison.error());
    return poison.RecordDrop(publish);
  }
  held_ = {frame.first, {frame.body.begin(), frame.body.end()}};
  context_.local.connection().PauseReading(net::PauseCause::kUnanswered);
  if (poison.GetIdleMs() == 0) return SendProbe();
  reactor_.ArmAfter(probe_timer_, poison.GetIdleMs());
}

// The state message is the better probe: a broker that fails at every PUBLISH answers PINGREQ.
void Link::SendProbe() {
  held_->probed = true;
  held_->awaits_puback = definition_.state.remote && context_.terms.max_qos != mqtt::QoS::k0;
  reactor_.ArmAfter(probe_timer_, kAnswerMs);
  if (held_->awaits_puback) {
    SendState(kProbePacketId, mqtt::QoS::k1);
  } else {
    SendPing();
  }
}

void Link::MaybeTestSuspect() {
  if (!held_ || !held_->probed || held_->awaits_puback) return;
  if (!awaits_pingresp() && unanswered_filters_.empty()) SendHeldMessage(true);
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
  if (held_) return held_->probed ? SendHeldMessage(false) : SendProbe();
  context_.history.single_replays = 0;
  if (single_) FinishSingleMessage();
}

// The burst is charged too, so that no second has more than `remote.rate` messages.
void Link::ChargeRate() {
  const std::uint64_t now_ns = reactor_.now_ns();
  const std::uint64_t cost_ns = (1'000'000'000 + kRateBurstNs) / definition_.remote.rate + 1;
  rate_debt_ns_ = std::max(rate_debt_ns_, now_ns) + cost_ns;
  if (rate_debt_ns_ <= now_ns + kRateBurstNs) return;
  context_.local.connection().PauseReading(net::PauseCause::kRate);
  reactor_.timers().Arm(rate_timer_, (rate_debt_ns_ - kRateBurstNs / 2) / 1'000'000);
}

}  // namespace tern::bridge
