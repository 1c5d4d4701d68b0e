// Moves the leadership of each shard to the preferred leader of its shard set.
//
// Every node runs one and acts on its own replicas only: the preferred leader campaigns, and any
// other leader transfers to it. In the founding layout set 0 follows the directory's leader; with
// one set per shard no set does. A broken link starts elections without waiting for a timeout.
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
    std::uint16_t shards = 0;
    std::uint16_t founding_sets = 1;
    std::function<bool(NodeId)> is_linked;
    // Whether a replica on this node has diverged and awaits a snapshot.
    std::function<bool()> is_resyncing;
    // The link to this node broke, so its process may have ended.
    std::function<void(const directory::Node&)> on_suspect;
  };

  explicit LeaderBalancer(Environment environment);
  // Before the first turn.
  void Attach(group::Host& host) { host_ = &host; }

  // Nodes, replicas or the layout have changed in the directory.
  void UpdatePlacement();
  // In every turn, before GetPreferredLeader() and Balance().
  void RankNodes();
  // Campaigns and transfers; some twenty times a second.
  void Balance(std::uint64_t now_ms);
  void OnLinkDown(const std::string& name, std::uint64_t now_ms);
  // The directory has a leader in a new term, which set 0 follows.
  void OnDirectoryLeader(NodeId leader);

  [[nodiscard]] bool FollowsDirectory(std::uint32_t set) const {
    return set == 0 && !is_per_shard_;
  }
  // 0 if none is known.
  [[nodiscard]] NodeId GetPreferredLeader(std::uint32_t set) const;
  // Whether this node is to serve the set: as its preferred leader, or while that one catches up.
  [[nodiscard]] bool DecideToLead(std::uint32_t set);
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

  [[nodiscard]] Rank RankNode(const directory::Node& node) const;
  [[nodiscard]] NodeId ChooseByRank(std::uint32_t set) const;
  // This node leads the shard, and `preferred` lacks too much of its log to take over at once.
  [[nodiscard]] bool AwaitsCatchUp(std::uint32_t shard, NodeId preferred) const;
  void BalanceSet(std::uint32_t set, std::uint64_t now_ms);
  void BalanceDirectory(std::uint64_t now_ms);
  void RecheckLinks(std::uint64_t now_ms);
  void Suspect(const directory::Node& node, bool led_directory);
  // In every `step`th group from `first_group` on, if `node` leads it.
  void HastenElections(NodeId node, std::uint64_t first_group, std::uint64_t step);

  const Environment environment_;
  Member& member_;
  group::Host* host_ = nullptr;
  std::uint32_t sets_;
  bool is_per_shard_ = false;
  // By set, in order of preference; empty until the directory is known.
  std::vector<std::vector<NodeId>> candidates_;
  std::array<Rank, directory::kNodesMax> ranks_{};  // by directory::PlaceOf()
  // By set: since when one of its shards has had no leader; 0 if all have one.
  std::vector<std::uint64_t> leaderless_since_ms_;
  std::vector<bool> leads_;  // by set: the last result of DecideToLead()
  std::map<raft::GroupId, Campaigns> campaigns_;
  std::map<NodeId, Recheck> rechecks_;
  NodeId directory_leader_;               // the last one
  std::uint64_t misplaced_since_ms_ = 0;  // this node leads the directory and should not
};

}  // namespace tern::life
