// Reads this node's part of the overview: its resources, its counters, its share of the totals and
// its problems.
//
// Any thread that may wait for the store's loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "broker/admin/handlers/status_calls.h"
#include "broker/admin/overview/node_problems.h"
#include "broker/admin/streams/stream_problems.h"
#include "broker/admission/memory_watch.h"
#include "broker/config/settings.h"
#include "broker/sink/sinks.h"
#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

class NodeReporter {
 public:
  // `settings`, `memory` and what `sources` refers to must outlive the reporter.
  // `read_services` sets the facts about certificates, logins, hooks and bridges, without waiting.
  NodeReporter(StatusSources sources, const config::Node& settings,
               const admission::MemoryWatch& memory, const sink::Sinks& sinks,
               std::function<void(NodeFacts&)> read_services);

  [[nodiscard]] const std::string& name() const { return sources_.calls.name(); }
  [[nodiscard]] bool HasLease() const;

  // Sets everything but `cpu` and `peak_sessions`. False if the store's loop does not respond.
  [[nodiscard]] bool ReadReport(ternmq::admin::v1::NodeReport& report) const;
  // Sets `shards`, and adds the members as this node's directory has them, without reports. False
  // if the store's loop does not respond.
  [[nodiscard]] bool ReadMembers(ternmq::admin::v1::GetOverviewResponse& overview) const;

  // These two do not wait for the store's loop.
  [[nodiscard]] ternmq::admin::v1::NodeFindings FindProblems(
      std::vector<NodeFacts::BridgeQueue> bridge_queues) const;
  [[nodiscard]] std::uint64_t CountUnderReplicatedShards() const;

 private:
  void ReadResources(ternmq::admin::v1::NodeReport& report) const;

  const StatusSources sources_;
  const config::Node& settings_;
  const admission::MemoryWatch& memory_;
  const sink::Sinks& sinks_;
  const std::function<void(NodeFacts&)> read_services_;
  struct GuardedCounters {
    std::mutex mutex;
    CounterProblems problems;
    StreamProblems stream_problems;
  };
  const std::shared_ptr<GuardedCounters> counters_ = std::make_shared<GuardedCounters>();
  const std::uint32_t cpus_;
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
};

}  // namespace tern::admin
