// The steps from CONNACK to the replay: old QoS 2 identifiers, subscriptions, two-way retained
// values.
#include <algorithm>
#include <utility>

#include "broker/bridge/link.h"
#include "broker/streams/subscription.h"
#include "broker/tenancy/names.h"

namespace tern::bridge {

namespace {

// A broker that has our old session repeats its unfinished QoS 2 exchanges at once [MQTT-4.4.0-1].
constexpr std::uint64_t kRepeatsMs = 10'000;
constexpr std::uint64_t kSubscribeMs = 60'000;
constexpr std::uint64_t kResubscribeMs = 5000;
// Neither broker says when a queue or its retained values end, so a quiet tick counts as the end.
constexpr std::uint64_t kTickMs = 250;
constexpr std::uint32_t kTicksMax = 40;

}  // namespace

// Nothing is subscribed while the local session may hold QoS 2 identifiers of an older remote
// session. A new remote session therefore stays silent, and any message proves an old one.
void Link::Start() {
  if (context_.terms.keep_alive_s != 0) SchedulePing();
  unscanned_ = context_.topics.ListIncomingFilters();
  ScanRetained({});
  const bool present = context_.terms.session_present;
  if (present && session_may_be_new_ && in_.has_inherited()) {
    return reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kRepeatsMs);
  }
  ResolveInherited(present);
}

void Link::ScanRetained(std::string_view cursor) {
  if (unscanned_.empty()) return AdvanceSetup();
  delegate_.ScanRetained(tenancy::QualifyTopic(context_.tenant, unscanned_.back()), cursor);
}

void Link::OnRetainedPage(std::span<const session::MessageRef> messages,
                          const std::optional<std::string>& next) {
  if (unscanned_.empty()) return;
  for (const session::MessageRef& message : messages) {
    const std::string_view topic = message->view().topic;
    in_.fetch_filter().AddStored(context_.tenant.empty() ? topic : tenancy::SplitTopic(topic).local,
                                 message->view().payload);
  }
  if (!in_.CheckFetchRoom()) {
    unscanned_.clear();
  } else if (!next) {
    unscanned_.pop_back();
  }
  ScanRetained(next.value_or(""));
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
  if (step_ == Step::kReleasing && !in_.is_releasing() && unscanned_.empty()) {
    if (merges) return begin_ticks(Step::kDraining);
    SendSubscriptions();
  }
  if (step_ != Step::kSubscribing || !unanswered_filters_.empty()) return;
  if (merges) return begin_ticks(Step::kMerging);
  FinishSetup();
}

void Link::OnSetupTimer() {
  if (step_ == Step::kDone) {
    for (const auto& [id, filter] : std::exchange(retried_filters_, {}))
      SendSubscription(id, filter);
  } else if (step_ == Step::kDraining || step_ == Step::kMerging) {
    if (reactor_.input_suspended()) return reactor_.ArmAfter(setup_timer_, kTickMs);
    OnSetupTick();
  } else if (reactor_.input_suspended()) {
    reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kRepeatsMs);
  } else if (step_ == Step::kAwaitingRepeats) {
    ResolveInherited(false);
  } else if (single_ && context_.terms.keep_alive_s != 0) {
    // SUBSCRIBE may wait behind a large message, which the keep alive watches.
    reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kSubscribeMs);
  } else {
    delegate_.OnLinkTimeout("the remote broker did not answer SUBSCRIBE within 60 s");
  }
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
  if (!retried_filters_.empty()) reactor_.ArmAfter(setup_timer_, kResubscribeMs);
  in_.set_merging(false);
  context_.history.remote_values.EndMerge();
  ConfirmValues();
  out_.set_skips_replays(false);
  delegate_.OnRemoteSubscribed(std::move(refusal_));
}

// One filter per packet, since some brokers take only a few.
void Link::SendSubscriptions() {
  step_ = Step::kSubscribing;
  reactor_.ArmDeadline(setup_timer_, reactor_.now_ms() + kSubscribeMs);
  in_.set_merging(true);
  in_.fetch_filter().Begin(reactor_.now_ms());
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
    SendSubscription(++id, {filter.text, std::min(filter.qos, max_qos)});
  }
}

void Link::SendSubscription(mqtt::PacketId id, Filter filter) {
  const mqtt::Subscription wanted{.filter = filter.text,
                                  .qos = filter.qos,
                                  .no_local = !filter.text.starts_with("$share/"),
                                  .retain_as_published = true,
                                  .retain_handling = 0};
  mqtt::Subscribe packet;
  packet.packet_id = id;
  packet.subscription_id = context_.terms.subscription_id;
  packet.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  context_.remote.Send(packet, context_.terms.version);
  unanswered_filters_.emplace(id, std::move(filter));
}

void Link::OnSubscriptionAnswer(mqtt::PacketId id, std::span<const std::uint8_t> codes) {
  const auto asked = unanswered_filters_.extract(id);
  if (asked.empty()) return;
  const auto reason = codes.empty() ? mqtt::Reason::kSuccess : static_cast<mqtt::Reason>(codes[0]);
  const Filter& filter = asked.mapped();
  if (mqtt::IsError(reason) && streams::IsReservedTopic(filter.text)) {
    retried_filters_.emplace(id, filter);
    if (step_ == Step::kDone) reactor_.ArmAfter(setup_timer_, kResubscribeMs);
  } else if (mqtt::IsError(reason) || static_cast<mqtt::QoS>(reason) < filter.qos) {
    has_lasting_refusal_ = true;
  }
  if (step_ == Step::kDone && retried_filters_.empty() && unanswered_filters_.empty() &&
      !has_lasting_refusal_) {
    delegate_.OnRefusalEnded();
  }
  if (mqtt::IsError(reason)) {
    refusal_ = "the remote broker refused the filter " + QuoteText(filter.text) + ": " +
               DescribeReason(reason, {});
    if (reason == mqtt::Reason::kQuotaExceeded) {
      refusal_ += "; raise its limit on subscriptions, or use fewer rules";
    } else if (filter.qos == mqtt::QoS::k0 && filter.text.starts_with("$queue/")) {
      refusal_ += "; a rule for a work queue needs qos: 1";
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

}  // namespace tern::bridge
