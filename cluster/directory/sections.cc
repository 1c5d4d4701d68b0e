#include "cluster/directory/sections.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace tern::directory {
namespace {

// What a node has of a section.
struct Share {
  std::size_t seats = 0;   // that stay
  std::size_t votes = 0;   // of these
  std::size_t leaves = 0;  // seats that have to go

  [[nodiscard]] bool Learns() const { return votes < seats; }
};

using Shares = std::map<NodeId, Share>;  // only of nodes that have something

class SectionPlanner {
 public:
  SectionPlanner(const Placement& placement, std::uint16_t sections, std::size_t keepers,
                 std::span<const Candidate> candidates)
      : placement_(placement), keepers_(keepers), candidates_(candidates), sections_(sections) {
    for (std::size_t shard = 0; shard < placement.shards().size(); ++shard) {
      for (const Seat& seat : placement.shards()[shard].seats) {
        Share& share = sections_[shard % sections][seat.node];
        (seat.leaving ? share.leaves : share.seats) += 1;
        if (seat.voter && !seat.leaving) ++share.votes;
      }
    }
    for (const Shares& shares : sections_) {
      for (const auto& [node, share] : shares) {
        if (share.seats > 0) ++load_[node];
        learning_ |= share.Learns();
        leaving_ |= share.leaves > 0;
      }
    }
  }

  [[nodiscard]] std::optional<SectionChange> Next() const {
    for (const auto step :
         {&SectionPlanner::GiveUp, &SectionPlanner::Release, &SectionPlanner::Fill}) {
      for (std::size_t number = 0; number < sections_.size(); ++number) {
        const std::optional<NodeId> node = (this->*step)(number);
        if (node) return Change(number, *node, step == &SectionPlanner::Fill);
      }
    }
    return Balance();
  }

 private:
  [[nodiscard]] SectionChange Change(std::size_t number, NodeId node, bool keeps) const {
    return {SectionOf(number), node, keeps};
  }
  [[nodiscard]] Section SectionOf(std::size_t number) const {
    return {static_cast<std::uint16_t>(number), static_cast<std::uint16_t>(sections_.size())};
  }
  [[nodiscard]] const Candidate* Find(NodeId node) const {
    const auto found = std::ranges::find(candidates_, node, &Candidate::node);
    return found == candidates_.end() ? nullptr : &*found;
  }
  [[nodiscard]] bool IsUp(NodeId node) const {
    const Candidate* const candidate = Find(node);
    return candidate != nullptr && candidate->up;
  }
  // It belongs to the cluster, and is to go on doing so.
  [[nodiscard]] bool Stays(NodeId node) const {
    const Candidate* const candidate = Find(node);
    return candidate != nullptr && !candidate->leaving;
  }
  [[nodiscard]] std::size_t LoadOf(NodeId node) const {
    const auto found = load_.find(node);
    return found == load_.end() ? 0 : found->second;
  }

  // Each shard has somebody else who votes there and stays.
  [[nodiscard]] bool IsKeptWithout(std::size_t number, NodeId node) const {
    Placement without = placement_;
    return without.Apply(Change(number, node, false));
  }

  // Whose vote will never be cast again: it only makes majorities harder to reach. And who is not
  // there to learn.
  [[nodiscard]] std::optional<NodeId> GiveUp(std::size_t number) const {
    for (const auto& [node, share] : sections_[number]) {
      const bool lost = !IsUp(node) && (!Stays(node) || share.Learns());
      if (share.seats > 0 && lost && IsKeptWithout(number, node)) return node;
    }
    return std::nullopt;
  }

  // Whom the section can do without, when nothing else of it is under way.
  [[nodiscard]] std::optional<NodeId> Release(std::size_t number) const {
    std::vector<NodeId> staying;
    std::optional<NodeId> leaver;
    for (const auto& [node, share] : sections_[number]) {
      if (share.Learns() || share.leaves > 0) return std::nullopt;
      if (Stays(node)) {
        staying.push_back(node);
      } else {
        leaver = node;
      }
    }
    std::optional<NodeId> one;
    if (leaver && (staying.size() >= keepers_ || !Successor(number))) {
      one = leaver;
    } else if (staying.size() > keepers_) {
      // Of the first section the latest, so that the directory stays where it is.
      one = *std::ranges::max_element(staying, {}, [&](NodeId node) {
        return std::tuple(number == 0 ? 0 : LoadOf(node), node);
      });
    }
    const bool may_go = one && ServesWithout(number, *one) && IsKeptWithout(number, *one);
    return may_go ? one : std::nullopt;
  }

  // More than half of the others are up.
  [[nodiscard]] bool ServesWithout(std::size_t number, NodeId leaver) const {
    std::size_t others = 0;
    std::size_t up = 0;
    for (const auto& [node, share] : sections_[number]) {
      if (node == leaver) continue;
      ++others;
      up += IsUp(node) ? 1 : 0;
    }
    return up * 2 > others;
  }

  // Who is to begin to keep a section that has too few keepers.
  [[nodiscard]] std::optional<NodeId> Fill(std::size_t number) const {
    if (learning_) return std::nullopt;
    std::size_t staying = 0;
    for (const auto& [node, share] : sections_[number]) {
      if (share.seats == 0 || !Stays(node)) continue;
      // An older program has begun to give it the shards one by one.
      if (IsUp(node) && !placement_.Keeps(node, SectionOf(number)) && share.leaves == 0)
        return node;
      ++staying;
    }
    return staying < keepers_ ? Successor(number) : std::nullopt;
  }

  // Who has least of those that can begin now.
  [[nodiscard]] std::optional<NodeId> Successor(std::size_t number) const {
    std::optional<NodeId> best;
    for (const Candidate& candidate : candidates_) {
      const bool able =
          candidate.up && !candidate.leaving && !sections_[number].contains(candidate.node);
      if (!able) continue;
      if (!best ||
          std::pair(LoadOf(candidate.node), candidate.node) < std::pair(LoadOf(*best), *best)) {
        best = candidate.node;
      }
    }
    return best;
  }

  // All is quiet: the section whose move does most. The one from whom it goes is chosen by
  // Release(), when the other one has it.
  [[nodiscard]] std::optional<SectionChange> Balance() const {
    if (learning_ || leaving_) return std::nullopt;
    std::size_t most = 1;
    std::optional<SectionChange> best;
    for (std::size_t number = 1; number < sections_.size(); ++number) {
      const std::optional<NodeId> to = Successor(number);
      if (!to) continue;
      for (const auto& [from, share] : sections_[number]) {
        const std::size_t load = LoadOf(from);
        if (!IsUp(from) || load <= LoadOf(*to) + most) continue;
        most = load - LoadOf(*to);
        best = Change(number, *to, true);
      }
    }
    return best;
  }

  const Placement& placement_;
  const std::size_t keepers_;
  const std::span<const Candidate> candidates_;
  std::vector<Shares> sections_;
  std::map<NodeId, std::size_t> load_;  // sections that it keeps, or is to keep
  bool learning_ = false;               // somewhere
  bool leaving_ = false;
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

std::optional<SectionChange> NextChange(const Placement& placement, std::uint16_t sections,
                                        std::size_t keepers,
                                        std::span<const Candidate> candidates) {
  return SectionPlanner(placement, sections, keepers, candidates).Next();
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
