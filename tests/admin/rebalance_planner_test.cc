#include "broker/admin/handlers/rebalance_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <random>

namespace tern::admin {
namespace {

using State = RebalancePlanner::State;
using testing::HasSubstr;

// Nodes behind a load balancer, which by default picks the one with the fewest clients.
struct BalancedCluster {
  explicit BalancedCluster(const std::vector<std::uint32_t>& clients) {
    for (const std::uint32_t count : clients) {
      nodes.push_back({std::to_string(nodes.size()), count, count});
    }
  }

  void Step() {
    for (const std::size_t from : away[++now_s]) {
      ++nodes[choose ? choose(from) : FindEmptiest()].clients;
    }
    const auto counts = planner.Step(std::chrono::seconds(now_s), nodes);
    EXPECT_LE(std::accumulate(counts.begin(), counts.end(), 0U), RebalancePlanner::Options().rate);
    std::vector<std::size_t>& due = away[now_s + reconnect_delay_s];
    for (std::size_t i = 0; i < counts.size(); ++i) {
      ASSERT_LE(counts[i], nodes[i].movable);
      nodes[i].clients -= counts[i];
      nodes[i].movable -= counts[i];
      due.insert(due.end(), counts[i], i);
      planner.RecordDisconnected(counts[i]);
    }
  }

  State Run(int until_s = 1000) {
    while (planner.is_running() && now_s < until_s) Step();
    return planner.state();
  }

  [[nodiscard]] std::size_t FindEmptiest() const {
    return static_cast<std::size_t>(
        std::ranges::min_element(nodes, {}, &RebalancePlanner::NodeLoad::clients) - nodes.begin());
  }

  RebalancePlanner planner{RebalancePlanner::Options()};
  std::vector<RebalancePlanner::NodeLoad> nodes;
  std::function<std::size_t(std::size_t from)> choose;  // If unset, the emptiest node.
  int reconnect_delay_s = 1;
  int now_s = 0;
  std::map<int, std::vector<std::size_t>> away;  // by the time of their return
};

TEST(RebalancePlanner, MovesOnlyTheSurplusAlsoOfSlowClients) {
  for (const int delay_s : {1, 25}) {
    BalancedCluster cluster({0, 300, 300});
    cluster.reconnect_delay_s = delay_s;
    EXPECT_EQ(cluster.Run(), State::kDone);
    EXPECT_EQ(cluster.planner.disconnected(), 200U);
    for (const auto& node : cluster.nodes) EXPECT_EQ(node.clients, 200U);
  }
}

TEST(RebalancePlanner, LeavesANearlyEvenClusterAlone) {
  for (const auto& clients :
       std::vector<std::vector<std::uint32_t>>{{500}, {0, 0}, {0, 0, 3}, {960, 1000, 1040}}) {
    BalancedCluster cluster(clients);
    EXPECT_EQ(cluster.Run(), State::kDone);
    EXPECT_EQ(cluster.planner.disconnected(), 0U);
  }
}

TEST(RebalancePlanner, FillsANodeAlthoughNoOtherIsFarAboveTheMean) {
  BalancedCluster cluster({2, 11, 11, 11, 11, 11, 11, 11, 11, 11});
  EXPECT_EQ(cluster.Run(), State::kDone);
  EXPECT_EQ(cluster.nodes[0].clients, 10U);
}

TEST(RebalancePlanner, ConvergesBehindARandomLoadBalancer) {
  for (std::uint32_t seed = 0; seed < 40; ++seed) {
    std::vector<std::uint32_t> clients(2 + seed % 8, 1000);
    clients[0] = 0;
    BalancedCluster cluster(clients);
    std::mt19937 random(seed);
    cluster.choose = [&](auto) { return random() % clients.size(); };
    EXPECT_EQ(cluster.Run(), State::kDone) << seed;
    EXPECT_GE(cluster.nodes[0].clients, 850 * (clients.size() - 1) / clients.size()) << seed;
  }
}

TEST(RebalancePlanner, DoesNotBlameARandomLoadBalancerForFewClients) {
  for (std::uint32_t seed = 0; seed < 40; ++seed) {
    BalancedCluster cluster({0, 20, 21, 21});
    std::mt19937 random(seed);
    cluster.choose = [&](auto) { return random() % 4; };
    EXPECT_EQ(cluster.Run(), State::kDone) << seed;
  }
}

TEST(RebalancePlanner, StopsEarlyIfClientsReturnToTheirNodes) {
  for (const std::uint32_t clients : {6U, 300U}) {
    BalancedCluster cluster({0, clients, clients});
    cluster.choose = [](std::size_t from) { return from; };
    EXPECT_EQ(cluster.Run(), State::kStopped);
    EXPECT_THAT(cluster.planner.message(), HasSubstr("return to the same nodes"));
    EXPECT_LE(cluster.planner.disconnected(), 30U);
  }
}

TEST(RebalancePlanner, StopsWithinOneBatchOnceClientsStayAway) {
  for (const int healthy_s : {0, 60}) {
    BalancedCluster cluster({0, 30'000, 30'000});
    ASSERT_EQ(cluster.Run(healthy_s), State::kRunning);
    const std::uint32_t before = cluster.planner.disconnected();
    cluster.reconnect_delay_s = 10'000;
    EXPECT_EQ(cluster.Run(), State::kStopped);
    EXPECT_THAT(cluster.planner.message(), HasSubstr("did not reconnect within 30 s"));
    EXPECT_LE(cluster.planner.disconnected() - before, 1000U);
  }
}

TEST(RebalancePlanner, StopsInTheMiddleOfABatchIfANodeStopsServing) {
  BalancedCluster cluster({0, 30'000, 30'000});
  ASSERT_EQ(cluster.Run(2), State::kRunning);
  cluster.nodes.pop_back();
  EXPECT_EQ(cluster.Run(), State::kStopped);
  EXPECT_EQ(cluster.planner.disconnected(), 100U);
}

TEST(RebalancePlanner, StopsWithoutAServingNode) {
  BalancedCluster cluster(std::vector<std::uint32_t>{});
  EXPECT_EQ(cluster.Run(), State::kStopped);
}

}  // namespace
}  // namespace tern::admin
