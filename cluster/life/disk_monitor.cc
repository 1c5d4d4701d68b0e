#include "cluster/life/disk_monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/directory/placement.h"
#include "cluster/life/admission.h"
#include "cluster/life/words.h"
#include "storage/base/log.h"

namespace tern::life {
namespace {

constexpr std::uint64_t kDiskReportIntervalMs = 250;

}  // namespace

DiskMonitor::DiskMonitor(const directory::Directory& directory, directory::NodeId self, Send send)
    : directory_(directory), self_(self), send_(std::move(send)) {}

void DiskMonitor::Turn(const group::WriteTimer& timer, std::uint64_t directory_write_ms,
                       std::uint64_t now_ms) {
  now_ms_ = now_ms;
  latency_ms_ = std::max(timer.GetRecentLatencyMs(), directory_write_ms);
  group::WriteSample sample = timer.sample();
  // While the shards are idle, only the directory's write shows that the disk hangs.
  if (sample.done && directory_write_ms != 0)
    sample = {UINT64_MAX, false, directory_write_ms, directory_write_ms};
  const bool was_demoted = policy_.is_demoted();
  policy_.Update(sample, quorum_ms_, now_ms);
  const bool changed = policy_.is_demoted() != was_demoted;
  if (changed) LogDecision();
  if (now_ms < next_report_ms_ && !changed) return;
  if (changed || policy_.needs_reports()) {
    next_report_ms_ = now_ms + kDiskReportIntervalMs;
    quorum_ms_ = ComputeQuorumLatencyMs();
    BroadcastReport();
  } else {
    quorum_ms_.reset();
  }
}

void DiskMonitor::Receive(const DiskReport& report, std::uint64_t now_ms) {
  const directory::Node* const sender = directory_.nodes().Find(report.node);
  if (sender == nullptr || report.node == self_) return;
  now_ms_ = now_ms;
  peers_.Record(report, now_ms);
  quorum_ms_ = ComputeQuorumLatencyMs();
  if (report.wants_reply) send_(sender->name, EncodeReport(false));
}

bool DiskMonitor::IsDemoted(directory::NodeId node) const {
  return node == self_ ? policy_.is_demoted() : peers_.IsDemoted(node, now_ms_);
}

// The worst of the shards in which this node votes. The first shard has the directory's voters.
std::optional<std::uint64_t> DiskMonitor::ComputeQuorumLatencyMs() const {
  std::optional<std::uint64_t> worst_ms;
  for (const directory::ShardPlace& place : directory_.placement().shards()) {
    std::vector<directory::NodeId> voters;
    for (const directory::Seat& seat : place.seats) {
      if (seat.voter) voters.push_back(seat.node);
    }
    if (std::ranges::find(voters, self_) == voters.end()) continue;
    const std::optional<std::uint64_t> shard_ms = peers_.GetQuorumLatencyMs(voters, self_, now_ms_);
    if (!shard_ms) return std::nullopt;
    worst_ms = std::max(worst_ms.value_or(0), *shard_ms);
  }
  return worst_ms;
}

SharedBytes DiskMonitor::EncodeReport(bool wants_reply) const {
  const auto latency_ms =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(latency_ms_, UINT32_MAX));
  return EncodeWord(DiskReport{self_, latency_ms, policy_.is_demoted(), wants_reply});
}

void DiskMonitor::BroadcastReport() {
  const SharedBytes report = EncodeReport(true);
  // Also to nodes that look down: with a hung disk, this node's directory does not advance.
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (id != self_ && !node.Gone()) send_(node.name, report);
  }
}

void DiskMonitor::LogDecision() {
  demoted_.Set(policy_.is_demoted() ? 1 : 0);
  if (!policy_.is_demoted()) {
    log::Info("this node's disk keeps up with the others again; the node is eligible as a leader",
              {{"write_ms", latency_ms_}});
    return;
  }
  demotions_.Add();
  log::Warn(
      "this node's disk is much slower than those of the other nodes; transferring its leaderships "
      "to them until it recovers. Check the device of node.data_dir",
      {{"write_ms", latency_ms_},
       {"other_nodes_write_ms", quorum_ms_.value_or(0)},
       {"probation_s", policy_.probation_ms() / 1000}});
}

}  // namespace tern::life
