#include "broker/store/retained/retained_usage_exchange.h"

#include <utility>

#include "storage/base/fields.h"

namespace tern::replica {
namespace {

constexpr std::uint8_t kUsageReportKind = 1;
constexpr std::uint64_t kFullReportIntervalMs = 1000;
constexpr std::size_t kUsageItemBytes = 34;

}  // namespace

std::vector<std::uint8_t> RetainedUsageExchange::TakeReport(std::uint64_t now_ms) {
  const ShardMap& layout = budget_.layout();
  if (layout.CountRetainedShards() == 1) return {};
  if (reported_.size() != layout.shards) reported_.assign(layout.shards, std::nullopt);
  const bool is_full = now_ms >= full_report_at_ms_;
  if (is_full) full_report_at_ms_ = now_ms + kFullReportIntervalMs;
  std::vector<std::uint32_t> due;
  for (std::uint32_t shard = range_.first; shard < std::min(range_.end, layout.shards); ++shard) {
    std::optional<RetainedUsage>& reported = reported_[shard];
    if (!budget_.IsLed(shard)) {
      reported.reset();
    } else if (is_full || !reported || budget_.NeedsReport(shard, *reported)) {
      reported = budget_.GetUsage(shard);
      due.push_back(shard);
    }
  }
  if (due.empty()) return {};
  FieldWriter out;
  out.Put(kUsageReportKind);
  out.Put(static_cast<std::uint16_t>(layout.shards));
  out.Put(static_cast<std::uint32_t>(due.size()));
  for (const std::uint32_t shard : due) {
    const RetainedUsage& usage = budget_.GetUsage(shard);
    out.Put(static_cast<std::uint16_t>(shard));
    out.Put(usage.messages);
    out.Put(usage.bytes);
    out.Put(usage.presence_messages);
    out.Put(usage.presence_bytes);
  }
  return out.Take();
}

bool RetainedUsageExchange::ReadReport(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kUsageReportKind);
  const auto shards = in.Get<std::uint16_t>();
  std::vector<std::pair<std::uint16_t, RetainedUsage>> items(in.GetCount(kUsageItemBytes));
  for (auto& [shard, usage] : items) {
    shard = in.Get<std::uint16_t>();
    in.Demand(shard < shards);
    usage.messages = in.Get<std::uint64_t>();
    usage.bytes = in.Get<std::uint64_t>();
    usage.presence_messages = in.Get<std::uint64_t>();
    usage.presence_bytes = in.Get<std::uint64_t>();
  }
  if (!in.Complete()) return false;
  if (shards != budget_.layout().shards) return true;
  for (const auto& [shard, usage] : items) {
    if (range_.Contains(shard)) budget_.UpdateRemote(shard, usage);
  }
  return true;
}

}  // namespace tern::replica
