#include "broker/hook/subscribe_check.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/hook/cache_key.h"
#include "broker/hook/footprint.h"

namespace tern::hook {

SubscribeCheck::SubscribeCheck(Link& link, std::shared_ptr<const ClientInfo> client,
                               std::vector<CheckedFilter> filters, FilterProperties properties,
                               Done done)
    : Requester(link, std::move(client)),
      filters_(std::move(filters)),
      properties_(std::move(properties)),
      done_(std::move(done)) {
  link.Schedule(*this);
}

AccessRequest SubscribeCheck::MakeRequest() const {
  AccessRequest request{client(), auth::Action::kSubscribe, {}, properties_};
  for (const CheckedFilter& filter : filters_) {
    if (!mqtt::IsError(filter.refusal)) request.topics.push_back(filter.access);
  }
  return request;
}

std::string_view SubscribeCheck::MakeKey(const AccessRequest& request) {
  std::string& key = link().BeginAccessKey(*this);
  AppendSubscribeKey(request, key);
  return key;
}

void SubscribeCheck::OnScheduled() {
  while (next_ < link().subscribe_hooks().size()) {
    const std::size_t hook = link().subscribe_hooks()[next_];
    AccessRequest request = MakeRequest();
    if (request.topics.empty()) break;
    const AccessResult* cached =
        link().HasCachedAccess(hook) ? link().FindAccess(hook, MakeKey(request)) : nullptr;
    if (cached == nullptr) {
      const std::size_t bytes = CountBytes(request);
      return link().Ask(*this, hook, std::span(&request, 1), bytes);
    }
    ApplyResult(cached);
  }
  const Done done = std::move(done_);
  done(std::move(filters_));
}

void SubscribeCheck::OnAnswers(std::span<OrFailure<AccessResult>> results) {
  const auto* result = std::get_if<AccessResult>(&results.front());
  if (result != nullptr && result->cache_for.count() > 0) {
    link().CacheAccess(link().subscribe_hooks()[next_], MakeKey(MakeRequest()), *result);
  }
  ApplyResult(result);
  link().Schedule(*this);
}

void SubscribeCheck::ApplyResult(const AccessResult* result) {
  ++next_;
  std::size_t asked = 0;
  for (CheckedFilter& filter : filters_) {
    if (mqtt::IsError(filter.refusal)) continue;
    if (result == nullptr) {
      filter.refusal = mqtt::Reason::kUnspecifiedError;
      continue;
    }
    const TopicDecision& decision = result->topics[asked++];
    filter.needs_rules = result->no_opinion;
    if (result->no_opinion) continue;
    if (!decision.allowed) {
      filter.refusal = decision.refusal;
    } else if (decision.replacement) {
      filter.access.topic = decision.replacement->topic;
      filter.access.options = decision.replacement->options;
      // A client is never granted more than it asked for [MQTT-3.8.4-8].
      filter.access.qos = std::min(filter.access.qos, decision.replacement->qos);
    }
  }
}

}  // namespace tern::hook
