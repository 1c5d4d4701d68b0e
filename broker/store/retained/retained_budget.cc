#include "broker/store/retained/retained_budget.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace tern::replica {
namespace {

// The margin above a node's share: standard deviations of a fair spread, and further messages.
constexpr double kMarginDeviations = 4;
constexpr double kMarginMessages = 8;
// The unreported changes of all shards together stay below this fraction of the free room.
constexpr std::uint64_t kUnreportedDivisor = 8;

}  // namespace

void RetainedBudget::Sum::Replace(const RetainedUsage& before, const RetainedUsage& after) {
  const auto add = [](std::atomic<std::uint64_t>& sum, std::uint64_t change) {
    if (change != 0) sum += change;
  };
  add(messages, after.messages - before.messages);
  add(bytes, after.bytes - before.bytes);
  add(presence_messages, after.presence_messages - before.presence_messages);
  add(presence_bytes, after.presence_bytes - before.presence_bytes);
}

void RetainedBudget::Configure(const ShardMap& layout, const RetainedLimits& limits) {
  layout_ = layout;
  shards_.resize(layout.shards);
  limits_ = limits;
}

void RetainedBudget::SetLed(std::uint32_t shard, bool is_led) {
  ShardState& state = shards_[shard];
  if (std::exchange(state.is_led, is_led) == is_led) return;
  if (is_led) {
    ++led_shards_;
    led_.Replace({}, state.usage);
  } else {
    --led_shards_;
    led_.Replace(state.usage, {});
  }
}

void RetainedBudget::UpdateLocal(std::uint32_t shard, const RetainedUsage& usage,
                                 std::uint64_t largest_bytes) {
  ShardState& state = shards_[shard];
  if (!state.is_led) return;
  if (largest_bytes > largest_bytes_) largest_bytes_ = largest_bytes;
  led_.Replace(state.usage, usage);
  total_.Replace(state.usage, usage);
  state.usage = usage;
}

void RetainedBudget::UpdateRemote(std::uint32_t shard, const RetainedUsage& usage) {
  ShardState& state = shards_[shard];
  if (state.is_led) return;
  total_.Replace(state.usage, usage);
  state.usage = usage;
}

bool RetainedBudget::HasRoom(std::uint64_t before, std::uint64_t after) const {
  // The total may be above the limit, which must not freeze the values that exist.
  if (before != 0 && after <= before) return true;
  if (before == 0 &&
      (total_.messages >= limits_.messages || !FitsShare(led_.messages + 1, limits_.messages, 1))) {
    return false;
  }
  const std::uint64_t growth = after - before;
  return total_.bytes + growth <= limits_.bytes &&
         FitsShare(led_.bytes + growth, limits_.bytes, std::max(largest_bytes_.load(), after));
}

// The variance of a sum of randomly placed items is at most its mean times the largest item.
bool RetainedBudget::FitsShare(std::uint64_t used, std::uint64_t limit, std::uint64_t unit) const {
  const double share = static_cast<double>(limit) * led_shards_ / layout_.CountRetainedShards();
  const auto item = static_cast<double>(unit);
  const double margin = kMarginDeviations * std::sqrt(share * item) + kMarginMessages * item;
  return static_cast<double>(used) <= share + margin;
}

bool RetainedBudget::HasRoomForPresence() const {
  return 2 * total_.presence_messages < limits_.messages &&
         2 * total_.presence_bytes < limits_.bytes;
}

bool RetainedBudget::NeedsReport(std::uint32_t shard, const RetainedUsage& reported) const {
  const RetainedUsage& usage = shards_[shard].usage;
  if (usage == reported) return false;
  const auto has_drifted = [&](std::uint64_t RetainedUsage::*field, std::uint64_t limit) {
    const std::uint64_t room = limit - std::min(limit, total_.Get().*field);
    const std::uint64_t change =
        std::max(usage.*field, reported.*field) - std::min(usage.*field, reported.*field);
    return change > room / (kUnreportedDivisor * layout_.CountRetainedShards());
  };
  return has_drifted(&RetainedUsage::messages, limits_.messages) ||
         has_drifted(&RetainedUsage::bytes, limits_.bytes) ||
         has_drifted(&RetainedUsage::presence_messages, limits_.messages / 2) ||
         has_drifted(&RetainedUsage::presence_bytes, limits_.bytes / 2);
}

}  // namespace tern::replica
