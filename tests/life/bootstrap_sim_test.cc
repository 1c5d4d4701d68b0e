// Bootstrap with more empty nodes than cluster.expect, in virtual time from one seed: staggered
// starts, lost and late messages, pauses, partitions and crashes. The nodes must form one cluster.
//
// Each simulated node drives a real Founding through the loop of cluster/bootstrap/bootstrap.cc,
// but keeps voting after it has seen a cluster member: safety must not depend on noticing one.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/life/founding.h"
#include "tests/sim/rng.h"

namespace tern::life {
namespace {

struct BootstrapPlan {
  enum class Seeds : std::uint8_t { kAllNodes, kFirstNode, kFirstThree, kGrowingName };
  std::size_t nodes = 5;
  std::uint16_t expect = 3;
  Seeds seeds = Seeds::kAllNodes;
  std::size_t absent = 0;  // the last so many nodes never start
};

class BootstrapSim {
 public:
  BootstrapSim(const BootstrapPlan& plan, std::uint64_t seed)
      : plan_(plan), rng_(seed), nodes_(plan.nodes) {
    const std::uint64_t spread_ms = rng_.Chance(0.5) ? 50 : kFaultsEndMs;
    for (std::size_t node = 0; node + plan.absent < plan.nodes; ++node) {
      Schedule(rng_.Below(spread_ms), [this, node] { StartNode(node); });
    }
    for (std::uint64_t left = rng_.Below(40); left > 0; --left) {
      Schedule(rng_.Below(kFaultsEndMs), [this] { InjectFault(); });
    }
    if (rng_.Chance(0.3)) sides_ = rng_.Next();
  }

  void Run() {
    while (!events_.empty() && now_ms_ < kEndMs && CountMembers() + plan_.absent < plan_.nodes) {
      auto event = events_.extract(events_.begin());
      now_ms_ = event.key();
      event.mapped()();
    }
  }

  // The different records that any node has ever consented to.
  [[nodiscard]] std::size_t CountRecords() const { return records_.size(); }
  [[nodiscard]] std::size_t CountMembers() const {
    return static_cast<std::size_t>(std::ranges::count(nodes_, true, &Node::member));
  }

 private:
  static constexpr std::uint64_t kFaultsEndMs = 8000;
  static constexpr std::uint64_t kEndMs = 60'000;
  static constexpr std::uint64_t kTimeoutMs = 500;
  static constexpr std::uint64_t kPauseMs = 100;

  struct Node {
    std::optional<Card> disk;
    std::optional<Founding> process;
    std::uint64_t boot = 0;
    std::uint64_t paused_until_ms = 0;
    bool in_dns = false;
    bool member = false;
    std::vector<std::string> to_ask;  // in this round
  };

  static std::string MakeAddress(std::size_t node) { return std::to_string(node); }

  void Schedule(std::uint64_t delay_ms, std::function<void()> event) {
    events_.emplace(now_ms_ + delay_ms, std::move(event));
  }

  // Runs `event` once the node is not paused, unless its process has ended by then.
  void ScheduleOn(std::size_t node, std::uint64_t delay_ms, const std::function<void()>& event) {
    Schedule(delay_ms, [this, node, event, boot = nodes_[node].boot] {
      const Node& state = nodes_[node];
      if (state.boot != boot || !state.process) return;
      if (now_ms_ >= state.paused_until_ms) return event();
      ScheduleOn(node, state.paused_until_ms - now_ms_, event);
    });
  }

  directory::DiskId DrawId() {
    directory::DiskId id{};
    for (std::uint8_t& byte : id) byte = static_cast<std::uint8_t>(rng_.Next());
    return id;
  }

  void StartNode(std::size_t node) {
    Node& state = nodes_[node];
    state.in_dns = true;
    if (state.disk && state.disk->complete) {
      state.member = true;
      return;
    }
    Card card;
    card.self = {"tern-" + std::to_string(node), DrawId(), MakeAddress(node), {}};
    card.expect = plan_.expect;
    card.shards = 4;
    if (state.disk) card = *state.disk;
    state.process.emplace(card, DrawId());
    ScheduleOn(node, 0, [this, node] { StartRound(node); });
  }

  void StopNode(std::size_t node) {
    nodes_[node].process.reset();
    ++nodes_[node].boot;
  }

  void CrashNode(std::size_t node) {
    StopNode(node);
    Schedule(rng_.Below(3000), [this, node] { StartNode(node); });
  }

  void InjectFault() {
    const std::size_t node = rng_.Below(nodes_.size());
    if (!nodes_[node].process) return;
    if (rng_.Chance(0.5)) return CrashNode(node);
    nodes_[node].paused_until_ms = now_ms_ + rng_.Below(3000);
  }

  void StoreCard(std::size_t node) {
    Node& state = nodes_[node];
    if (!state.process) return;
    const Card& card = state.process->card();
    if (card.vote == Vote() || state.disk == card) return;
    state.disk = card;
    if (card.record && std::ranges::count(records_, *card.record) == 0) {
      records_.push_back(*card.record);
    }
    // The steps of the protocol are short, so faults at random times would mostly miss them.
    if (now_ms_ < kFaultsEndMs && rng_.Chance(0.3)) {
      Schedule(rng_.Below(20), [this] { InjectFault(); });
    }
  }

  [[nodiscard]] std::vector<Seed> ResolveSeeds() const {
    using Seeds = BootstrapPlan::Seeds;
    if (plan_.seeds == Seeds::kGrowingName) {
      Seed seed{"service", {}};
      for (std::size_t node = 0; node < nodes_.size(); ++node) {
        if (nodes_[node].in_dns) seed.addresses.push_back(MakeAddress(node));
      }
      return {seed};
    }
    std::size_t count = nodes_.size();
    if (plan_.seeds != Seeds::kAllNodes) count = plan_.seeds == Seeds::kFirstNode ? 1 : 3;
    std::vector<Seed> seeds;
    seeds.reserve(count);
    for (std::size_t node = 0; node < count; ++node) {
      seeds.push_back({"alias-" + MakeAddress(node), {MakeAddress(node)}});
    }
    return seeds;
  }

  void StartRound(std::size_t node) {
    Node& state = nodes_[node];
    if (!state.process) return;
    const std::vector<Seed> seeds = ResolveSeeds();
    state.process->Advance(seeds, now_ms_);
    StoreCard(node);
    state.to_ask = state.process->ListFounderAddresses();
    for (const Seed& seed : seeds) {
      state.to_ask.insert(state.to_ask.end(), seed.addresses.begin(), seed.addresses.end());
    }
    AskNext(node);
  }

  std::uint64_t DrawDelay() {
    return 1 + rng_.Below(now_ms_ < kFaultsEndMs && rng_.Chance(0.1) ? 2000 : 10);
  }

  bool IsLost(std::size_t from, std::size_t to) {
    if (now_ms_ >= kFaultsEndMs) return false;
    return ((sides_ >> from ^ sides_ >> to) & 1U) != 0 || rng_.Chance(0.05);
  }

  void AskNext(std::size_t from) {
    Node& state = nodes_[from];
    if (!state.process) return;
    if (state.to_ask.empty()) {
      if (!state.process->Done())
        return ScheduleOn(from, kPauseMs, [this, from] { StartRound(from); });
      // The port is closed while the node opens its storage.
      StopNode(from);
      return Schedule(rng_.Below(3000), [this, from] { StartNode(from); });
    }
    const std::size_t to = std::stoul(state.to_ask.back());
    state.to_ask.pop_back();
    const std::uint64_t request = ++last_request_;
    open_requests_.insert(request);
    ScheduleOn(from, kTimeoutMs, [this, from, request] {
      if (open_requests_.erase(request) != 0) AskNext(from);
    });
    if (IsLost(from, to)) return;
    const Card shown = state.process->card();
    const auto reply = [this, from, to, request, boot = state.boot](std::function<void()> take) {
      if (nodes_[from].boot != boot || IsLost(to, from)) return;
      ScheduleOn(from, DrawDelay(), [this, from, request, take = std::move(take)] {
        if (open_requests_.erase(request) == 0) return;
        take();
        AskNext(from);
      });
    };
    if (nodes_[to].member) return reply([this, from, to] { MeetMember(from, to); });
    if (!nodes_[to].process) return reply([] {});  // connection refused
    ScheduleOn(to, DrawDelay(), [this, from, to, shown, reply] {
      const Card answer = ReceiveCard(to, shown);
      reply([this, from, to, shown, answer] {
        ReceiveCard(from, answer);
        auto& process = nodes_[from].process;
        if (process) process->RecordAnswer(MakeAddress(to), answer.self.name, shown);
      });
    });
  }

  // Returns the node's own card afterwards.
  Card ReceiveCard(std::size_t node, const Card& card) {
    auto& process = nodes_[node].process;
    if (!process) return {};
    static_cast<void>(process->Heard(card));
    StoreCard(node);
    return process->card();
  }

  void MeetMember(std::size_t node, std::size_t member) {
    Node& state = nodes_[node];
    if (state.process && state.process->card().record) {
      state.process->Gone("tern-" + std::to_string(member));
      return StoreCard(node);
    }
    StopNode(node);
    state.member = true;
  }

  BootstrapPlan plan_;
  sim::Rng rng_;
  std::vector<Node> nodes_;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t sides_ = 0;  // a bit per node: its side of the partition, while faults last
  std::uint64_t last_request_ = 0;
  std::set<std::uint64_t> open_requests_;
  std::vector<Record> records_;
};

constexpr std::uint64_t kBootstrapRuns = 50;

void ExpectOneCluster(const BootstrapPlan& plan) {
  for (std::uint64_t seed = 1; seed <= kBootstrapRuns; ++seed) {
    BootstrapSim run(plan, seed);
    run.Run();
    ASSERT_EQ(run.CountRecords(), 1U) << plan.nodes << " nodes, seed " << seed;
    ASSERT_EQ(run.CountMembers(), plan.nodes - plan.absent)
        << plan.nodes << " nodes, seed " << seed;
  }
}

TEST(BootstrapSim, AnyNumberOfNodesWithTheSameSeedsFormsOneCluster) {
  for (const std::size_t nodes : {3U, 5U, 6U, 7U}) ExpectOneCluster({.nodes = nodes});
  ExpectOneCluster({.nodes = 4, .expect = 2});
}

TEST(BootstrapSim, NodesThatAreNoSeedsTakePart) {
  ExpectOneCluster({.nodes = 6, .seeds = BootstrapPlan::Seeds::kFirstThree});
  ExpectOneCluster({.nodes = 5, .seeds = BootstrapPlan::Seeds::kFirstNode});
}

TEST(BootstrapSim, ADnsNameMayGrowDuringBootstrap) {
  ExpectOneCluster({.nodes = 7, .seeds = BootstrapPlan::Seeds::kGrowingName});
}

TEST(BootstrapSim, FewerSeedsThanExpectMayStayDown) {
  ExpectOneCluster({.nodes = 5, .absent = 2});
  ExpectOneCluster({.nodes = 7, .absent = 2});
}

TEST(BootstrapSim, HalfOfTheSeedsWait) {
  BootstrapSim run({.nodes = 6, .absent = 3}, 1);
  run.Run();
  EXPECT_EQ(run.CountRecords(), 0U);
}

// No timing at all: any node may time out, restart, or receive any vote that was ever shown.
// Returns whether two nodes decided differently.
bool DisagreeUnderAnyOrder(std::uint64_t seed, bool stores_votes) {
  constexpr std::uint8_t kNodes = 3;
  sim::Rng rng(seed);
  std::vector<Seed> seeds;
  std::vector<Card> cards(kNodes);
  std::vector<BootstrapVote> nodes;
  for (std::uint8_t node = 0; node < kNodes; ++node) {
    const std::string name = std::to_string(node);
    seeds.push_back({name, {}});
    cards[node].self = {name, {node, 1}, name, {}};
    cards[node].expect = 2;
    nodes.emplace_back(cards[node], directory::ClusterId{node});
  }
  std::vector<std::pair<std::size_t, Vote>> shown;
  std::optional<Record> decided;
  std::uint64_t now_ms = 0;
  for (int step = 0; step < 150; ++step) {
    const std::size_t at = rng.Below(kNodes);
    BootstrapVote& node = nodes[at];
    if (rng.Chance(0.05)) {
      if (stores_votes) cards[at].vote = node.state();
      node = BootstrapVote(cards[at], directory::ClusterId{static_cast<std::uint8_t>(step)});
    } else if (shown.empty() || rng.Chance(0.35)) {
      const Vote before = node.state();
      for (int round = 0; round < 25 && node.state() == before && !before.decided; ++round) {
        node.Advance(seeds, now_ms += BootstrapVote::kSilentSeedWaitMs);
      }
    } else {
      const std::size_t age = rng.Below(rng.Chance(0.2) ? shown.size() : 4) % shown.size();
      const auto& [from, vote] = shown[shown.size() - 1 - age];
      // A decision would end the run at once; without it the others must find the same one.
      if (from != at && !vote.decided) node.ObserveVote(cards[from].self, vote);
    }
    shown.emplace_back(at, node.state());
    if (!node.state().decided) continue;
    if (decided && decided != node.state().proposal) return true;
    decided = node.state().proposal;
  }
  return false;
}

TEST(BootstrapSim, CompetingBallotsDecideOneRecordOnlyIfVotesAreDurable) {
  bool disagrees_without_storage = false;
  for (std::uint64_t seed = 1; seed <= 10 * kBootstrapRuns; ++seed) {
    ASSERT_FALSE(DisagreeUnderAnyOrder(seed, true)) << "seed " << seed;
    disagrees_without_storage = disagrees_without_storage || DisagreeUnderAnyOrder(seed, false);
  }
  EXPECT_TRUE(disagrees_without_storage);
}

}  // namespace
}  // namespace tern::life
