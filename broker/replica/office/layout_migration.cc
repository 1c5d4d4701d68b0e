#include "broker/replica/office/layout_migration.h"

#include <utility>

#include "cluster/life/admission.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// A report may be lost, or the directory may get another leader.
constexpr std::uint64_t kLayoutReportMs = 100;
// Longer than most rolling restarts.
constexpr std::uint64_t kLayoutWarningMs = 600'000;

}  // namespace

LayoutMigration::LayoutMigration(Environment environment)
    : environment_(std::move(environment)),
      splitter_(environment_.index, environment_.founding_sets, environment_.store,
                environment_.clients),
      gate_(environment_.store, splitter_, environment_.counters) {}

void LayoutMigration::Attach(StoreLeaders& leaders) {
  leaders_ = &leaders;
  // A shard's seal binds even if this node's directory does not show that attempt yet.
  for (const auto& leader : leaders_->sections()) leader->SetSealOrder({0, 0});
}

void LayoutMigration::UpdateLayout() {
  const directory::Layout layout = directory::GetLayout(environment_.member.directory());
  const directory::Layout before = std::exchange(layout_, layout);
  if (layout == before) return;
  // Otherwise the node is reading what happened before it started.
  const bool is_live = environment_.member.incarnation() != directory::Incarnation(0);
  // A node that starts in the new layout must serve even if some shard has no leader.
  awaits_routes_ = layout.is_per_shard() && is_live;
  gate_.SetClosed(layout.is_preparing() || awaits_routes_);
  if (!layout.is_per_shard()) {
    const SealOrder order{layout.is_preparing() ? layout.attempt : 0, layout.GetAbortedAttempt()};
    for (const auto& leader : leaders_->sections()) leader->SetSealOrder(order);
    if (!is_live) return;
    log::Info(layout.is_preparing()
                  ? "preparing the change to one leader per shard; store requests are held"
                  : "the change to one leader per shard is postponed; store requests resume",
              {{"attempt", std::uint64_t{layout.attempt}}});
    return;
  }
  environment_.switch_sets();
  // Every shard has its catch-all by now, so a match with this stamp misses none.
  splitter_.SetFirstPerShardStamp(environment_.index.AdvanceStamp());
  if (!is_live) return;
  log::Info("changed to one leader per shard", {{"shards", std::uint64_t{leaders_->shards()}}});
}

void LayoutMigration::Turn(std::uint64_t now_ms) {
  if (!is_per_shard()) {
    Report(now_ms);
  } else if (!leaders_->is_per_shard()) {
    leaders_->MaybeSwitchToPerShard();
  }
  // No leader serves requests before that anyway, and held messages then go only where they must.
  if (awaits_routes_ && environment_.knows_routes()) {
    awaits_routes_ = false;
    gate_.SetClosed(false);
  }
  if (is_per_shard() && !awaits_routes_) complete_.Set(1);
  if (is_per_shard()) gate_.UpdateRouteWait(now_ms);
  gate_.Release(environment_.slice_items);
}

void LayoutMigration::DropRequests() {
  gate_.Clear();
  splitter_.Clear();
}

void LayoutMigration::Report(std::uint64_t now_ms) {
  life::Member& member = environment_.member;
  if (!layout_.is_preparing() && now_ms < next_report_ms_) return;
  if (member.incarnation() == directory::Incarnation(0)) return;
  life::LayoutReport report{member.self(), member.incarnation(), 0, 0};
  if (layout_.is_preparing()) {
    // The gate is closed, so a node that was drained once stays so.
    const bool was_drained =
        reported_.attempt == layout_.attempt && reported_.incarnation == report.incarnation;
    if (!was_drained && !environment_.is_drained()) return;
    report.attempt = layout_.attempt;
    report.sealed_sets = FindSealedSets();
    if (report == reported_ && now_ms < next_report_ms_) return;
  }
  next_report_ms_ = now_ms + kLayoutReportMs;
  const bool is_wanted = environment_.is_wanted && environment_.is_wanted();
  if (is_wanted) MaybeWarnOfDelay(now_ms);
  const bool agrees =
      is_wanted && member.directory().nodes().CommonVersion() >= life::kLeadsByShard;
  if (!layout_.is_preparing() && !agrees) return;
  reported_ = report;
  member.SendToLeader(report);
}

void LayoutMigration::MaybeWarnOfDelay(std::uint64_t now_ms) {
  if (next_warning_ms_ == 0) next_warning_ms_ = now_ms + kLayoutWarningMs;
  if (now_ms < next_warning_ms_) return;
  next_warning_ms_ = UINT64_MAX;
  log::Warn(
      "the cluster has not changed to one leader per shard yet; upgrade every member to "
      "version 0.5.0 or later, and unset cluster.formats",
      {{"formats", std::uint64_t{environment_.member.directory().nodes().CommonVersion().raw()}},
       {"attempts", std::uint64_t{layout_.attempt}}});
}

std::uint16_t LayoutMigration::FindSealedSets() const {
  std::uint32_t sealed = (1U << environment_.founding_sets) - 1;
  for (std::uint32_t shard = 0; shard < leaders_->shards(); ++shard) {
    if (leaders_->shard(shard).sealed_attempt() == layout_.attempt) continue;
    sealed &= ~(1U << (shard % environment_.founding_sets));
  }
  return static_cast<std::uint16_t>(sealed);
}

}  // namespace tern::replica
