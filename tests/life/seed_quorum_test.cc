// Which sets of nodes may bootstrap a cluster, for each way of writing cluster.seeds.
#include "cluster/life/seed_quorum.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace tern::life {
namespace {

std::string MakeIpv4(std::size_t node) {
  return "10.0.0." + std::to_string(node) + ":1";
}

std::string MakeIpv6(std::size_t node) {
  return "[fd00::" + std::to_string(node) + "]:1";
}

Founder MakeAdvertisedNode(std::size_t node) {
  const std::string name = "n" + std::to_string(node);
  return {name, {}, name + ".example:1", {}};
}

// Nodes 0, 1, ... answer at their IPv4 addresses. Returns how many it takes to be a quorum.
std::size_t CountNeededNodes(const std::vector<Seed>& seeds, std::size_t expect) {
  SeedQuorum quorum(expect);
  quorum.SetSeeds(seeds);
  std::vector<Founder> nodes;
  while (!quorum.IsQuorum(nodes) && nodes.size() < 99) {
    const std::string address = MakeIpv4(nodes.size());
    nodes.push_back(MakeAdvertisedNode(nodes.size()));
    quorum.RecordAnswer(address, nodes.back().name);
  }
  return nodes.size();
}

std::vector<Seed> MakeAddressList(std::size_t count) {
  std::vector<Seed> seeds;
  seeds.reserve(count);
  for (std::size_t node = 0; node < count; ++node)
    seeds.push_back({MakeIpv4(node), {MakeIpv4(node)}});
  return seeds;
}

TEST(SeedQuorum, MissesFewerSeedsThanExpect) {
  EXPECT_EQ(CountNeededNodes(MakeAddressList(1), 3), 3U);
  EXPECT_EQ(CountNeededNodes(MakeAddressList(3), 3), 3U);
  EXPECT_EQ(CountNeededNodes(MakeAddressList(5), 3), 3U);
  EXPECT_EQ(CountNeededNodes(MakeAddressList(6), 3), 4U);
  EXPECT_EQ(CountNeededNodes(MakeAddressList(7), 3), 5U);
  EXPECT_EQ(CountNeededNodes(MakeAddressList(4), 2), 3U);
}

TEST(SeedQuorum, NodesThatAreNoSeedsNeedAMajorityOfTheSeeds) {
  SeedQuorum quorum(3);
  quorum.SetSeeds(MakeAddressList(3));
  quorum.RecordAnswer(MakeIpv4(0), "n0");
  quorum.RecordAnswer(MakeIpv4(1), "n1");
  std::vector<Founder> nodes{MakeAdvertisedNode(0), MakeAdvertisedNode(7), MakeAdvertisedNode(8)};
  EXPECT_FALSE(quorum.IsQuorum(nodes));
  EXPECT_THAT(quorum.DescribeMissing(nodes),
              testing::AllOf(testing::HasSubstr("2 of 3 seeds"), testing::HasSubstr(MakeIpv4(2))));
  nodes.push_back(MakeAdvertisedNode(1));
  EXPECT_TRUE(quorum.IsQuorum(nodes));
  EXPECT_FALSE(quorum.CoversAllSeeds(nodes));
}

TEST(SeedQuorum, ASeedThatIsListedExpectTimesIsInEveryQuorum) {
  constexpr std::size_t kNodes = 9;
  std::vector<Seed> seeds;
  for (const Seed& seed : MakeAddressList(kNodes)) seeds.insert(seeds.end(), 3, seed);
  EXPECT_EQ(CountNeededNodes(seeds, 3), kNodes);
  for (std::size_t silent = 0; silent < kNodes; ++silent) {
    SeedQuorum quorum(3);
    quorum.SetSeeds(seeds);
    std::vector<Founder> nodes;
    for (std::size_t node = 0; node < kNodes; ++node) {
      if (node == silent) continue;
      nodes.push_back(MakeAdvertisedNode(node));
      quorum.RecordAnswer(MakeIpv4(node), nodes.back().name);
    }
    EXPECT_FALSE(quorum.IsQuorum(nodes));
    EXPECT_THAT(quorum.DescribeMissing(nodes), testing::EndsWith("node: " + MakeIpv4(silent)));
  }
}

TEST(SeedQuorum, ANameCountsOncePerNodeInBothIpFamilies) {
  Seed service{"service:1", {}};
  std::vector<Seed> aliases;
  for (std::size_t node = 0; node < 6; ++node) {
    service.addresses.push_back(MakeIpv4(node));
    service.addresses.push_back(MakeIpv6(node));
    aliases.push_back({"alias" + std::to_string(node), {MakeIpv6(node), MakeIpv4(node)}});
  }
  EXPECT_EQ(CountNeededNodes({service}, 3), 4U);
  EXPECT_EQ(CountNeededNodes(aliases, 3), 4U);
}

TEST(SeedQuorum, AnAdvertisedNameIsOneNodeWhateverItResolvesTo) {
  std::vector<Seed> seeds;
  seeds.reserve(3);
  for (std::size_t node = 0; node < 3; ++node) {
    seeds.push_back({MakeAdvertisedNode(node).address, {MakeIpv4(node), MakeIpv4(200 + node)}});
  }
  EXPECT_EQ(CountNeededNodes(seeds, 3), 3U);
}

TEST(SeedQuorum, ANameThatDoesNotResolveIsASilentSeed) {
  std::vector<Seed> seeds = MakeAddressList(3);
  seeds.push_back({"a:1", {}});
  seeds.push_back({"b:1", {}});
  EXPECT_EQ(CountNeededNodes(seeds, 3), 3U);
  seeds.push_back({"c:1", {}});
  EXPECT_EQ(CountNeededNodes(seeds, 3), 99U);
}

}  // namespace
}  // namespace tern::life
