#include <algorithm>
#include <tuple>

#include "cluster/directory/placement.h"

namespace tern::directory {
namespace {

// Replicas that are being filled at one time: each costs a copy of its shard.
constexpr std::size_t kFillingMax = 4;

class KeeperPlanner {
 public:
  KeeperPlanner(const Placement& placement, std::size_t keepers,
                std::span<const Candidate> candidates, const HasCaughtUp& has_caught_up)
      : placement_(placement), candidates_(candidates), has_caught_up_(has_caught_up) {
    for (const ShardPlace& place : placement.shards()) {
      filling_ += place.seats.size() - place.Voters();
    }
    Choose(keepers);
  }

  [[nodiscard]] std::optional<PlaceChange> Next() const {
    // Who shall keep them and is not there yet is worth a wait.
    if (chosen_.empty()) return std::nullopt;
    for (std::uint16_t i = 0; i < placement_.shards().size(); ++i) {
      if (auto change = Mend(ShardNumber(i))) return change;
    }
    // Who leaves loses its vote in the directory with its first replica; who comes gets one with
    // its last.
    const auto keeps = [this](NodeId node) { return placement_.Keeps(node); };
    if (!std::ranges::all_of(chosen_, keeps)) return std::nullopt;
    for (std::uint16_t i = 0; i < placement_.shards().size(); ++i) {
      for (const Seat& seat : placement_.shards()[i].seats) {
        if (!Stays(seat.node)) return Withdraw(ShardNumber(i), seat);
      }
    }
    return std::nullopt;
  }

 private:
  // Whoever has replicas keeps them; then come those that are up, the eldest first.
  void Choose(std::size_t keepers) {
    std::vector<Candidate> able;
    for (const Candidate& candidate : candidates_) {
      const bool keeps = placement_.SeatsOn(candidate.node) > 0;
      const bool can_begin = candidate.up && placement_.MayBegin(candidate.node);
      if (!candidate.leaving && (keeps || can_begin)) able.push_back(candidate);
    }
    std::ranges::sort(able, {}, [this](const Candidate& candidate) {
      return std::tuple(placement_.shards().size() - placement_.SeatsOn(candidate.node),
                        !candidate.up, candidate.node);
    });
    able.resize(std::min(able.size(), keepers));
    for (const Candidate& candidate : able) chosen_.push_back(candidate.node);
  }

  [[nodiscard]] bool Stays(NodeId node) const { return std::ranges::count(chosen_, node) > 0; }
  [[nodiscard]] bool IsUp(NodeId node) const {
    const auto found = std::ranges::find(candidates_, node, &Candidate::node);
    return found != candidates_.end() && found->up;
  }

  [[nodiscard]] std::optional<PlaceChange> Mend(ShardNumber shard) const {
    const ShardPlace& place = *placement_.Find(shard);
    // A vote that will never be cast again only makes majorities harder to reach.
    for (const Seat& seat : place.seats) {
      const bool last = seat.voter && place.Voters() == 1;
      if (!Stays(seat.node) && !IsUp(seat.node) && !last) return Withdraw(shard, seat);
    }
    // One replica is filled at a time; till then nothing else of the shard changes.
    const auto learner = std::ranges::find(place.seats, false, &Seat::voter);
    if (learner != place.seats.end()) {
      if (!Stays(learner->node)) return Withdraw(shard, *learner);
      if (!has_caught_up_(shard, learner->replica)) return std::nullopt;
      return PlaceChange{PlaceChange::Kind::kPromote, shard, learner->node, learner->replica};
    }
    for (const NodeId node : chosen_) {
      if (place.On(node) != nullptr) continue;
      if (filling_ >= kFillingMax || !IsUp(node)) return std::nullopt;
      return PlaceChange{PlaceChange::Kind::kAssign, shard, node, raft::kNoReplica};
    }
    return std::nullopt;
  }

  [[nodiscard]] static PlaceChange Withdraw(ShardNumber shard, const Seat& seat) {
    return {PlaceChange::Kind::kWithdraw, shard, seat.node, seat.replica};
  }

  const Placement& placement_;
  const std::span<const Candidate> candidates_;
  const HasCaughtUp& has_caught_up_;
  std::vector<NodeId> chosen_;
  std::size_t filling_ = 0;  // learners
};

}  // namespace

std::optional<PlaceChange> NextChange(const Placement& placement, std::size_t keepers,
                                      std::span<const Candidate> candidates,
                                      const HasCaughtUp& has_caught_up) {
  return KeeperPlanner(placement, keepers, candidates, has_caught_up).Next();
}

}  // namespace tern::directory
