// SUBSCRIBE and UNSUBSCRIBE: check each filter, store the subscriptions, answer, replay retained.

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "broker/auth/shared_groups.h"
#include "broker/auth/tenant_access.h"
#include "broker/hook/link.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

using mqtt::Reason;

std::string_view SkipShareName(std::string_view text) {
  const auto shared = mqtt::ParseShared(text);
  return shared ? shared->filter : text;
}

Subscription MakeSubscription(const mqtt::Subscription& wanted, std::string text,
                              std::uint32_t identifier, std::uint8_t max_qos, bool bridge) {
  Subscription subscription;
  subscription.text = std::move(text);
  if (const auto shared = mqtt::ParseShared(subscription.text)) {
    subscription.share_name = shared->share_name;
    subscription.filter = shared->filter;
  } else {
    subscription.filter = subscription.text;
  }
  subscription.options.qos = std::min(wanted.qos, static_cast<mqtt::QoS>(max_qos));
  // A bridge cannot ask for these before 5.0. No Local is not defined for shared subscriptions.
  subscription.options.no_local = wanted.no_local || (bridge && !subscription.shared());
  subscription.options.retain_as_published = wanted.retain_as_published || bridge;
  subscription.options.retain_handling = static_cast<RetainHandling>(wanted.retain_handling);
  subscription.options.identifier = identifier;
  return subscription;
}

}  // namespace

void Client::OnSubscribe(const mqtt::Frame& frame) {
  const auto subscribe = mqtt::DecodeSubscribe(frame, terms_.version);
  if (!subscribe) return BreakOff(subscribe.error());
  if (subscribe->user_properties.size() > sessions_.settings().max_user_properties) {
    return BreakOff({Reason::kQuotaExceeded, "SUBSCRIBE has too many user properties"});
  }
  if (sessions_.hooks() != nullptr && !sessions_.hooks()->subscribe_hooks().empty()) {
    return CheckSubscribeWithHooks(*subscribe);
  }
  Subscribe(*subscribe, {});
}

void Client::Subscribe(const mqtt::Subscribe& subscribe, std::span<const Reason> refusals) {
  pending_ack_ = std::make_unique<PendingAck>();
  pending_ack_->packet_id = subscribe.packet_id;
  if (sessions_.hooks() != nullptr) PrepareFilterEvent(subscribe);
  std::vector<Subscription> accepted;
  for (const mqtt::Subscription& wanted : subscribe.subscriptions) {
    Reason refused = refusals.empty() ? Reason::kSuccess : refusals[pending_ack_->codes.size()];
    if (refused == Reason::kSuccess) refused = CheckSubscription(wanted);
    Subscription subscription =
        MakeSubscription(wanted, QualifySubscription(wanted.filter), subscribe.subscription_id,
                         max_qos(), terms_.bridge);
    if (refused == Reason::kSuccess && !ReserveFilter(subscription.text)) {
      refused = Reason::kQuotaExceeded;
    }
    if (refused == Reason::kSuccess && streams::MayNameStream(subscription.text)) {
      refused = PrepareStreamSubscription(subscribe, subscription);
    }
    if (refused == Reason::kSuccess) {
      accepted.push_back(std::move(subscription));
      pending_ack_->asked.push_back(pending_ack_->codes.size());
    }
    pending_ack_->codes.push_back(mqtt::SubackCode(terms_.version, refused));
  }
  if (meter() != nullptr) return ReserveThenSubscribe(std::move(accepted));
  AddSubscriptions(std::move(accepted));
}

void Client::AddSubscriptions(std::vector<Subscription> accepted) {
  if (durable_ && !accepted.empty()) {
    WaitForAnswer();
    sessions_.store().Subscribe(handle(), std::move(accepted));
    return;
  }
  std::vector<Reason> codes;
  codes.reserve(accepted.size());
  for (const Subscription& subscription : accepted) {
    codes.push_back(SubscribeEphemeral(subscription));
  }
  SettleSubscriptions(codes);
  const bool awaits_routes = sessions_.routes() != nullptr && !accepted.empty();
  if (awaits_routes || !pending_ack_->floor_slots.empty()) {
    // SUBACK promises that whatever is published from then on comes, wherever it is published (G3).
    pending_ack_->granted = std::move(codes);
    WaitForAnswer();
    if (!awaits_routes) return OnRoutesKnown();
    sessions_.routes()->Await(handle());
    return;
  }
  FinishSubscribe(codes);
  ContinueReplay();
}

void Client::OnRoutesKnown() {
  if (state_ != State::kConnected || pending_ack_ == nullptr) return;
  if (pending_ack_->floor_slots.empty()) return FinishEphemeralSubscribe();
  // After the routes, so that the floor covers every write that was matched without them (G7).
  sessions_.store().ReadRetainedFloor({handle(), 1}, pending_ack_->floor_filters);
}

void Client::OnRetainedFloor(const RetainedFloor& floor) {
  if (state_ != State::kConnected || pending_ack_ == nullptr) return;
  const auto shared = floor.empty() ? nullptr : std::make_shared<const RetainedFloor>(floor);
  FloorTable& floors = sessions_.fanout().floors();
  for (const routing::Slot slot : pending_ack_->floor_slots) {
    if (floors.EndPending({this, slot})) floors.Set({this, slot}, shared);
  }
  FinishEphemeralSubscribe();
}

void Client::FinishEphemeralSubscribe() {
  const std::vector<Reason> codes = std::move(pending_ack_->granted);
  FinishSubscribe(codes);
  if (pending_ack_ == nullptr) AnswerCame();
  ContinueReplay();
}

Reason Client::CheckSubscription(const mqtt::Subscription& wanted) {
  auth::Gate& gate = sessions_.gate();
  std::string_view text = wanted.filter;
  if (auth::CountLocalLevels(gate.accounts(), SkipShareName(text)) >
      sessions_.settings().max_topic_levels) {
    return Reason::kTopicFilterInvalid;
  }
  std::string qualified;
  if (mount() != nullptr) {
    text = qualified = QualifySubscription(text);
    if (!mqtt::ValidTopicFilter(text)) return Reason::kTopicFilterInvalid;
  }
  const std::string_view filter = SkipShareName(text);
  if (streams::IsReservedTopic(filter) &&
      (!sessions_.publisher().GetCatalog()->empty() || !tenant().empty())) {
    return Reason::kSuccess;  // See PrepareStreamSubscription().
  }
  if (!tenant().empty() && streams::IsReservedTopic(tenancy::SplitTopic(filter).local)) {
    return Reason::kTopicFilterInvalid;  // behind $share
  }
  if (!gate.Authorize(Who(), auth::Action::kSubscribe, filter)) return Reason::kNotAuthorized;
  if (mqtt::IsShared(text) &&
      !auth::MayJoinGroup(*gate.access(), gate.accounts(), Who().identity(), text)) {
    gate.counters().denied_subscriptions.Add();
    return Reason::kNotAuthorized;
  }
  return Reason::kSuccess;
}

std::string Client::MakeScope(std::string_view filter) {
  const auth::Gate& gate = sessions_.gate();
  if (!IsWatched()) return {};
  return EncodeScope(
      auth::ListReadRules(*gate.access(), gate.accounts(), Who().identity(), filter));
}

Reason Client::SubscribeEphemeral(const Subscription& subscription) {
  if (subscriptions_ == nullptr) subscriptions_ = std::make_unique<EphemeralSubscriptions>(*this);
  if (subscriptions_->size() >= sessions_.settings().max_subscriptions &&
      !subscriptions_->Has(subscription.text)) {
    sessions_.limit_log().RecordRefusedSubscription(client_id(), sessions_.now_ms());
    return Reason::kQuotaExceeded;
  }
  if (LacksRoomFor(subscription)) return Reason::kQuotaExceeded;
  const auto added = subscriptions_->Add(subscription);
  if (mqtt::IsError(added.reason)) return added.reason;
  if (!added.existed) sessions_.counters().subscriptions.Add();
  if (!added.existed && meter() != nullptr) {
    mount()->quotas().text_bytes += tenancy::WeighFilter(subscription.text);
  }
  const RetainHandling handling = subscription.options.retain_handling;
  const bool wants_retained = handling == RetainHandling::kSend ||
                              (handling == RetainHandling::kSendIfNew && !added.existed);
  // Shared subscriptions get no retained messages (section 4.8.2).
  if (wants_retained && !subscription.shared() && sessions_.settings().retain_available) {
    if (replay_ == nullptr) replay_ = std::make_unique<Replay>();
    replay_->Add(subscription.filter, subscription.options, added.slot);
    // An existing subscription is owed every live message (G3), so it gets no new floor.
    if (!added.existed && sessions_.store().NeedsRetainedFloor()) {
      sessions_.fanout().floors().BeginPending({this, added.slot});
      pending_ack_->floor_filters.push_back(subscription.filter);
      pending_ack_->floor_slots.push_back(added.slot);
    }
  }
  return added.reason;
}

void Client::OnSubscribed(std::span<const Reason> codes) {
  if (state_ != State::kConnected || pending_ack_ == nullptr) return;
  SettleSubscriptions(codes);
  FinishSubscribe(codes);
  if (pending_ack_ == nullptr) AnswerCame();
}

void Client::FinishSubscribe(std::span<const Reason> codes) {
  if (!pending_ack_->streams.empty() && !StartStreams(codes)) return;
  for (std::size_t i = 0; i < codes.size(); ++i) {
    pending_ack_->codes[pending_ack_->asked[i]] = mqtt::SubackCode(terms_.version, codes[i]);
  }
  mqtt::Suback suback;
  suback.packet_id = pending_ack_->packet_id;
  suback.codes = pending_ack_->codes;
  if (pending_ack_->why != nullptr && terms_.request_problem_information) {
    suback.properties.reason_string = pending_ack_->why;
  }
  Send(connection_, terms_, suback);
  if (pending_ack_->event != nullptr) EmitFilterEvent(pending_ack_->codes);
  pending_ack_.reset();
  PumpStreams();
}

void Client::OnUnsubscribe(const mqtt::Frame& frame) {
  const auto unsubscribe = mqtt::DecodeUnsubscribe(frame, terms_.version);
  if (!unsubscribe) return BreakOff(unsubscribe.error());
  if (unsubscribe->user_properties.size() > sessions_.settings().max_user_properties) {
    return BreakOff({Reason::kQuotaExceeded, "UNSUBSCRIBE has too many user properties"});
  }
  if (sessions_.hooks() != nullptr && !sessions_.hooks()->unsubscribe_hooks().empty()) {
    return CheckUnsubscribeWithHooks(*unsubscribe);
  }
  Unsubscribe(*unsubscribe, unsubscribe->filters.size());
}

void Client::Unsubscribe(const mqtt::Unsubscribe& unsubscribe, std::size_t code_count) {
  pending_ack_ = std::make_unique<PendingAck>();
  pending_ack_->packet_id = unsubscribe.packet_id;
  pending_ack_->code_count = code_count;
  if (sessions_.hooks() != nullptr) PrepareFilterEvent(unsubscribe);
  std::vector<std::string> filters;
  for (const std::string_view filter : unsubscribe.filters) {
    std::string& text = filters.emplace_back(QualifySubscription(filter));
    if (text.size() > mqtt::kMaxStringSize) text = "$share/";  // which no client can subscribe to
  }
  if (outbound_.streams() != nullptr) {
    for (const std::string_view filter : filters) outbound_.streams()->Remove(filter);
  }
  if (durable_) {
    WaitForAnswer();
    sessions_.store().Unsubscribe(handle(), std::move(filters));
    return;
  }
  // What was published before the UNSUBSCRIBE comes before its UNSUBACK.
  if (replay_ != nullptr) StopHoldingLive();
  std::vector<Reason> codes;
  for (const std::string_view filter : filters) {
    codes.push_back(UnsubscribeEphemeral(filter));
    if (codes.back() == Reason::kSuccess && meter() != nullptr) {
      mount()->quotas().text_bytes -= tenancy::WeighFilter(filter);
    }
  }
  SettleSubscriptions();
  FinishUnsubscribe(codes);
  ContinueReplay();
}

Reason Client::UnsubscribeEphemeral(std::string_view filter) {
  if (subscriptions_ == nullptr) return Reason::kNoSubscriptionExisted;
  if (replay_ != nullptr) replay_->Cancel(filter);
  const Reason reason = subscriptions_->Remove(filter);
  if (reason == Reason::kSuccess) sessions_.counters().subscriptions.Add(-1);
  return reason;
}

void Client::OnUnsubscribed(std::span<const Reason> codes) {
  if (state_ != State::kConnected || pending_ack_ == nullptr) return;
  FinishUnsubscribe(codes);
  AnswerCame();
}

void Client::FinishUnsubscribe(std::span<const Reason> codes) {
  for (const Reason code : codes) pending_ack_->codes.push_back(static_cast<std::uint8_t>(code));
  if (pending_ack_->event != nullptr) EmitFilterEvent(pending_ack_->codes);
  if (codes.size() != pending_ack_->code_count) {
    // The client's filters cannot be paired with those of a hook, so they share one result.
    const auto error = std::ranges::find_if(codes, [](Reason code) { return mqtt::IsError(code); });
    const Reason shared = error == codes.end() ? Reason::kSuccess : *error;
    pending_ack_->codes.assign(pending_ack_->code_count, static_cast<std::uint8_t>(shared));
  }
  mqtt::Unsuback unsuback;
  unsuback.packet_id = pending_ack_->packet_id;
  unsuback.codes = pending_ack_->codes;
  Send(connection_, terms_, unsuback);
  pending_ack_.reset();
}

void Client::ContinueReplay() {
  // Retained messages are read when nothing that is published can be missed any more (G7).
  if (replay_ == nullptr || state_ != State::kConnected || pending_ack_ != nullptr) return;
  if (replay_->done()) {
    // Held QoS 0 messages would overtake the last page while it waits for the window.
    if (replay_->holds_live() && outbound_.has_backlog()) return;
    StopHoldingLive();
    replay_.reset();
    return;
  }
  if (!outbound_.WantsReplayPage()) return;
  const std::uint32_t number = sessions_.NextScanNumber();
  if (const Replay::Scan* scan = replay_->Ask(number)) {
    sessions_.store().ScanRetained(handle(), number, scan->filter, scan->cursor,
                                   Replay::kPageMessages,
                                   sessions_.fanout().floors().Get({this, scan->slot}));
  }
}

void Client::DeliverDuringReplay(Publication& publication, const Grant& grant) {
  if (publication.message().retain) replay_->SentLive(publication.message().topic);
  if (replay_->holds_live() && !outbound_.CanHold(publication.stored()->cost())) StopHoldingLive();
  if (!replay_->holds_live()) return outbound_.Deliver(publication, grant);
  Grant held = grant;
  held.held = true;
  outbound_.Deliver(publication, held);
  replay_->NoteHeld(sessions_.now_ms());
  WakeBy(replay_->hold_deadline_ms());
}

void Client::StopHoldingLive() {
  replay_->StopHolding();
  outbound_.ReleaseHeld();
}

void Client::OnRetainedPage(std::uint32_t number, std::span<const MessageRef> messages,
                            const std::optional<std::string>& next) {
  const Replay::Scan* scan = replay_ != nullptr ? replay_->Current(number) : nullptr;
  if (scan == nullptr || state_ != State::kConnected) return;
  for (const MessageRef& message : messages) {
    if (replay_->WasSentLive(message->view().topic)) continue;
    Publication publication(message->view(), message->shared_payload(), {}, sessions_.frames());
    Grant grant;
    grant.qos = std::min(message->view().qos, scan->options.qos);
    grant.retain = true;
    grant.patient = true;
    if (scan->options.identifier != 0) {
      grant.subscription_identifiers = {&scan->options.identifier, 1};
    }
    outbound_.Deliver(publication, grant);
  }
  replay_->PageDone(next);
  ContinueReplay();
}

}  // namespace tern::session
