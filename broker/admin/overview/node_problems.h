// What one node finds wrong with itself. Pure. The thresholds are those of
// deploy/prometheus/alerts.rules.yml.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ternmq/admin/v1/admin.pb.h"
#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

struct NodeFacts {
  struct Certificate {
    std::string listener;
    std::int64_t not_after_s = 0;  // 0: the listener has only pre-shared keys
    bool has_invalid_files = false;
  };
  struct BridgeQueue {
    std::string bridge;
    ternmq::admin::v1::BridgeQueue queue;
  };

  std::string node;
  std::int64_t now_s = 0;  // since the Unix epoch
  bool is_disk_full = false;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_budget_bytes = 0;
  std::vector<Certificate> certificates;
  std::vector<ternmq::admin::v1::Hook> hooks;
  std::vector<ternmq::admin::v1::Bridge> bridges;
  std::vector<BridgeQueue> bridge_queues;  // in the shards that the node leads
  std::vector<std::string> full_queues;    // client identifiers
  bool has_more_full_queues = false;
};

[[nodiscard]] ternmq::admin::v1::NodeFindings FindNodeProblems(const NodeFacts& facts);

}  // namespace tern::admin
