// What one node finds wrong with itself. Pure. A problem begins at the threshold of its alert in
// deploy/prometheus/alerts.rules.yml.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/tenancy/usage/figures.h"
#include "ternmq/admin/v1/admin.pb.h"
#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

struct NodeFacts {
  // The oldest unanswered request to a shard, a shard thread or a peer.
  struct Wait {
    // A failover takes less.
    [[nodiscard]] bool is_stuck() const { return age_s > 10; }

    double age_s = 0;
    std::string peer;    // that owes the response; empty: this node
    std::string target;  // "shard 3, led by node b"
    bool is_for_own_thread = false;
  };
  // A certificate or CRL that is due for renewal.
  struct Expiry {
    std::string subject_type;
    std::string subject;
    std::string text;
    bool is_critical = false;
  };
  struct BridgeQueue {
    std::string bridge;
    ternmq::admin::v1::BridgeQueue queue;
  };

  std::string node;
  std::int64_t now_s = 0;  // since the Unix epoch
  bool has_lease = true;
  std::string unready_reason;  // a hung thread, closed listeners and the like; empty if none
  bool is_disk_full = false;
  bool has_disk_alarm = false;
  std::string stream_excess;    // why the streams do not fit the disk; empty if they do
  bool is_memory_high = false;  // publishers get backpressure
  bool is_memory_full = false;
  std::vector<Wait> waits;             // the longest first
  std::vector<std::string> reachable;  // see NodeFindings
  std::vector<std::string> broken_links;
  std::vector<Expiry> expiring;
  std::vector<std::string> invalid_tls_listeners;
  std::vector<ternmq::admin::v1::Hook> hooks;
  std::vector<ternmq::admin::v1::Bridge> bridges;
  std::vector<BridgeQueue> bridge_queues;  // in the shards that the node leads
  std::vector<std::string> full_queues;    // client identifiers
  bool has_more_full_queues = false;
  bool is_auth_breaker_open = false;
  std::map<std::string, std::string> unapplied_definitions;  // why, by stream or queue
  // These count from the node's start.
  std::map<std::string, std::uint64_t> drops;  // by reason
  // By tenant with quotas, and by tenancy::Quota. A rate counts pauses.
  std::map<std::string, std::array<std::uint64_t, tenancy::kQuotaKeys.size()>> quota_rejections;
  std::string catch_up;  // its progress; empty once the replicas have caught up
  std::uint64_t discarded_snapshots = 0;
  // What each has reached, in words: max_stored_bytes, and the other quotas.
  std::map<std::string, std::string> full_tenants;
  std::map<std::string, std::string> tenants_at_quota;
  std::map<std::string, std::string> tenants_over_share;
  std::map<std::string, std::string> unknown_tenants;  // by listener
  bool has_refused_files = false;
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
