// Runs the DemotionPolicy of this node: exchanges disk reports with the other nodes, and logs and
// counts the decisions. Nothing is sent while all disks are healthy. Home: the member's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cluster/directory/directory.h"
#include "cluster/group/write_latency.h"
#include "cluster/life/demotion_policy.h"
#include "storage/base/counter.h"
#include "storage/base/shared_bytes.h"

namespace tern::life {

class DiskMonitor {
 public:
  // May be lost.
  using Send = std::function<void(const std::string& node, SharedBytes bytes)>;

  // `directory` outlives the monitor.
  DiskMonitor(const directory::Directory& directory, directory::NodeId self, Send send);

  // After each Host::Receive(). `directory_write_ms`: see DirectoryView::slow_write_ms.
  void Turn(const group::WriteTimer& timer, std::uint64_t directory_write_ms, std::uint64_t now_ms);
  void Receive(const DiskReport& report, std::uint64_t now_ms);

  // This node or another one.
  [[nodiscard]] bool IsDemoted(directory::NodeId node) const;

  // Any thread.
  [[nodiscard]] const Gauge& demoted() const { return demoted_; }
  [[nodiscard]] const Counter& demotions() const { return demotions_; }

 private:
  [[nodiscard]] std::optional<std::uint64_t> ComputeQuorumLatencyMs() const;
  [[nodiscard]] SharedBytes EncodeReport(bool wants_reply) const;
  void BroadcastReport();
  void LogDecision();

  const directory::Directory& directory_;
  const directory::NodeId self_;
  const Send send_;
  PeerDisks peers_;
  DemotionPolicy policy_;
  std::optional<std::uint64_t> quorum_ms_;
  std::uint64_t latency_ms_ = 0;
  std::uint64_t now_ms_ = 0;
  std::uint64_t next_report_ms_ = 0;
  Gauge demoted_;
  Counter demotions_;
};

}  // namespace tern::life
