#include "broker/replica/office/retained_usage_exchange.h"

#include <utility>

#include "storage/base/fields.h"

namespace tern::replica {
namespace {

constexpr std::uint8_t kUsageReportKind = 1;
constexpr std::uint64_t kFullReportIntervalMs = 1000;
constexpr std::size_t kUsageItemBytes = 34;

}  // namespace

std::vector<std::uint8_t> RetainedUsageExchange::TakeReport(std::uint64_t now_ms) {
  const ShardLayout& layout = budget_.layout();
  if (layout.CountRetainedSets() == 1) return {};
  if (reported_.size() != layout.sets) reported_.assign(layout.sets, std::nullopt);
  const bool is_full = now_ms >= full_report_at_ms_;
  if (is_full) full_report_at_ms_ = now_ms + kFullReportIntervalMs;
  std::vector<std::uint32_t> due;
  for (std::uint32_t set = 0; set < layout.sets; ++set) {
    std::optional<RetainedUsage>& reported = reported_[set];
    if (!budget_.IsLed(set)) {
      reported.reset();
    } else if (is_full || !reported || budget_.NeedsReport(set, *reported)) {
      reported = budget_.GetUsage(set);
      due.push_back(set);
    }
  }
  if (due.empty()) return {};
  FieldWriter out;
  out.Put(kUsageReportKind);
  out.Put(static_cast<std::uint16_t>(layout.sets));
  out.Put(static_cast<std::uint32_t>(due.size()));
  for (const std::uint32_t set : due) {
    const RetainedUsage& usage = budget_.GetUsage(set);
    out.Put(static_cast<std::uint16_t>(set));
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
  const auto sets = in.Get<std::uint16_t>();
  std::vector<std::pair<std::uint16_t, RetainedUsage>> items(in.GetCount(kUsageItemBytes));
  for (auto& [set, usage] : items) {
    set = in.Get<std::uint16_t>();
    in.Demand(set < sets);
    usage.messages = in.Get<std::uint64_t>();
    usage.bytes = in.Get<std::uint64_t>();
    usage.presence_messages = in.Get<std::uint64_t>();
    usage.presence_bytes = in.Get<std::uint64_t>();
  }
  if (!in.Complete()) return false;
  if (sets != budget_.layout().sets) return true;
  for (const auto& [set, usage] : items) budget_.UpdateRemote(set, usage);
  return true;
}

}  // namespace tern::replica
