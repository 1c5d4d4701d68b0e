// Tells whether this node reaches a quorum, from the state of its links. The directory cannot:
// without a quorum it no longer declares nodes down.
//
// Life: made by the node; outlives the store's last turn. The const methods may be called from any
// thread, the others from the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/admin/metrics.h"
#include "broker/store/loop/shard_loop.h"
#include "broker/store/membership/cluster_membership.h"

namespace tern::admin {

struct QuorumStatus {
  // Too few of the directory's voters are reachable, and the serving lease has expired.
  bool lost = false;
  // What is wrong and what to do. Also set if only a shard has lost its quorum.
  std::string problem;
  std::vector<std::string> reachable;    // other members, by name
  std::vector<std::string> unreachable;  // likewise
  std::int64_t wrongly_up = 0;           // if `lost`: unreachable, but up in the directory
  std::int64_t wrongly_alive = 0;        // likewise, up or joining
  std::int64_t under_replicated = 0;     // if `lost`: shards with an unreachable voter
};

class QuorumWatch {
 public:
  QuorumWatch(const replica::ClusterEnvironment& cluster, replica::ShardLoop& store)
      : cluster_(cluster), store_(store) {}

  // Call at least once a second while the store runs: refreshes the membership and logs changes.
  // `rejection` is why another node rejects this one, if any does.
  void Poll(const std::string& rejection);

  [[nodiscard]] QuorumStatus GetStatus() const;
  // The members with which a lane is down, or whose link the probes have found bad.
  [[nodiscard]] std::vector<std::string> ListBrokenLinks() const;
  // For a node without a serving lease.
  [[nodiscard]] std::string ExplainMissingLease() const;

  [[nodiscard]] std::vector<std::string> GetPeerAddresses() const;
  // Whether a node of another cluster has rejected a link since the last call.
  [[nodiscard]] bool TakeForeignRejection();

  // Adds the current values; for a collector.
  void AddMetrics(Metrics& metrics) const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Members {
    struct Peer {
      std::string name;
      std::string address;
      bool up = false;
      bool alive = false;
      bool has_bad_link = false;
    };
    std::vector<Peer> peers;
    // Names of the voters of the directory, then of each shard that has replicas of its own.
    // An empty name is a voter that has left or was replaced.
    std::vector<std::vector<std::string>> voters;
  };

  // On the store's loop.
  [[nodiscard]] Members ReadMembers() const;
  // Why peers refuse this node's boot number; empty if they do not. May end the process.
  [[nodiscard]] std::string CheckBootRejections();
  [[nodiscard]] bool HasRefusedOlderPeer(Clock::time_point now);
  void LogChanges(const QuorumStatus& status, Clock::time_point now);

  const replica::ClusterEnvironment& cluster_;
  replica::ShardLoop& store_;

  mutable std::mutex mutex_;
  Members members_;
  std::string rejection_;
  bool refreshing_ = false;

  // The main thread's.
  Clock::time_point next_poll_;
  std::optional<Clock::time_point> problem_since_;
  Clock::time_point next_reminder_;
  std::string logged_;
  std::uint64_t foreign_rejections_ = 0;
  std::uint64_t version_refusals_ = 0;
  Clock::time_point older_peer_until_;
  std::uint64_t settled_boot_rejections_ = 0;  // before this node last had a lease
};

}  // namespace tern::admin
