// What one node finds wrong with itself. Pure. The thresholds are those of
// deploy/prometheus/alerts.rules.yml.
#pragma once

#include <cstdint>
#include <map>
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
  bool is_auth_breaker_open = false;
  std::map<std::string, std::string> unapplied_definitions;  // why, by stream or queue
  // These count from the node's start.
  std::map<std::string, std::uint64_t> drops;  // by reason
  std::uint64_t failed_reloads = 0;
};

// Finds the problems that show as a growing counter. Each stays listed for a minute.
class CounterProblems {
 public:
  static constexpr std::int64_t kListedSeconds = 60;

  void Check(const NodeFacts& facts, ternmq::admin::v1::NodeFindings& findings);

 private:
  struct Seen {
    std::uint64_t count = 0;
    std::int64_t until_s = 0;
  };
  std::map<std::string, Seen> seen_;
};

[[nodiscard]] ternmq::admin::v1::NodeFindings FindNodeProblems(const NodeFacts& facts);

}  // namespace tern::admin
