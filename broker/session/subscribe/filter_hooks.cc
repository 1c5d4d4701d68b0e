#include "broker/session/subscribe/filter_hooks.h"

#include <string>
#include <utility>

#include "broker/hook/subscribe_check.h"
#include "broker/hook/unsubscribe_check.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client_rights.h"
#include "broker/session/hook_info.h"

namespace tern::session {
namespace {

using mqtt::Reason;

hook::TopicAccess CopySubscription(const mqtt::Subscription& subscription) {
  return {std::string(subscription.filter),
          subscription.qos,
          {subscription.no_local, subscription.retain_as_published, subscription.retain_handling}};
}

mqtt::Subscription ViewSubscription(const hook::TopicAccess& access) {
  // No Local is not defined for shared subscriptions [MQTT-3.8.3-4].
  return {access.topic, access.qos, access.options.no_local && !mqtt::IsShared(access.topic),
          access.options.retain_as_published, access.options.retain_handling};
}

std::vector<hook::TopicAccess> CopyFilters(const mqtt::Unsubscribe& unsubscribe) {
  std::vector<hook::TopicAccess> filters;
  for (const std::string_view each : unsubscribe.filters) filters.push_back({std::string(each)});
  return filters;
}

// Null if no hook observes it.
std::shared_ptr<hook::Event> MakeEvent(const hook::Link* hooks, hook::Event::Kind kind) {
  if (hooks == nullptr || !hooks->Observes(kind)) return nullptr;
  auto event = std::make_shared<hook::Event>();
  event->kind = kind;
  return event;
}

}  // namespace

void FilterHooks::Ask(
    const mqtt::Subscribe& subscribe, std::span<const Reason> refusals,
    std::function<void(const mqtt::Subscribe&, const std::vector<Reason>&)> done) {
  std::vector<hook::CheckedFilter> filters;
  for (const mqtt::Subscription& subscription : subscribe.subscriptions) {
    filters.push_back({CopySubscription(subscription), refusals[filters.size()], false});
  }
  hook::FilterProperties properties{CopyUserProperties(subscribe.user_properties),
                                    subscribe.subscription_id};
  auto on_checked = [this, properties,
                     done = std::move(done)](const std::vector<hook::CheckedFilter>& checked) {
    check_.reset();
    const bool has_rules = client_.sessions.gate().HasRules(GetSubject(client_).identity());
    std::vector<Reason> codes;
    std::vector<mqtt::Subscription> subscriptions;
    for (const hook::CheckedFilter& each : checked) {
      subscriptions.push_back(ViewSubscription(each.access));
      const bool is_undecided = !mqtt::IsError(each.refusal) && each.needs_rules && !has_rules;
      codes.push_back(is_undecided ? Reason::kNotAuthorized : each.refusal);
    }
    std::vector<mqtt::UserProperty> pairs;
    pairs.reserve(properties.user_properties.size());
    for (const auto& [key, value] : properties.user_properties) pairs.push_back({key, value});
    mqtt::Subscribe decided;
    decided.subscription_id = properties.subscription_id;
    decided.user_properties = std::span<const mqtt::UserProperty>(pairs);
    decided.subscriptions = mqtt::Subscriptions(std::span<const mqtt::Subscription>(subscriptions));
    done(decided, codes);
  };
  check_ = std::make_shared<hook::SubscribeCheck>(*client_.sessions.hooks(),
                                                  MakeClientInfo(client_), std::move(filters),
                                                  std::move(properties), std::move(on_checked));
  client_.PauseForReply();
}

void FilterHooks::Ask(const mqtt::Unsubscribe& unsubscribe,
                      std::function<void(const mqtt::Unsubscribe&)> done) {
  hook::AccessRequest request{MakeClientInfo(client_), auth::Action::kSubscribe,
                              CopyFilters(unsubscribe)};
  request.properties.user_properties = CopyUserProperties(unsubscribe.user_properties);
  request.unsubscribe = true;
  auto on_checked = [this, done = std::move(done)](const hook::AccessRequest& checked) {
    check_.reset();
    std::vector<std::string_view> filters;
    filters.reserve(checked.topics.size());
    for (const hook::TopicAccess& access : checked.topics) filters.push_back(access.topic);
    mqtt::Unsubscribe decided;
    decided.filters = mqtt::TopicFilters(std::span<const std::string_view>(filters));
    done(decided);
  };
  check_ = std::make_shared<hook::UnsubscribeCheck>(*client_.sessions.hooks(), std::move(request),
                                                    std::move(on_checked));
  client_.PauseForReply();
}

void FilterHooks::PrepareEvent(const mqtt::Subscribe& subscribe) {
  event_ = MakeEvent(client_.sessions.hooks(), hook::Event::Kind::kSubscribed);
  if (event_ == nullptr) return;
  event_->properties = {CopyUserProperties(subscribe.user_properties), subscribe.subscription_id};
  for (const mqtt::Subscription& subscription : subscribe.subscriptions) {
    event_->topics.push_back(CopySubscription(subscription));
  }
}

void FilterHooks::PrepareEvent(const mqtt::Unsubscribe& unsubscribe) {
  event_ = MakeEvent(client_.sessions.hooks(), hook::Event::Kind::kUnsubscribed);
  if (event_ != nullptr) event_->topics = CopyFilters(unsubscribe);
}

void FilterHooks::EmitEvent(std::span<const Reason> codes) {
  if (event_ == nullptr) return;
  const bool is_subscribe = event_->kind == hook::Event::Kind::kSubscribed;
  std::vector<hook::TopicAccess> filters = std::exchange(event_->topics, {});
  for (std::size_t i = 0; i < filters.size(); ++i) {
    if (is_subscribe ? !mqtt::IsError(codes[i]) : codes[i] == Reason::kSuccess) {
      filters[i].qos = static_cast<mqtt::QoS>(codes[i]);
      event_->topics.push_back(std::move(filters[i]));
    } else if (is_subscribe) {
      event_->refused.push_back(std::move(filters[i]));
    }
  }
  if (event_->topics.empty()) return;
  event_->client = MakeClientInfo(client_);
  client_.sessions.hooks()->Emit(std::move(*event_));
}

}  // namespace tern::session
