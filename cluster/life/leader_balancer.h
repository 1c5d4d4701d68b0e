// Moves the leadership of each shard to its preferred leader.
//
// Every shard thread runs one and acts on its own replicas only: the preferred leader campaigns,
// and any other leader transfers to it. At format 12, the only shard of a cluster follows the
// directory's leader. A broken link starts elections without waiting for a timeout.
// It also watches the leaders of quiet groups, which send no heartbeats (README.md).
//
// Home: the thread of the host.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/group/host.h"
#include "cluster/life/campaigns.h"
#include "cluster/life/member.h"

namespace tern::life {

class LeaderBalancer {
 public:
  struct Environment {
    Member& member;
    std::function<bool(NodeId)> is_linked;
    // Whether a replica on this node has diverged and awaits a snapshot.
    std::function<bool()> is_resyncing;
  };

  explicit LeaderBalancer(Environment environment);
  // Before the first turn.
  void Attach(group::Host& host) { host_ = &host; }

  // Nodes or replicas have changed in the directory.
  void UpdatePlacement();
  // In every turn, before GetPreferredLeader() and Balance(). True if a node has failed or
  // recovered, so that Balance() is due.
  [[nodiscard]] bool RankNodes();
  // Campaigns and transfers; up to twenty times a second.
  void Balance(std::uint64_t now_ms, bool is_stopping);
  void OnLinkDown(const std::string& name, std::uint64_t now_ms);
  // The directory has a leader in a new term, which the only shard follows.
  void OnDirectoryLeader(NodeId leader);

  [[nodiscard]] bool follows_directory() const;
  // 0 if none is known.
  [[nodiscard]] NodeId GetPreferredLeader(std::uint32_t shard) const;
  // Whether this node is to serve the shard: as its preferred leader, or until that one can.
  [[nodiscard]] bool DecideToLead(std::uint32_t shard);
  // kNoReplica if the node has none in that group.
  [[nodiscard]] raft::ReplicaId FindReplica(NodeId node, raft::GroupId group) const;
  // Whether this node leads a shard that another node could lead.
  [[nodiscard]] bool HasLeadershipToTransfer() const;

 private:
  // From worst to best. A draining or leaving node leads only shards that no other node can.
  enum class Rank : std::uint8_t { kIneligible, kDraining, kAvoided, kEligible };
  struct Recheck {
    std::uint64_t at_ms = 0;
    std::optional<raft::Term> directory_term;  // in which the node led the directory
  };
  struct Transfer {
    NodeId to;
    std::uint64_t at_ms = 0;
  };

  [[nodiscard]] Rank RankNode(const directory::Node& node) const;
  [[nodiscard]] NodeId ChooseByRank(std::uint32_t shard) const;
  // This node leads the shard, and `preferred` lacks too much of its log to take over at once, or
  // might not win the election.
  [[nodiscard]] bool KeepsLeadership(std::uint32_t shard, NodeId preferred) const;
  [[nodiscard]] bool DoubtsSuccessor(std::uint32_t shard, NodeId successor) const;
  [[nodiscard]] NodeId ChooseSuccessor(raft::GroupId group, NodeId preferred) const;
  void BalanceShard(std::uint32_t shard, std::uint64_t now_ms);
  void WatchQuietGroup(raft::GroupId group, bool allows_quiet);
  void RecheckLinks(std::uint64_t now_ms);
  void Suspect(const directory::Node& node, bool led_directory);
  // In the shards that `node` leads.
  void HastenElections(NodeId node);

  const Environment environment_;
  Member& member_;
  const ShardRange range_;
  group::Host* host_ = nullptr;
  directory::FormatVersion format_ = directory::kOldestWrittenFormat;
  // By shard, in order of preference; empty until the directory is known.
  std::vector<std::vector<NodeId>> candidates_;
  std::array<Rank, directory::kNodesMax> ranks_{};  // by directory::PlaceOf()
  std::vector<NodeId> failed_;                      // ineligible or demoted
  std::vector<NodeId> failed_before_;
  // By shard: since when it has had no leader; 0 if it has one.
  std::vector<std::uint64_t> leaderless_since_ms_;
  std::vector<bool> leads_;  // by shard: the last result of DecideToLead()
  // By shard: the last transfer from this node, while it is too recent to be repeated.
  std::vector<Transfer> recent_transfers_;
  std::map<raft::GroupId, Campaigns> campaigns_;
  std::map<NodeId, Recheck> rechecks_;
  NodeId directory_leader_;  // the last one
};

}  // namespace tern::life
