// Decides whether this node is demoted for its slow disk: it then leads only what no other node
// can. See "Slow disks" in README.md. Pure; time is in milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/directory/types.h"
#include "cluster/group/write_latency.h"

namespace tern::life {

// What a node says about its disk. Since version 9.
struct DiskReport {
  directory::NodeId node;
  std::uint32_t latency_ms = 0;  // group::WriteTimer::GetRecentLatencyMs()
  bool demoted = false;
  bool wants_reply = false;
};

// The last report of each other node.
class PeerDisks {
 public:
  static constexpr std::uint64_t kReportLifetimeMs = 3000;

  void Record(const DiskReport& report, std::uint64_t now_ms) {
    reports_[report.node] = {report, now_ms};
  }
  [[nodiscard]] bool IsDemoted(directory::NodeId node, std::uint64_t now_ms) const;
  // How long a commit among `voters` takes without `self`. Nothing: the others that report are no
  // majority, or all of them are demoted.
  [[nodiscard]] std::optional<std::uint64_t> GetQuorumLatencyMs(
      std::span<const directory::NodeId> voters, directory::NodeId self,
      std::uint64_t now_ms) const;

 private:
  struct Received {
    DiskReport report;
    std::uint64_t at_ms = 0;
  };

  [[nodiscard]] const DiskReport* FindReport(directory::NodeId node, std::uint64_t now_ms) const;

  std::map<directory::NodeId, Received> reports_;
};

class DemotionPolicy {
 public:
  // A write counts if it takes so many times as long as a commit without this node.
  static constexpr std::uint64_t kSlowerFactor = 3;
  // How long the disk has to be healthy before the demotion ends. Doubles with each relapse.
  static constexpr std::uint64_t kProbationMs = 30'000;
  // A demotion that begins later than this after the last one is no relapse.
  static constexpr std::uint64_t kProbationMaxMs = 960'000;

  // Once per turn. `quorum_ms`: see PeerDisks::GetQuorumLatencyMs().
  void Update(const group::WriteSample& sample, std::optional<std::uint64_t> quorum_ms,
              std::uint64_t now_ms);

  [[nodiscard]] bool is_demoted() const { return demoted_; }
  // The decision needs the other nodes' reports, or they need this one's.
  [[nodiscard]] bool needs_reports() const { return demoted_ || absolute_.is_suspect(); }
  [[nodiscard]] std::uint64_t probation_ms() const { return probation_ms_; }

 private:
  group::SlowWriteDetector absolute_;
  group::SlowWriteDetector relative_;  // to the other nodes
  bool demoted_ = false;
  std::uint64_t probation_ms_ = kProbationMs;
  std::uint64_t probation_end_ms_ = 0;  // 0: never demoted
};

}  // namespace tern::life
