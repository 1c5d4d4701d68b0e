#include "cluster/life/demotion_policy.h"

#include <algorithm>

namespace tern::life {

const DiskReport* PeerDisks::FindReport(directory::NodeId node, std::uint64_t now_ms) const {
  const auto found = reports_.find(node);
  const bool fresh = found != reports_.end() && now_ms < found->second.at_ms + kReportLifetimeMs;
  return fresh ? &found->second.report : nullptr;
}

bool PeerDisks::IsDemoted(directory::NodeId node, std::uint64_t now_ms) const {
  const DiskReport* const report = FindReport(node, now_ms);
  return report != nullptr && report->demoted;
}

std::optional<std::uint64_t> PeerDisks::GetQuorumLatencyMs(
    std::span<const directory::NodeId> voters, directory::NodeId self, std::uint64_t now_ms) const {
  std::vector<std::uint64_t> latencies;
  bool has_successor = false;
  for (const directory::NodeId node : voters) {
    const DiskReport* const report = node == self ? nullptr : FindReport(node, now_ms);
    if (report == nullptr) continue;
    latencies.push_back(report->latency_ms);
    has_successor = has_successor || !report->demoted;
  }
  const std::size_t majority = voters.size() / 2 + 1;
  if (!has_successor || latencies.size() < majority) return std::nullopt;
  std::ranges::sort(latencies);
  return latencies[majority - 1];
}

void DemotionPolicy::Update(const group::WriteSample& sample,
                            std::optional<std::uint64_t> quorum_ms, std::uint64_t now_ms) {
  absolute_.Update(sample, now_ms);
  relative_.Update(
      sample, now_ms,
      quorum_ms ? std::max(group::SlowWriteDetector::kSlowWriteMs, kSlowerFactor * *quorum_ms)
                : UINT64_MAX);
  if (!demoted_ && relative_.is_slow()) {
    const bool relapse = probation_end_ms_ != 0 && now_ms < probation_end_ms_ + kProbationMaxMs;
    probation_ms_ = relapse ? std::min(2 * probation_ms_, kProbationMaxMs) : kProbationMs;
    demoted_ = true;
  }
  if (!demoted_) return;
  // A slow disk has not recovered just because there is nothing to compare it with.
  if (relative_.is_slow() || (!quorum_ms && absolute_.is_slow())) {
    probation_end_ms_ = now_ms + probation_ms_;
  }
  demoted_ = now_ms < probation_end_ms_;
}

}  // namespace tern::life
