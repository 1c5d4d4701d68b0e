// Placement and preferred leaders of clusters below format 10.
#include <algorithm>
#include <tuple>

#include "cluster/directory/leaders.h"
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

// Gives each section a leader, none more than `most` of them: bipartite matching by augmenting
// paths. The first section gets the first of its keepers, and keeps it.
class Match {
 public:
  Match(const std::vector<std::vector<NodeId>>& keepers, std::size_t most)
      : keepers_(keepers), most_(most), leaders_(keepers.size()) {}

  [[nodiscard]] bool All() {
    for (std::size_t section = 0; section < keepers_.size(); ++section) {
      std::vector<NodeId> asked;
      if (!keepers_[section].empty() && !Place(section, asked)) return false;
    }
    return true;
  }
  [[nodiscard]] NodeId LeaderOf(std::size_t section) const { return leaders_[section]; }

 private:
  bool Place(std::size_t section, std::vector<NodeId>& asked) {
    for (const NodeId node : keepers_[section]) {
      if (std::ranges::count(asked, node) > 0) continue;
      asked.push_back(node);
      if (HasRoom(node, asked)) {
        leaders_[section] = node;
        return true;
      }
    }
    return false;
  }
  bool HasRoom(NodeId node, std::vector<NodeId>& asked) {
    if (static_cast<std::size_t>(std::ranges::count(leaders_, node)) < most_) return true;
    for (std::size_t other = 1; other < leaders_.size(); ++other) {
      if (leaders_[other] == node && Place(other, asked)) return true;
    }
    return false;
  }

  const std::vector<std::vector<NodeId>>& keepers_;
  const std::size_t most_;
  std::vector<NodeId> leaders_;
};

}  // namespace

std::optional<PlaceChange> NextChange(const Placement& placement, std::size_t keepers,
                                      std::span<const Candidate> candidates,
                                      const HasCaughtUp& has_caught_up) {
  return KeeperPlanner(placement, keepers, candidates, has_caught_up).Next();
}

std::vector<std::vector<NodeId>> LeadersOf(const Placement& placement, std::uint16_t sections,
                                           bool kept_apart) {
  std::vector<std::vector<NodeId>> keepers(sections);
  if (placement.shards().empty()) return keepers;
  for (std::uint16_t number = 0; number < sections; ++number) {
    std::vector<NodeId>& order = keepers[number];
    const Section kept = kept_apart ? Section{number, sections} : Section();
    for (const Seat& seat : placement.shards()[number].seats) {
      if (placement.Keeps(seat.node, kept)) order.push_back(seat.node);
    }
    std::ranges::sort(order);
    if (order.empty()) continue;
    const auto turn = static_cast<std::ptrdiff_t>(number % order.size());
    std::rotate(order.begin(), order.begin() + turn, order.end());
  }
  for (std::size_t most = 1; most <= sections; ++most) {
    Match match(keepers, most);
    if (!match.All()) continue;
    for (std::size_t number = 0; number < sections; ++number) {
      std::vector<NodeId>& order = keepers[number];
      const auto first = std::ranges::find(order, match.LeaderOf(number));
      if (first != order.end()) std::rotate(order.begin(), first, order.end());
    }
    break;
  }
  return keepers;
}

}  // namespace tern::directory
