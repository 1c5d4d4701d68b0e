// Reads this node's part of the overview: its resources, its counters and its share of the totals.
//
// Any thread that may wait for the store's loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "broker/admin/handlers/status_calls.h"
#include "broker/admission/memory_watch.h"
#include "broker/config/settings.h"
#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

class NodeReporter {
 public:
  // `settings`, `memory` and what `sources` refers to must outlive the reporter.
  NodeReporter(StatusSources sources, const config::Node& settings,
               const admission::MemoryWatch& memory);

  [[nodiscard]] const std::string& name() const { return sources_.calls.name(); }
  [[nodiscard]] bool HasLease() const;

  // Sets everything but `cpu` and `peak_sessions`. False if the store's loop does not respond.
  [[nodiscard]] bool ReadReport(ternmq::admin::v1::NodeReport& report) const;
  // Sets `shards`, and adds the members as this node's directory has them, without reports. False
  // if the store's loop does not respond.
  [[nodiscard]] bool ReadMembers(ternmq::admin::v1::GetOverviewResponse& overview) const;

 private:
  void ReadResources(ternmq::admin::v1::NodeReport& report) const;

  const StatusSources sources_;
  const config::Node& settings_;
  const admission::MemoryWatch& memory_;
  const std::uint32_t cpus_;
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
};

}  // namespace tern::admin
