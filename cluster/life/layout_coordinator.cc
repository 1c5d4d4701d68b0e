#include "cluster/life/layout_coordinator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/life/admission.h"
#include "storage/base/log.h"

namespace tern::life {

using directory::Layout;

LayoutCoordinator::LayoutCoordinator(const directory::Directory& directory,
                                     std::uint16_t founding_sets, Propose propose)
    : directory_(directory), founding_sets_(founding_sets), propose_(std::move(propose)) {}

void LayoutCoordinator::Receive(const LayoutReport& report) {
  if (directory_.nodes().IsAlive(report.node, report.incarnation)) reports_[report.node] = report;
}

void LayoutCoordinator::Turn(raft::LogIndex applied, std::uint64_t now_ms) {
  // A setting is applied unconditionally, so each decision must see the one before it.
  if (applied < proposed_) return;
  const Layout current = directory::GetLayout(directory_);
  if (std::exchange(layout_, current) != current) since_ms_ = now_ms;
  const std::optional<Layout> next = ChooseNext(now_ms - since_ms_);
  if (!next) return;
  const std::string value = directory::FormatLayout(*next);
  const auto index = propose_(directory::SettingEntry{directory::kLayoutKey, value});
  if (!index) return;
  proposed_ = *index;
  if (next->phase == Layout::Phase::kFounding) LogAbort();
}

std::optional<Layout> LayoutCoordinator::ChooseNext(std::uint64_t elapsed_ms) const {
  if (layout_.is_per_shard()) return std::nullopt;
  if (layout_.is_preparing()) {
    if (IsPrepared()) return Layout{Layout::Phase::kPerShard, layout_.attempt};
    if (elapsed_ms < kPrepareMsMax) return std::nullopt;
    return Layout{Layout::Phase::kFounding, layout_.attempt};
  }
  constexpr std::uint32_t kDoublingsMax = 6;
  const std::uint64_t pause_ms =
      layout_.attempt == 0 ? 0 : kRetryMs << std::min(layout_.attempt - 1, kDoublingsMax);
  if (elapsed_ms < pause_ms || !AllNodesAgree()) return std::nullopt;
  return Layout{Layout::Phase::kPreparing, layout_.attempt + 1};
}

const LayoutReport* LayoutCoordinator::FindReport(const directory::Node& node) const {
  const auto found = reports_.find(node.id);
  const bool is_current = found != reports_.end() && found->second.incarnation == node.incarnation;
  return is_current ? &found->second : nullptr;
}

bool LayoutCoordinator::AllNodesAgree() const {
  if (reports_.empty() || directory_.nodes().CommonVersion() < kLeadsByShard) return false;
  bool any = false;
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (!node.Alive()) continue;
    if (node.life != directory::Node::Life::kUp || FindReport(node) == nullptr) return false;
    any = true;
  }
  return any;
}

// A node that registers after the prepare entry has held its requests from the start, so it does
// not matter whether its registration gets ahead of the commit entry.
bool LayoutCoordinator::IsPrepared() const {
  std::uint32_t sealed_sets = 0;
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (!node.Alive()) continue;
    const LayoutReport* const report = FindReport(node);
    if (report == nullptr || report->attempt != layout_.attempt) return false;
    sealed_sets |= report->sealed_sets;
  }
  return sealed_sets == (1U << founding_sets_) - 1;
}

void LayoutCoordinator::LogAbort() const {
  std::string busy;
  for (const auto& [id, node] : directory_.nodes().all()) {
    const LayoutReport* const report = FindReport(node);
    if (!node.Alive() || (report != nullptr && report->attempt == layout_.attempt)) continue;
    busy += (busy.empty() ? "" : ", ") + node.name;
  }
  log::Warn(
      "the change to one leader per shard was aborted and will be retried: nodes or outboxes did "
      "not drain in time. If this repeats, check for slow nodes or lower the load",
      {{"attempt", std::uint64_t{layout_.attempt}}, {"busy_nodes", busy}});
}

}  // namespace tern::life
