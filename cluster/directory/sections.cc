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
  int load = 0;            // sets that it will host when the moves under way are complete
  bool hosts = false;      // any set, now
  bool receiving = false;  // a copy
};

// A node's part in one set, counted in shards.
struct PlanReplica {
  PlanNode* host = nullptr;
  std::size_t assigned = 0;
  std::size_t voting = 0;    // of these
  std::size_t removing = 0;  // not among `assigned`
  bool surplus = false;      // will be removed, because the set has too many

  [[nodiscard]] bool Stays() const { return assigned > 0 && !host->leaving; }
};

struct PlanSet {
  Section section;
  std::size_t shards = 0;
  std::vector<PlanReplica> replicas;
  PlanNode* first_surplus = nullptr;
  bool has_quorum = true;
  bool planned = false;  // the plan has a change for it

  [[nodiscard]] bool IsLearner(const PlanReplica& replica) const {
    return replica.assigned > 0 && replica.voting < shards;
  }
  [[nodiscard]] bool IsIdle() const {
    return !planned && std::ranges::none_of(replicas, [this](const PlanReplica& replica) {
      return IsLearner(replica) || replica.removing > 0;
    });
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
      if (replica.host == &node || replica.voting == 0) continue;
      ++others;
      if (replica.host->up) ++up;
    }
    return up * 2 > others;
  }
};

class PlacementPlanner {
 public:
  PlacementPlanner(const Placement& placement, std::uint16_t sets, std::size_t replication_factor,
                   std::span<const Candidate> candidates)
      : placement_(placement), factor_(replication_factor), sets_(sets) {
    for (const Candidate& candidate : candidates) nodes_[candidate.node] = {candidate};
    for (std::uint16_t number = 0; number < sets; ++number) ReadSet({number, sets});
    for (PlanSet& set : sets_) MarkSurplus(set);
    large_outage_ = IsLargeOutage();
  }

  [[nodiscard]] PlacementPlan Run() {
    for (PlanSet& set : sets_) PlanRemoval(set);
    for (PlanSet& set : sets_) PlanAddition(set);
    for (std::size_t moves = 0; moves < kOptionalMovesMax && !large_outage_; ++moves) {
      if (!PlanOptionalMove()) break;
    }
    if (plan_.changes.size() > kPlannedChangesMax) plan_.changes.resize(kPlannedChangesMax);
    return std::move(plan_);
  }

 private:
  // What a move gains: fewer replicas in one zone, fewer on arbiters, a more even load.
  using Gain = std::tuple<int, int, int>;

  struct Move {
    Gain gain;
    PlanSet* set = nullptr;
    PlanNode* target = nullptr;
  };

  // A node that is no candidate has left or was replaced.
  PlanNode& GetNode(NodeId id) {
    const auto found = nodes_.find(id);
    if (found != nodes_.end()) return found->second;
    return nodes_[id] = {Candidate{id, false, true}};
  }

  void ReadSet(const Section& section) {
    PlanSet& set = sets_[section.number];
    set.section = section;
    const std::vector<ShardPlace>& shards = placement_.shards();
    for (std::size_t shard = section.number; shard < shards.size(); shard += section.count) {
      ++set.shards;
      std::size_t voters_up = 0;
      for (const Seat& seat : shards[shard].seats) {
        PlanNode& node = GetNode(seat.node);
        if (!set.Contains(node)) set.replicas.push_back({&node});
        PlanReplica& replica = *std::ranges::find(set.replicas, &node, &PlanReplica::host);
        ++(seat.leaving ? replica.removing : replica.assigned);
        if (seat.voter && !seat.leaving) ++replica.voting;
        if (seat.voter && node.up) ++voters_up;
      }
      if (voters_up * 2 <= shards[shard].Voters()) set.has_quorum = false;
    }
    for (const PlanReplica& replica : set.replicas) {
      if (replica.assigned == 0) continue;
      ++replica.host->load;
      replica.host->hosts = true;
      // Without a quorum the copy stands still, and must not hold up those of other sets.
      if (set.has_quorum && set.IsLearner(replica)) replica.host->receiving = true;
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

  void MarkSurplus(PlanSet& set) {
    const auto rank = [&set](const PlanNode& node) {
      const int load = set.section.number == 0 ? 0 : node.load;
      const bool down = !node.up && !node.restarting;
      return std::tuple(node.overdue, down, set.CountInZone(node), node.arbiter, load, node.node);
    };
    for (std::size_t staying = set.CountStaying(); staying > factor_; --staying) {
      PlanReplica* worst = nullptr;
      for (PlanReplica& replica : set.replicas) {
        if (!replica.Stays() || replica.surplus) continue;
        if (worst == nullptr || rank(*replica.host) > rank(*worst->host)) worst = &replica;
      }
      if (worst == nullptr) return;
      worst->surplus = true;
      --worst->host->load;
      if (set.first_surplus == nullptr) set.first_surplus = worst->host;
    }
  }

  // False if a shard would be left without a voter.
  bool RemoveReplica(PlanSet& set, const PlanNode& node, MoveReason reason) {
    if (!placement_.HasOtherVoter(set.section, node.node)) return false;
    plan_.changes.push_back({{set.section, node.node, false}, reason});
    set.planned = true;
    return true;
  }

  void AddReplica(PlanSet& set, PlanNode& node, MoveReason reason) {
    plan_.changes.push_back({{set.section, node.node, true}, reason});
    set.planned = true;
    node.receiving = true;
    if (set.Contains(node)) return;
    set.replicas.push_back({&node, set.shards});
    ++node.load;
    if (set.first_surplus == nullptr) MarkSurplus(set);
  }

  void PlanRemoval(PlanSet& set) {
    // These cannot wait for a successor: they will never vote again, or hold up the set's changes.
    for (const PlanReplica& replica : set.replicas) {
      const PlanNode& node = *replica.host;
      const bool learner = set.IsLearner(replica);
      const bool useless = node.up ? learner && node.leaving && set.HasQuorumWithout(node)
                                   : replica.assigned > 0 && (learner || node.leaving);
      const MoveReason reason = node.leaving ? MoveReason::kNodeLeaves : MoveReason::kLearnerDown;
      if (useless && RemoveReplica(set, node, reason)) return;
    }
    if (!set.IsIdle()) return;
    for (const PlanReplica& replica : set.replicas) {
      const PlanNode& node = *replica.host;
      if (!node.leaving || !set.HasQuorumWithout(node)) continue;
      const bool awaits_successor = NeedsReplica(set) && FindTarget(set) != nullptr;
      if (!awaits_successor && RemoveReplica(set, node, MoveReason::kNodeLeaves)) return;
    }
    const PlanNode* const surplus = set.first_surplus;
    if (surplus == nullptr || !set.HasQuorumWithout(*surplus)) return;
    // A restart is not worth a copy, and the set is safer with all its replicas meanwhile.
    const bool restarts = std::ranges::any_of(
        set.replicas, [](const PlanReplica& replica) { return replica.host->restarting; });
    if (restarts && !surplus->overdue) return;
    RemoveReplica(set, *surplus, surplus->overdue ? MoveReason::kRepair : MoveReason::kSurplus);
  }

  [[nodiscard]] bool NeedsReplica(const PlanSet& set) const {
    return (large_outage_ ? set.CountStaying() : set.CountHealthy()) < factor_;
  }

  [[nodiscard]] static bool CanHost(const PlanNode& node, const PlanSet& set) {
    return node.up && !node.leaving && !set.Contains(node);
  }

  // The result may be receiving another set: waiting for it beats a worse zone or an arbiter.
  [[nodiscard]] PlanNode* FindTarget(const PlanSet& set) {
    const auto rank = [&set](const PlanNode& node) {
      return std::tuple(set.CountInZone(node), node.arbiter, node.receiving, node.load);
    };
    PlanNode* best = nullptr;
    for (auto& [id, node] : nodes_) {
      if (CanHost(node, set) && (best == nullptr || rank(node) < rank(*best))) best = &node;
    }
    return best;
  }

  void PlanAddition(PlanSet& set) {
    if (set.planned) return;
    // An older version assigns a set shard by shard, and may have stopped halfway.
    for (const PlanReplica& replica : set.replicas) {
      if (replica.Stays() && replica.host->up && replica.assigned < set.shards &&
          replica.removing == 0) {
        return AddReplica(set, *replica.host, MoveReason::kTooFew);
      }
    }
    const std::size_t healthy = set.CountHealthy();
    if (healthy >= factor_) return;
    const bool repairs = healthy < set.CountStaying();
    if (!set.has_quorum) {
      if (repairs) plan_.obstacle = RepairObstacle::kNoQuorum;
      return;
    }
    if (!set.IsIdle()) return;
    PlanNode* const target = FindTarget(set);
    if (target == nullptr || !NeedsReplica(set)) {
      const RepairObstacle obstacle =
          target == nullptr ? RepairObstacle::kNoSpareNode : RepairObstacle::kLargeOutage;
      if (repairs) plan_.obstacle = std::max(plan_.obstacle, obstacle);
      return;
    }
    if (target->receiving) return;
    const bool has_leaver = set.CountStaying() < set.replicas.size();
    const MoveReason otherwise = has_leaver ? MoveReason::kNodeLeaves : MoveReason::kTooFew;
    AddReplica(set, *target, repairs ? MoveReason::kRepair : otherwise);
  }

  // No target: no move gains anything, or the best target is receiving another set.
  [[nodiscard]] Move FindBestMove(PlanSet& set) {
    Move best;
    const bool settled = set.IsIdle() && set.replicas.size() == factor_ &&
                         std::ranges::all_of(set.replicas, [](const PlanReplica& replica) {
                           return replica.Stays() && replica.host->up;
                         });
    if (!settled) return best;
    for (const PlanReplica& replica : set.replicas) {
      const PlanNode& source = *replica.host;
      const int in_zone = set.CountInZone(source);
      for (auto& [id, target] : nodes_) {
        const int load_gain = set.section.number == 0 ? 0 : source.load - target.load - 1;
        if (in_zone == 0 && !source.arbiter && load_gain <= 0) continue;
        if (!CanHost(target, set)) continue;
        const Gain gain(in_zone - set.CountInZone(target, &source),
                        (source.arbiter ? 1 : 0) - (target.arbiter ? 1 : 0), load_gain);
        const bool frees = gain == best.gain && best.target != nullptr && best.target->receiving;
        if (gain > best.gain || frees) best = {gain, &set, &target};
      }
    }
    return best.target == nullptr || best.target->receiving ? Move() : best;
  }

  // Only adds the target. MarkSurplus() picks the source by the same measure.
  bool PlanOptionalMove() {
    Move best;
    for (PlanSet& set : sets_) {
      const Move move = FindBestMove(set);
      if (move.gain > best.gain) best = move;
    }
    if (best.set == nullptr || best.target == nullptr) return false;
    MoveReason reason = MoveReason::kBalance;
    if (std::get<1>(best.gain) > 0) reason = MoveReason::kArbiter;
    if (std::get<0>(best.gain) > 0) reason = MoveReason::kZone;
    AddReplica(*best.set, *best.target, reason);
    return true;
  }

  const Placement& placement_;
  const std::size_t factor_;
  std::map<NodeId, PlanNode> nodes_;
  std::vector<PlanSet> sets_;
  bool large_outage_ = false;
  PlacementPlan plan_;
};

}  // namespace

PlacementPlan PlanPlacement(const Placement& placement, std::uint16_t sets,
                            std::size_t replication_factor, std::span<const Candidate> candidates) {
  return PlacementPlanner(placement, sets, replication_factor, candidates).Run();
}

}  // namespace tern::directory
