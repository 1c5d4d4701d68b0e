// Counts the work of each store thread under a fixed load per node. Counts do not depend on the
// machine, so they show how a cluster scales that is larger than the machine could run.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace tern::sim::cluster {

enum WorkKind : std::uint8_t {
  kRequests,  // executed as a leader
  kEntries,   // appended to Raft logs, as a leader or a follower
  kFrames,    // sent and received, without those of the route exchange
  kBytes,
  kRouteFrames,
  kRouteBytes,
  kWorkKinds,
};
using Work = std::array<std::uint64_t, kWorkKinds>;

struct WorkloadResult {
  std::string_view name;
  std::vector<Work> threads;
  std::uint64_t operations = 0;  // of all clients; 0 for the idle cluster

  [[nodiscard]] std::uint64_t GetMax(WorkKind kind) const;
  [[nodiscard]] double GetMaxToMean(WorkKind kind) const;
};

// Grows a cluster with two shards per node, waits until it is balanced, and runs each workload for
// the same time.  Throws Unreached.
[[nodiscard]] std::vector<WorkloadResult> CountWork(std::uint32_t nodes);

// Prints a Markdown table with these cluster sizes. True if the busiest thread's requests and
// entries stay within 1.5 times the mean, and within 1.5 times those of the first size.
[[nodiscard]] bool ReportWork(std::span<const std::uint32_t> sizes);

}  // namespace tern::sim::cluster
