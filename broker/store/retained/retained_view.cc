#include "broker/store/retained/retained_view.h"

#include <algorithm>
#include <utility>

#include "broker/session/presence.h"
#include "storage/base/check.h"

namespace tern::replica {

RetainedView::Page RetainedView::ScanBounded(std::string_view filter, std::string_view cursor,
                                             std::uint32_t count, std::int64_t now_ms) const {
  for (;; count /= 2) {
    Page page = Scan(filter, cursor, count, now_ms);
    std::size_t bytes = 0;
    for (const session::MessageRef& message : page.messages) bytes += message->cost();
    if (bytes <= kPageBytes || count <= 1) return page;
  }
}

mqtt::Reason RetainedView::Show(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                                std::int64_t now_ms) {
  const bool ends = message.payload.empty();
  if (!ends && !MakeRoom(message, now_ms)) return mqtt::Reason::kQuotaExceeded;
  store_.Take(message, shared_payload, now_ms);
  ++last_number_;
  if (InLog* in_log = FindInLog(message.topic)) {
    in_log->seen = last_number_;
    const std::uint64_t cost = ends ? 0 : RetainedStore::CostOf(message);
    SetCosts(*in_log, cost, cost);
  }
  MarkUnlogged(std::string(message.topic));
  return mqtt::Reason::kSuccess;
}

void RetainedView::MarkUnlogged(std::string topic) {
  if (place_of_unlogged_.emplace(topic, unlogged_.size()).second) {
    unlogged_.push_back(std::move(topic));
  }
}

std::vector<std::string> RetainedView::TakeUnlogged() {
  place_of_unlogged_.clear();
  return std::exchange(unlogged_, {});
}

bool RetainedView::TakeUnlogged(std::string_view topic) {
  if (unlogged_.empty()) return false;
  const auto found = place_of_unlogged_.find(topic);
  if (found == place_of_unlogged_.end()) return false;
  const std::size_t place = found->second;
  place_of_unlogged_.erase(found);
  if (place + 1 != unlogged_.size()) {
    unlogged_[place] = std::move(unlogged_.back());
    place_of_unlogged_[unlogged_[place]] = place;
  }
  unlogged_.pop_back();
  return true;
}

bool RetainedView::MakeRoom(const mqtt::MessageView& message, std::int64_t now_ms) {
  const std::uint64_t after = RetainedStore::CostOf(message);
  const auto fits = [&](std::uint64_t before) {
    return store_.HasRoom(before, after, to_come_) &&
           (budget_ == nullptr || budget_->HasRoom(before, after));
  };
  // What fits as a new topic also fits in place of an old value, which saves looking that up.
  if (fits(0)) return true;
  const InLog* in_log = FindInLog(message.topic);
  for (;;) {
    if (fits(in_log != nullptr ? in_log->cost_to_come : store_.CostOf(message.topic))) return true;
    if (!ExpireFirst(now_ms)) return false;
    UpdateBudget();
  }
}

// Topics are spread by hash, so what a tenant holds here stands for each shard. That needs no word
// from the others, and also stops a tenant whose topics all fall into one shard.
bool RetainedView::ExceedsShare(std::string_view topic, std::uint64_t after) const {
  const RetainedUsage all = budget_ != nullptr ? budget_->GetTotal() : GetUsage();
  tenancy::Amount total{all.messages, all.bytes};
  tenancy::Amount limit{store_.limits().messages, store_.limits().bytes};
  if (total.messages < limit.messages / 4 && total.bytes + after < limit.bytes / 4) return false;
  const std::string_view tenant = tenancy::SplitTopic(topic).tenant;
  const auto in_log = in_log_.find(topic);
  const std::uint64_t before =
      in_log != in_log_.end() ? in_log->second.cost_to_come : store_.CostOf(topic);
  if (tenant.empty() || after <= before) return false;

  const tenancy::Amount here = store_.tenants().Get(tenant) + tenants_to_come_.Get(tenant);
  const std::uint64_t shards = budget_ != nullptr ? budget_->layout().CountRetainedShards() : 1;
  const auto exceeds = [&](std::uint64_t tenancy::Amount::*part, std::uint64_t more) {
    return tenancy::ExceedsShare(std::min(here.*part * shards, total.*part) + more,
                                 total.*part + more, limit.*part);
  };
  const auto exceeds_either = [&] {
    return (before == 0 && exceeds(&tenancy::Amount::messages, 1)) ||
           exceeds(&tenancy::Amount::bytes, after - before);
  };
  if (exceeds_either()) return true;
  total = {all.presence_messages, all.presence_bytes};
  limit = {limit.messages / 2, limit.bytes / 2};
  return session::IsPresenceTopic(topic) && exceeds_either();
}

RetainedUsage RetainedView::GetUsage() const {
  return {store_.messages() + static_cast<std::uint64_t>(to_come_.messages),
          store_.bytes() + static_cast<std::uint64_t>(to_come_.bytes), store_.presence_messages(),
          store_.presence_bytes()};
}

void RetainedView::UpdateBudget() {
  if (budget_ == nullptr) return;
  budget_->UpdateLocal(shard_, GetUsage(),
                       std::max(store_.largest_bytes(), largest_proposed_bytes_));
}

RetainedView::InLog* RetainedView::FindInLog(std::string_view topic) {
  if (in_log_.empty()) return nullptr;
  const auto found = in_log_.find(topic);
  return found != in_log_.end() ? &found->second : nullptr;
}

void RetainedView::SetCosts(InLog& topic, std::uint64_t cost, std::uint64_t cost_to_come) {
  const auto count = [this, &topic](int sign) {
    const int more = (topic.cost_to_come != 0 ? 1 : 0) - (topic.cost != 0 ? 1 : 0);
    to_come_.messages += std::int64_t{sign} * more;
    to_come_.bytes += sign * static_cast<std::int64_t>(topic.cost_to_come - topic.cost);
    const tenancy::Amount change{static_cast<std::uint64_t>(more), topic.cost_to_come - topic.cost};
    tenants_to_come_.Add(topic.name, sign > 0 ? change : -change);
  };
  count(-1);
  topic.cost = cost;
  topic.cost_to_come = cost_to_come;
  count(1);
}

bool RetainedView::ExpireFirst(std::int64_t now_ms) {
  const std::optional<std::string> topic = store_.ExpireFirst(now_ms);
  if (!topic) return false;
  if (InLog* in_log = FindInLog(*topic)) {
    SetCosts(*in_log, 0, in_log->cost_to_come);
  }
  return true;
}

std::uint64_t RetainedView::Proposed(const mqtt::MessageView& message) {
  const auto [found, is_new] = in_log_.try_emplace(std::string(message.topic));
  InLog& in_log = found->second;
  in_log.name = found->first;
  if (is_new) in_log.cost = in_log.cost_to_come = store_.CostOf(message.topic);
  const std::uint64_t cost = message.payload.empty() ? 0 : RetainedStore::CostOf(message);
  SetCosts(in_log, in_log.cost, cost);
  ++in_log.entries;
  largest_proposed_bytes_ = std::max(largest_proposed_bytes_, cost);
  UpdateBudget();
  return ++last_number_;
}

bool RetainedView::Applied(std::string_view topic, std::uint64_t number) {
  const auto found = in_log_.find(topic);
  TERN_CHECK(found != in_log_.end(), "what is applied was proposed");
  InLog& in_log = found->second;
  const bool newest = number > in_log.seen;
  if (newest) in_log.seen = number;
  if (in_log.awaited == number) in_log.awaited = 0;
  if (--in_log.entries == 0) {
    SetCosts(in_log, 0, 0);
    in_log_.erase(found);
  }
  return newest;
}

void RetainedView::Forget() {
  for (const std::string& topic : TakeUnlogged()) store_.Erase(topic);
  in_log_.clear();
  to_come_ = {};
  tenants_to_come_ = {};
}

void RetainedView::Put(std::string_view topic, const session::MessageRef& message,
                       std::int64_t expires_at_ms) {
  if (message) {
    store_.Put(message, expires_at_ms);
  } else {
    store_.Erase(topic);
  }
  if (InLog* in_log = FindInLog(topic)) {
    SetCosts(*in_log, message ? message->cost() : 0, in_log->cost_to_come);
  }
}

}  // namespace tern::replica
