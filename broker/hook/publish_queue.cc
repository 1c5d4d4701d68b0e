#include "broker/hook/publish_queue.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/hook/cache_key.h"
#include "broker/hook/footprint.h"
#include "broker/hook/service.h"

namespace tern::hook {

namespace {

void ApplyAccessResult(const AccessResult& result, HeldPublish& publish) {
  // Authorizing a new topic does not answer for an interceptor that had no opinion.
  publish.needs_rules = result.no_opinion || (publish.needs_rules && publish.topic_changed);
  if (!result.no_opinion && !result.topics.front().allowed) {
    publish.outcome = HeldPublish::Outcome::kDeny;
  }
}

void ApplyPublishResult(PublishResult& result, HeldPublish& publish) {
  publish.needs_rules = result.action == PublishResult::Action::kRefuse && result.no_opinion;
  publish.throttle_ms = std::max(publish.throttle_ms, result.throttle_ms);
  switch (result.action) {
    case PublishResult::Action::kPass:
      return;
    case PublishResult::Action::kReplace:
      publish.replaced = true;
      publish.will_delay_s = result.will_delay_s.value_or(publish.will_delay_s);
      if (result.replacement.topic != publish.message.topic) publish.topic_changed = true;
      publish.message = std::move(result.replacement);
      return;
    case PublishResult::Action::kDrop:
      publish.outcome = HeldPublish::Outcome::kDrop;
      return;
    case PublishResult::Action::kRefuse:
      if (result.no_opinion) return;
      publish.outcome = HeldPublish::Outcome::kRefuse;
      publish.reason = result.reason;
      return;
  }
}

}  // namespace

PublishQueue::PublishQueue(Link& link, std::shared_ptr<const ClientInfo> client,
                           std::function<void()> on_decided)
    : Requester(link, std::move(client)), on_decided_(std::move(on_decided)) {}

PublishQueue::~PublishQueue() {
  for (Item& item : items_) Recount(item, 0);
}

void PublishQueue::Push(HeldPublish publish) {
  const std::size_t previous_hook = items_.empty() ? 0 : items_.back().hook;
  Item& item = items_.emplace_back();
  item.publish = std::move(publish);
  FindStage(item, 0);
  item.hook = item.stage == kDecided ? previous_hook : link().stages()[item.stage].hook;
  Recount(item, sizeof(Item) + CountBytes(item.publish.message));
  if (!hook_full_ && item.stage != kDecided && link().IsFull(item.hook)) {
    hook_full_ = true;
    link().CountPause(item.hook);
  }
  if (!calling_) link().Schedule(*this);
}

void PublishQueue::Recount(Item& item, std::size_t bytes) {
  link().AddHeldBytes(item.hook,
                      static_cast<std::int64_t>(bytes) - static_cast<std::int64_t>(item.bytes));
  bytes_ = bytes_ + bytes - std::exchange(item.bytes, bytes);
}

std::string_view PublishQueue::MakeKey(const Message& message) {
  std::string& key = link().BeginAccessKey(*this);
  AppendAccessKey(auth::Action::kPublish, message.topic, message.qos, key);
  return key;
}

void PublishQueue::FindStage(Item& item, std::size_t first) {
  HeldPublish& publish = item.publish;
  const std::span<const Stage> stages = link().stages();
  for (item.stage = first;
       item.stage < stages.size() && publish.outcome == HeldPublish::Outcome::kAccept;
       ++item.stage) {
    const Stage& stage = stages[item.stage];
    if (stage.kind == Stage::Kind::kAuthorizeNewTopic && !publish.topic_changed) break;
    if (!stage.Matches(publish.message.topic)) continue;
    if (stage.kind == Stage::Kind::kIntercept || !link().HasCachedAccess(stage.hook)) return;
    const AccessResult* cached = link().FindAccess(stage.hook, MakeKey(publish.message));
    if (cached == nullptr) return;
    ApplyAccessResult(*cached, publish);
  }
  item.stage = kDecided;
}

void PublishQueue::OnScheduled() {
  ReportDecided();
  if (!calling_) AskNextStage();
}

void PublishQueue::ReportDecided() const {
  if (!items_.empty() && items_.front().stage == kDecided) on_decided_();
}

void PublishQueue::AskNextStage() {
  const auto first = std::find_if(items_.begin(), items_.end(),
                                  [](const Item& item) { return item.stage != kDecided; });
  if (first == items_.end()) return;
  const Stage& stage = link().stages()[first->stage];
  const bool intercepts = stage.kind == Stage::Kind::kIntercept;
  const std::size_t size_max = link().settings(stage.hook).batch;
  const std::size_t client_bytes = CountBytes(*client());
  std::size_t bytes = 0;
  // A message at an earlier stage may still come to this one, and must not be overtaken there.
  for (auto item = first;
       item != items_.end() && item->stage >= first->stage && asked_.size() < size_max; ++item) {
    if (item->stage != first->stage) continue;
    const Message& message = item->publish.message;
    const std::size_t more = client_bytes + (intercepts ? item->bytes : message.topic.size());
    if (!asked_.empty() && bytes + more > kBatchBytesMax) break;
    bytes += more;
    asked_.push_back(&*item);
  }
  calling_ = true;
  if (intercepts) {
    std::vector<Publish> publishes;
    publishes.reserve(asked_.size());
    for (const Item* item : asked_) {
      publishes.push_back(
          {client(), item->publish.message, item->publish.will, item->publish.will_delay_s});
    }
    return link().Ask(*this, stage.hook, publishes, bytes);
  }
  std::vector<AccessRequest> requests;
  requests.reserve(asked_.size());
  for (const Item* item : asked_) {
    const Message& message = item->publish.message;
    requests.push_back({client(), auth::Action::kPublish, {{message.topic, message.qos}}});
  }
  link().Ask(*this, stage.hook, requests, bytes);
}

void PublishQueue::OnAnswers(std::span<OrFailure<AccessResult>> results) {
  std::size_t cached_stage = kDecided;
  for (std::size_t i = 0; i < asked_.size(); ++i) {
    Item& item = *asked_[i];
    if (const auto* result = std::get_if<AccessResult>(&results[i])) {
      if (result->cache_for.count() > 0) {
        cached_stage = item.stage;
        link().CacheAccess(link().stages()[item.stage].hook, MakeKey(item.publish.message),
                           *result);
      }
      ApplyAccessResult(*result, item.publish);
    } else {
      item.publish.outcome = HeldPublish::Outcome::kFail;
    }
    FindStage(item, item.stage + 1);
  }
  if (cached_stage != kDecided) {
    // For the messages that came during the call.
    for (Item& item : items_) {
      if (item.stage == cached_stage) FindStage(item, cached_stage);
    }
  }
  FinishCall();
}

void PublishQueue::OnAnswers(std::span<OrFailure<PublishResult>> results) {
  for (std::size_t i = 0; i < asked_.size(); ++i) {
    Item& item = *asked_[i];
    if (auto* result = std::get_if<PublishResult>(&results[i])) {
      ApplyPublishResult(*result, item.publish);
      Recount(item, sizeof(Item) + CountBytes(item.publish.message));
    } else if (link().settings(link().stages()[item.stage].hook).intercept.on_failure !=
               config::HookOnFailure::kPass) {
      item.publish.outcome = HeldPublish::Outcome::kFail;
    }
    FindStage(item, item.stage + 1);
  }
  FinishCall();
}

void PublishQueue::FinishCall() {
  asked_.clear();
  calling_ = false;
  if (!link().frozen()) ReportDecided();
  if (!items_.empty()) link().Schedule(*this);
}

std::optional<HeldPublish> PublishQueue::TakeDecided() {
  if (items_.empty() || items_.front().stage != kDecided) return std::nullopt;
  return PopFront();
}

std::optional<HeldPublish> PublishQueue::TakeAbandoned() {
  asked_.clear();
  if (items_.empty()) return std::nullopt;
  return PopFront();
}

HeldPublish PublishQueue::PopFront() {
  Recount(items_.front(), 0);
  HeldPublish publish = std::move(items_.front().publish);
  items_.pop_front();
  if (items_.empty()) hook_full_ = false;
  return publish;
}

}  // namespace tern::hook
