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

// Summed over all nodes.
struct RouteWork {
  std::uint64_t frames = 0;  // of any kind
  std::uint64_t route_frames = 0;
  std::uint64_t routes = 0;   // sent
  std::uint64_t scanned = 0;  // entries of the index
};

// Devices that each subscribe to `command/ID`, in the same cluster.
struct FleetWork {
  std::uint64_t devices = 0;  // of each kind
  RouteWork durable;          // when the shards have their templates
  RouteWork clean;
  RouteWork crash;  // of a node, with both fleets
};
[[nodiscard]] FleetWork CountFleetWork(std::uint32_t nodes);

// Prints a Markdown table with these cluster sizes. True if the busiest thread's requests and
// entries stay within 1.5 times the mean, and within 1.5 times those of the first size.
[[nodiscard]] bool ReportWork(std::span<const std::uint32_t> sizes);

}  // namespace tern::sim::cluster
