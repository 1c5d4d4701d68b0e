#include "broker/session/subscribe/filter_request.h"

#include <algorithm>
#include <utility>

#include "broker/auth/shared_groups.h"
#include "broker/auth/tenant_access.h"
#include "broker/hook/link.h"
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client_rights.h"
#include "broker/session/send.h"
#include "broker/session/streams/stream_access.h"

namespace tern::session {
namespace {

using mqtt::Reason;

std::string_view SkipShareName(std::string_view text) {
  const auto shared = mqtt::ParseShared(text);
  return shared ? shared->filter : text;
}

Subscription MakeSubscription(const Client& client, const mqtt::Subscription& wanted,
                              std::uint32_t identifier) {
  Subscription subscription;
  subscription.text = client.mount.QualifySubscription(wanted.filter);
  const auto shared = mqtt::ParseShared(subscription.text);
  subscription.filter = shared ? shared->filter : subscription.text;
  if (shared) subscription.share_name = shared->share_name;
  subscription.options.qos = std::min(wanted.qos, static_cast<mqtt::QoS>(client.max_qos()));
  // A bridge cannot ask for these before 5.0. No Local is not defined for shared subscriptions.
  const bool is_bridge = client.terms.bridge;
  subscription.options.no_local = wanted.no_local || (is_bridge && !subscription.shared());
  subscription.options.retain_as_published = wanted.retain_as_published || is_bridge;
  subscription.options.retain_handling = static_cast<RetainHandling>(wanted.retain_handling);
  subscription.options.identifier = identifier;
  return subscription;
}

// `local` is as the client wrote it, and `text` qualified.
Reason CheckFilter(Client& client, std::string_view local, std::string_view text) {
  Sessions& sessions = client.sessions;
  auth::Gate& gate = sessions.gate();
  if (auth::CountLocalLevels(gate.accounts(), SkipShareName(local)) >
          sessions.settings().max_topic_levels ||
      (!client.mount.empty() && !mqtt::ValidTopicFilter(text))) {
    return Reason::kTopicFilterInvalid;
  }
  const std::string_view filter = SkipShareName(text);
  const bool has_tenant = !client.tenant().empty();
  if (streams::IsReservedTopic(filter) &&
      (has_tenant || !sessions.publisher().GetCatalog()->empty())) {
    return Reason::kSuccess;  // See PrepareStream().
  }
  if (has_tenant && streams::IsReservedTopic(tenancy::SplitTopic(filter).local)) {
    return Reason::kTopicFilterInvalid;  // behind $share
  }
  const auth::Subject& subject = GetSubject(client);
  if (!gate.Authorize(subject, auth::Action::kSubscribe, filter)) return Reason::kNotAuthorized;
  if (mqtt::IsShared(text) &&
      !auth::MayJoinGroup(*gate.access(), gate.accounts(), subject.identity(), text)) {
    gate.counters().denied_subscriptions.Add();
    return Reason::kNotAuthorized;
  }
  return Reason::kSuccess;
}

}  // namespace

void FilterRequest::OnSubscribe(const mqtt::Frame& frame) {
  const auto subscribe = mqtt::DecodeSubscribe(frame, client_.terms.version);
  if (!subscribe) return client_.ending().BreakOff(subscribe.error());
  if (subscribe->user_properties.size() > client_.sessions.settings().max_user_properties) {
    return client_.ending().BreakOff(
        {Reason::kQuotaExceeded, "SUBSCRIBE has too many user properties"});
  }
  packet_id_ = subscribe->packet_id;
  const hook::Link* const link = client_.sessions.hooks();
  if (link == nullptr || link->subscribe_hooks().empty()) return Subscribe(*subscribe, {});
  std::vector<Reason> refusals;
  for (const mqtt::Subscription& wanted : subscribe->subscriptions) {
    const std::string text = client_.mount.QualifySubscription(wanted.filter);
    refusals.push_back(CheckFilter(client_, wanted.filter, text));
  }
  hooks_.Ask(*subscribe, refusals, [this](const mqtt::Subscribe& decided, const auto& codes) {
    client_.phase == Phase::kConnected ? Subscribe(decided, codes) : Finish();
  });
}

void FilterRequest::Subscribe(const mqtt::Subscribe& subscribe, std::span<const Reason> refusals) {
  hooks_.PrepareEvent(subscribe);
  for (const mqtt::Subscription& wanted : subscribe.subscriptions) {
    Subscription subscription = MakeSubscription(client_, wanted, subscribe.subscription_id);
    Reason code = refusals.empty() ? Reason::kSuccess : refusals[codes_.size()];
    if (code == Reason::kSuccess) code = CheckFilter(client_, wanted.filter, subscription.text);
    if (code == Reason::kSuccess && client_.quota != nullptr) {
      if (const char* why = client_.quota->ReserveFilter(subscription.text)) {
        why_refused_ = why;
        code = Reason::kQuotaExceeded;
      }
    }
    if (code == Reason::kSuccess && streams::MayNameStream(subscription.text)) {
      code = PrepareStream(subscribe, subscription);
    }
    if (code == Reason::kSuccess) {
      accepted_.push_back(std::move(subscription));
      accepted_positions_.push_back(codes_.size());
    }
    codes_.push_back(code);
  }
  client_.quota != nullptr ? ReserveQuota() : AddAccepted();
}

Reason FilterRequest::PrepareStream(const mqtt::Subscribe& packet, Subscription& subscription) {
  const std::shared_ptr<const streams::Catalog> catalog = client_.sessions.publisher().GetCatalog();
  streams::Target target =
      streams::ResolveSubscription(*catalog, subscription.text, !client_.tenant().empty());
  std::string start = "latest";
  for (const mqtt::UserProperty& property : packet.user_properties) {
    if (property.key != "stream-offset" || target.stream == nullptr || target.queue != nullptr) {
      continue;
    }
    start = property.value;
    if (streams::ParseStart(start, target.stream->partitions, 0).empty()) {
      target.error = streams::kStartRule;
    }
  }
  SubscriptionOptions& options = subscription.options;
  if (target.stream != nullptr || target.error != nullptr) {
    if (const auto refusal =
            CheckStreamTarget(client_, target, subscription.text, options.qos, new_feeds_)) {
      if (refusal->reason == Reason::kNotAuthorized) {
        client_.sessions.gate().counters().denied_subscriptions.Add();
      }
      why_refused_ = refusal->why;
      return refusal->reason;
    }
    const StreamSubscriptions* const existing = client_.outbound.streams();
    if (existing == nullptr || !existing->Has(subscription.text)) ++new_feeds_;
    options.qos = std::min(options.qos, mqtt::QoS::k1);
    options.retain_handling = RetainHandling::kDoNotSend;
  }
  streams_.push_back({{subscription.text, options}, std::move(start), codes_.size()});
  return Reason::kSuccess;
}

void FilterRequest::ReserveQuota() {
  const auto wanted =
      static_cast<std::size_t>(std::ranges::count_if(accepted_, [this](const Subscription& each) {
        return client_.subscriptions == nullptr || !client_.subscriptions->Has(each.text);
      }));
  client_.quota->Reserve(tenancy::kSubscriptions, wanted, [this, wanted] {
    const std::uint32_t room = client_.quota->GetGranted(tenancy::kSubscriptions);
    lacks_room_ = room < wanted;
    if (lacks_room_) {
      for (Subscription& each : accepted_) each.room = room;
    }
    AddAccepted();
  });
}

void FilterRequest::AddAccepted() {
  Sessions& sessions = client_.sessions;
  if (client_.is_durable && !accepted_.empty()) {
    client_.PauseForReply();
    return sessions.store().Subscribe(client_.handle(), std::move(accepted_));
  }
  std::vector<Reason> codes;
  codes.reserve(accepted_.size());
  for (const Subscription& subscription : accepted_) codes.push_back(AddEphemeral(subscription));
  Settle(codes);
  RouteFeed* const routes = sessions.environment().routes;
  if (routes == nullptr || accepted_.empty()) return OnRoutesKnown();
  client_.PauseForReply();
  routes->Await(client_.handle());
}

Reason FilterRequest::AddEphemeral(const Subscription& subscription) {
  Sessions& sessions = client_.sessions;
  if (client_.subscriptions == nullptr) {
    client_.subscriptions = std::make_unique<EphemeralSubscriptions>(client_);
  }
  EphemeralSubscriptions& subscriptions = *client_.subscriptions;
  if (subscriptions.size() >= sessions.settings().max_subscriptions &&
      !subscriptions.Has(subscription.text)) {
    sessions.recorder().limit_log().RecordRefusedSubscription(client_.id, sessions.now_ms());
    return Reason::kQuotaExceeded;
  }
  ClientQuota* const quota = client_.quota.get();
  if (quota != nullptr && quota->LacksRoomFor(subscription)) return Reason::kQuotaExceeded;
  const auto added = subscriptions.Add(subscription);
  if (mqtt::IsError(added.reason)) return added.reason;
  if (!added.existed) sessions.counters().subscriptions.Add();
  if (!added.existed && quota != nullptr) quota->CountFilter(subscription.text, 1);

  const RetainHandling handling = subscription.options.retain_handling;
  const bool wants_retained = handling == RetainHandling::kSend ||
                              (handling == RetainHandling::kSendIfNew && !added.existed);
  // Shared subscriptions get no retained messages (section 4.8.2).
  if (!wants_retained || subscription.shared() || !sessions.settings().retain_available) {
    return added.reason;
  }
  if (!client_.is_replaying) client_.parts.Create<RetainedReplay>(client_);
  client_.replay()->Add(subscription.filter, subscription.options, added.slot);
  // An existing subscription is owed every live message (G3), so it gets no new floor.
  if (!added.existed && sessions.store().NeedsRetainedFloor()) {
    sessions.fanout().floors().BeginPending({&client_, added.slot});
    floor_filters_.push_back(subscription.filter);
    floor_slots_.push_back(added.slot);
  }
  return added.reason;
}

void FilterRequest::Settle(std::span<const Reason> codes) {
  for (std::size_t i = 0; i < codes.size(); ++i) codes_[accepted_positions_[i]] = codes[i];
  if (client_.quota == nullptr) return;
  client_.quota->SettleSubscriptions();
  const auto refused = std::ranges::count(codes, Reason::kQuotaExceeded);
  if (refused == 0 || !lacks_room_) return;
  why_refused_ = "the tenant has reached its quota of subscriptions";
  client_.quota->meter().Count(tenancy::figure::kRejected + tenancy::kSubscriptions,
                               static_cast<std::uint64_t>(refused));
}

void FilterRequest::OnSubscribed(std::span<const Reason> codes) {
  Settle(codes);
  StartStreams();
}

void FilterRequest::OnRoutesKnown() {
  if (floor_slots_.empty()) return StartStreams();
  // After the routes, so that the floor covers every write that was matched without them (G7).
  client_.PauseForReply();
  client_.sessions.store().ReadRetainedFloor({client_.handle(), 1}, floor_filters_);
}

void FilterRequest::OnRetainedFloor(const RetainedFloor& floor) {
  const auto shared = floor.empty() ? nullptr : std::make_shared<const RetainedFloor>(floor);
  FloorTable& floors = client_.sessions.fanout().floors();
  for (const routing::Slot slot : floor_slots_) {
    if (floors.EndPending({&client_, slot})) floors.Set({&client_, slot}, shared);
  }
  StartStreams();
}

void FilterRequest::StartStreams() {
  if (streams_.empty()) return SendSuback();
  StreamSubscriptions& subscriptions = client_.outbound.EditStreams();
  for (const Stream& each : streams_) {
    if (!mqtt::IsError(codes_[each.position])) subscriptions.Add(each.subscription, each.start);
  }
  awaits_streams_ = true;
  subscriptions.Pump();
  subscriptions.HasStarted() ? SendSuback() : client_.PauseForReply();
}

void FilterRequest::SendSuback() {
  std::vector<std::uint8_t> codes;
  codes.reserve(codes_.size());
  for (const Reason code : codes_) codes.push_back(mqtt::SubackCode(client_.terms.version, code));
  mqtt::Suback suback;
  suback.packet_id = packet_id_;
  suback.codes = codes;
  if (why_refused_ != nullptr && client_.terms.request_problem_information) {
    suback.properties.reason_string = why_refused_;
  }
  Send(client_.connection, client_.terms, suback);
  hooks_.EmitEvent(codes_);
  Finish();
}

void FilterRequest::OnUnsubscribe(const mqtt::Frame& frame) {
  const auto unsubscribe = mqtt::DecodeUnsubscribe(frame, client_.terms.version);
  if (!unsubscribe) return client_.ending().BreakOff(unsubscribe.error());
  if (unsubscribe->user_properties.size() > client_.sessions.settings().max_user_properties) {
    return client_.ending().BreakOff(
        {Reason::kQuotaExceeded, "UNSUBSCRIBE has too many user properties"});
  }
  packet_id_ = unsubscribe->packet_id;
  codes_.resize(unsubscribe->filters.size());
  const hook::Link* const link = client_.sessions.hooks();
  if (link == nullptr || link->unsubscribe_hooks().empty()) return Unsubscribe(*unsubscribe);
  hooks_.Ask(*unsubscribe, [this](const mqtt::Unsubscribe& decided) {
    client_.phase == Phase::kConnected ? Unsubscribe(decided) : Finish();
  });
}

void FilterRequest::Unsubscribe(const mqtt::Unsubscribe& unsubscribe) {
  hooks_.PrepareEvent(unsubscribe);
  std::vector<std::string> filters;
  for (const std::string_view filter : unsubscribe.filters) {
    std::string& text = filters.emplace_back(client_.mount.QualifySubscription(filter));
    if (text.size() > mqtt::kMaxStringSize) text = "$share/";  // which no client can subscribe to
    if (client_.outbound.streams() != nullptr) client_.outbound.streams()->Remove(text);
  }
  if (client_.is_durable) {
    client_.PauseForReply();
    return client_.sessions.store().Unsubscribe(client_.handle(), std::move(filters));
  }
  // What was published before the UNSUBSCRIBE comes before its UNSUBACK.
  if (client_.is_replaying) client_.replay()->StopHolding();
  std::vector<Reason> codes;
  for (const std::string_view filter : filters) {
    if (client_.is_replaying) client_.replay()->Cancel(filter);
    codes.push_back(client_.subscriptions == nullptr ? Reason::kNoSubscriptionExisted
                                                     : client_.subscriptions->Remove(filter));
    if (codes.back() != Reason::kSuccess) continue;
    client_.sessions.counters().subscriptions.Add(-1);
    if (client_.quota != nullptr) client_.quota->CountFilter(filter, -1);
  }
  if (client_.quota != nullptr) client_.quota->SettleSubscriptions();
  SendUnsuback(codes);
}

void FilterRequest::SendUnsuback(std::span<const Reason> codes) {
  hooks_.EmitEvent(codes);
  // If a hook has changed the number of filters, the client's share one result.
  const auto error = std::ranges::find_if(codes, [](Reason code) { return mqtt::IsError(code); });
  const Reason shared = error == codes.end() ? Reason::kSuccess : *error;
  std::vector<std::uint8_t> bytes(codes_.size());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    bytes[i] = static_cast<std::uint8_t>(codes.size() == bytes.size() ? codes[i] : shared);
  }
  mqtt::Unsuback unsuback;
  unsuback.packet_id = packet_id_;
  unsuback.codes = bytes;
  Send(client_.connection, client_.terms, unsuback);
  Finish();
}

void FilterRequest::Finish() {
  const std::unique_ptr<FilterRequest> self = client_.parts.Take<FilterRequest>();
  client_.PumpStreams();
  client_.ResumeAfterReply();
  client_.ContinueReplay();
}

}  // namespace tern::session
