#include "cluster/directory/sections.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace tern::directory {
namespace {

// Bound the entries that one plan proposes, and the time that it takes.
constexpr std::size_t kPlannedChangesMax = 64;
constexpr std::size_t kOptionalMovesMax = 4;

struct PlanNode : Candidate {
  int load = 0;            // shards that it will host when the moves under way are complete
  bool hosts = false;      // any shard, now
  bool receiving = false;  // a copy
};

struct PlanReplica {
  PlanNode* host = nullptr;
  bool votes = false;
  bool removing = false;
  bool surplus = false;  // will be removed, because the shard has too many

  [[nodiscard]] bool Stays() const { return !removing && !host->leaving; }
  [[nodiscard]] bool IsLearner() const { return !removing && !votes; }
};

struct PlanShard {
  Section section;
  std::vector<PlanReplica> replicas;
  PlanNode* first_surplus = nullptr;
  bool has_quorum = true;
  bool planned = false;  // the plan has a change for it

  [[nodiscard]] bool IsIdle() const {
    return !planned && std::ranges::none_of(
                           replicas, [](const PlanReplica& replica) { return !replica.votes; });
  }
  [[nodiscard]] bool Contains(const PlanNode& node) const {
    return std::ranges::find(replicas, &node, &PlanReplica::host) != replicas.end();
  }
  [[nodiscard]] std::size_t CountStaying() const {
    return static_cast<std::size_t>(std::ranges::count_if(replicas, &PlanReplica::Stays));
  }
  [[nodiscard]] std::size_t CountHealthy() const {
    return static_cast<std::size_t>(std::ranges::count_if(replicas, [](const PlanReplica& replica) {
      return replica.Stays() && !replica.host->overdue;
    }));
  }
  // Replicas that will remain in the zone of `node`, other than its own and that on `ignored`.
  [[nodiscard]] int CountInZone(const PlanNode& node, const PlanNode* ignored = nullptr) const {
    if (node.zone.empty()) return 0;
    return static_cast<int>(std::ranges::count_if(replicas, [&](const PlanReplica& replica) {
      const PlanNode* const host = replica.host;
      return host != &node && host != ignored && replica.Stays() && !replica.surplus &&
             !host->overdue && host->zone == node.zone;
    }));
  }
  [[nodiscard]] bool HasQuorumWithout(const PlanNode& node) const {
    std::size_t others = 0;
    std::size_t up = 0;
    for (const PlanReplica& replica : replicas) {
      if (replica.host == &node || !replica.votes) continue;
      ++others;
      if (replica.host->up) ++up;
    }
    return up * 2 > others;
  }
};

class PlacementPlanner {
 public:
  PlacementPlanner(const Placement& placement, std::size_t replication_factor,
                   std::span<const Candidate> candidates)
      : placement_(placement), factor_(replication_factor), shards_(placement.shards().size()) {
    for (const Candidate& candidate : candidates) nodes_[candidate.node] = {candidate};
    for (std::size_t number = 0; number < shards_.size(); ++number) ReadShard(number);
    for (PlanShard& shard : shards_) MarkSurplus(shard);
    large_outage_ = IsLargeOutage();
  }

  [[nodiscard]] PlacementPlan Run() {
    for (PlanShard& shard : shards_) PlanRemoval(shard);
    for (PlanShard& shard : shards_) PlanAddition(shard);
    for (std::size_t moves = 0; moves < kOptionalMovesMax && !large_outage_; ++moves) {
      if (!PlanOptionalMove()) break;
    }
    std::erase_if(plan_.changes, [this](const PlannedChange& planned) {
      return placement_.IsFrozen(planned.change.section.number);
    });
    if (plan_.changes.size() > kPlannedChangesMax) plan_.changes.resize(kPlannedChangesMax);
    return std::move(plan_);
  }

 private:
  // What a move gains: fewer replicas in one zone, fewer on arbiters, a more even load.
  using Gain = std::tuple<int, int, int>;

  struct Move {
    Gain gain;
    PlanShard* shard = nullptr;
    PlanNode* target = nullptr;
  };

  // A node that is no candidate has left or was replaced.
  PlanNode& GetNode(NodeId id) {
    const auto found = nodes_.find(id);
    if (found != nodes_.end()) return found->second;
    return nodes_[id] = {Candidate{id, false, true}};
  }

  void ReadShard(std::size_t number) {
    PlanShard& shard = shards_[number];
    shard.section = placement_.GetSection(number);
    const ShardPlace& place = placement_.shards()[number];
    std::size_t voters_up = 0;
    for (const Seat& seat : place.seats) {
      PlanNode& node = GetNode(seat.node);
      shard.replicas.push_back({&node, seat.IsLastingVoter(), seat.leaving});
      if (seat.voter && node.up) ++voters_up;
    }
    shard.has_quorum = voters_up * 2 > place.Voters();
    for (const PlanReplica& replica : shard.replicas) {
      if (replica.removing) continue;
      ++replica.host->load;
      replica.host->hosts = true;
      // Without a quorum the copy stands still, and must not hold up those of other shards.
      if (shard.has_quorum && replica.IsLearner()) replica.host->receiving = true;
    }
  }

  // A third of the nodes or more are down. Copying would then load the others with more data just
  // when they have taken over the clients. Down nodes without replicas do not count, or every
  // completed repair would make the next one less likely.
  [[nodiscard]] bool IsLargeOutage() const {
    std::size_t up = 0;
    std::size_t down = 0;
    for (const auto& [id, node] : nodes_) {
      if (node.leaving) continue;
      if (node.up) ++up;
      if (!node.up && node.hosts) ++down;
    }
    return down * 3 >= up + down;
  }

  void MarkSurplus(PlanShard& shard) {
    const auto rank = [&shard](const PlanNode& node) {
      const int load = shard.section.number == 0 ? 0 : node.load;
      const bool down = !node.up && !node.restarting;
      return std::tuple(node.overdue, down, shard.CountInZone(node), node.arbiter, load, node.node);
    };
    for (std::size_t staying = shard.CountStaying(); staying > factor_; --staying) {
      PlanReplica* worst = nullptr;
      for (PlanReplica& replica : shard.replicas) {
        if (!replica.Stays() || replica.surplus) continue;
        if (worst == nullptr || rank(*replica.host) > rank(*worst->host)) worst = &replica;
      }
      if (worst == nullptr) return;
      worst->surplus = true;
      --worst->host->load;
      if (shard.first_surplus == nullptr) shard.first_surplus = worst->host;
    }
  }

  // False if a shard would be left without a voter.
  bool RemoveReplica(PlanShard& shard, const PlanNode& node, MoveReason reason) {
    if (!placement_.HasOtherVoter(shard.section, node.node)) return false;
    plan_.changes.push_back({{shard.section, node.node, false}, reason});
    shard.planned = true;
    return true;
  }

  void AddReplica(PlanShard& shard, PlanNode& node, MoveReason reason) {
    plan_.changes.push_back({{shard.section, node.node, true}, reason});
    shard.planned = true;
    node.receiving = true;
    shard.replicas.push_back({&node});
    ++node.load;
    if (shard.first_surplus == nullptr) MarkSurplus(shard);
  }

  void PlanRemoval(PlanShard& shard) {
    // These cannot wait for a successor: they will never vote again, or hold up the shard's
    // changes.
    for (const PlanReplica& replica : shard.replicas) {
      const PlanNode& node = *replica.host;
      const bool learner = replica.IsLearner();
      const bool useless = node.up ? learner && node.leaving && shard.HasQuorumWithout(node)
                                   : !replica.removing && (learner || node.leaving);
      const MoveReason reason = node.leaving ? MoveReason::kNodeLeaves : MoveReason::kLearnerDown;
      if (useless && RemoveReplica(shard, node, reason)) return;
    }
    if (!shard.IsIdle()) return;
    for (const PlanReplica& replica : shard.replicas) {
      const PlanNode& node = *replica.host;
      if (!node.leaving || !shard.HasQuorumWithout(node)) continue;
      const bool awaits_successor = NeedsReplica(shard) && FindTarget(shard) != nullptr;
      if (!awaits_successor && RemoveReplica(shard, node, MoveReason::kNodeLeaves)) return;
    }
    const PlanNode* const surplus = shard.first_surplus;
    if (surplus == nullptr || !shard.HasQuorumWithout(*surplus)) return;
    // A restart is not worth a copy, and the shard is safer with all its replicas meanwhile.
    const bool restarts = std::ranges::any_of(
        shard.replicas, [](const PlanReplica& replica) { return replica.host->restarting; });
    if (restarts && !surplus->overdue) return;
    RemoveReplica(shard, *surplus, surplus->overdue ? MoveReason::kRepair : MoveReason::kSurplus);
  }

  [[nodiscard]] bool NeedsReplica(const PlanShard& shard) const {
    return (large_outage_ ? shard.CountStaying() : shard.CountHealthy()) < factor_;
  }

  [[nodiscard]] static bool CanHost(const PlanNode& node, const PlanShard& shard) {
    return node.up && !node.leaving && !shard.Contains(node);
  }

  // The result may be receiving another shard: waiting for it beats a worse zone or an arbiter.
  [[nodiscard]] PlanNode* FindTarget(const PlanShard& shard) {
    const auto rank = [&shard](const PlanNode& node) {
      return std::tuple(shard.CountInZone(node), node.arbiter, node.receiving, node.load);
    };
    PlanNode* best = nullptr;
    for (auto& [id, node] : nodes_) {
      if (CanHost(node, shard) && (best == nullptr || rank(node) < rank(*best))) best = &node;
    }
    return best;
  }

  void PlanAddition(PlanShard& shard) {
    if (shard.planned) return;
    const std::size_t healthy = shard.CountHealthy();
    if (healthy >= factor_) return;
    const bool repairs = healthy < shard.CountStaying();
    if (!shard.has_quorum) {
      if (repairs) plan_.obstacle = RepairObstacle::kNoQuorum;
      return;
    }
    if (!shard.IsIdle()) return;
    PlanNode* const target = FindTarget(shard);
    if (target == nullptr || !NeedsReplica(shard)) {
      const RepairObstacle obstacle =
          target == nullptr ? RepairObstacle::kNoSpareNode : RepairObstacle::kLargeOutage;
      if (repairs) plan_.obstacle = std::max(plan_.obstacle, obstacle);
      return;
    }
    if (target->receiving) return;
    const bool has_leaver = shard.CountStaying() < shard.replicas.size();
    const MoveReason otherwise = has_leaver ? MoveReason::kNodeLeaves : MoveReason::kTooFew;
    AddReplica(shard, *target, repairs ? MoveReason::kRepair : otherwise);
  }

  // No target: no move gains anything, or the best target is receiving another shard.
  [[nodiscard]] Move FindBestMove(PlanShard& shard) {
    Move best;
    const bool settled = shard.IsIdle() && shard.replicas.size() == factor_ &&
                         std::ranges::all_of(shard.replicas, [](const PlanReplica& replica) {
                           return replica.Stays() && replica.host->up;
                         });
    if (!settled) return best;
    for (const PlanReplica& replica : shard.replicas) {
      const PlanNode& source = *replica.host;
      const int in_zone = shard.CountInZone(source);
      for (auto& [id, target] : nodes_) {
        const int load_gain = shard.section.number == 0 ? 0 : source.load - target.load - 1;
        if (in_zone == 0 && !source.arbiter && load_gain <= 0) continue;
        if (!CanHost(target, shard)) continue;
        const Gain gain(in_zone - shard.CountInZone(target, &source),
                        (source.arbiter ? 1 : 0) - (target.arbiter ? 1 : 0), load_gain);
        const bool frees = gain == best.gain && best.target != nullptr && best.target->receiving;
        if (gain > best.gain || frees) best = {gain, &shard, &target};
      }
    }
    return best.target == nullptr || best.target->receiving ? Move() : best;
  }

  // Only adds the target. MarkSurplus() picks the source by the same measure.
  bool PlanOptionalMove() {
    Move best;
    for (PlanShard& shard : shards_) {
      const Move move = FindBestMove(shard);
      if (move.gain > best.gain) best = move;
    }
    if (best.shard == nullptr || best.target == nullptr) return false;
    MoveReason reason = MoveReason::kBalance;
    if (std::get<1>(best.gain) > 0) reason = MoveReason::kArbiter;
    if (std::get<0>(best.gain) > 0) reason = MoveReason::kZone;
    AddReplica(*best.shard, *best.target, reason);
    return true;
  }

  const Placement& placement_;
  const std::size_t factor_;
  std::map<NodeId, PlanNode> nodes_;
  std::vector<PlanShard> shards_;
  bool large_outage_ = false;
  PlacementPlan plan_;
};

}  // namespace

PlacementPlan PlanPlacement(const Placement& placement, std::size_t replication_factor,
                            std::span<const Candidate> candidates) {
  return PlacementPlanner(placement, replication_factor, candidates).Run();
}

}  // namespace tern::directory
