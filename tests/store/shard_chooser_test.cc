#include "broker/store/shard_chooser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/store/leader/store_adapters.h"

namespace tern::replica {
namespace {

struct ShardChooserTest : testing::Test {
  static constexpr ShardMap kMap{1024};
  static constexpr std::uint32_t kHome = kMap.ShardOfClient("c", kMap.shards);
  static constexpr net::ConnectionHandle kConnection{0, 1, 1};

  std::uint32_t Choose(Request&& request) {
    std::uint32_t chosen = 0;
    chooser.Route(std::move(request), [&](std::uint32_t shard, Request&&) { chosen = shard; });
    return chosen;
  }
  void Claim(net::ConnectionHandle connection = kConnection) {
    session::ClaimRequest claim;
    claim.connection = connection;
    claim.client_id = SharedText("c");
    EXPECT_EQ(Choose(request::Claim(claim)), kHome);
  }
  std::uint32_t Publish(std::uint32_t shard, net::ConnectionHandle connection = kConnection) {
    return Choose(MakeUnmatchedPublish(shard, {}, {connection}));
  }
  // Returns the shards of the fences, and then that of the End.
  std::vector<std::uint32_t> End(bool has_published) {
    std::vector<std::uint32_t> shards;
    chooser.Route(request::End{{kConnection, true, {}, 0, {}, has_published}},
                  [&shards](std::uint32_t shard, Request&& request) {
                    const auto& sent = std::get<request::End>(request);
                    EXPECT_EQ(sent.home, kHome);
                    EXPECT_EQ(sent.end.publish_will, shard == kHome);
                    EXPECT_EQ(sent.fences, shard == kHome ? shards.size() : 0);
                    shards.push_back(shard);
                  });
    return shards;
  }

  ShardChooser chooser{kMap, /*has_peers=*/true};
};

TEST(ShardMap, EachSplitMovesHalfOfItsParentsClientsAndNoOthers) {
  for (const std::uint32_t bootstrap : {1U, 3U, 16U}) {
    const ShardMap map{bootstrap};
    for (std::uint32_t child = bootstrap; child < 4 * bootstrap; ++child) {
      std::array<int, 2> halves = {};
      for (int number = 0; number < 20'000; ++number) {
        const std::string id = "device-" + std::to_string(number);
        const std::uint32_t before = map.ShardOfClient(id, child);
        const std::uint32_t after = map.ShardOfClient(id, child + 1);
        ASSERT_EQ(map.GetAncestor(after, child), before);
        if (before == directory::GetParent(bootstrap, child)) ++halves.at(after == child ? 1 : 0);
      }
      EXPECT_NEAR(halves[0], halves[1], (halves[0] + halves[1]) / 5.0);
    }
    EXPECT_EQ(map.ShardOfClient("c", bootstrap), ShardOf("c", bootstrap));
  }
}

TEST(ShardChooser, AnEndIsFencedInTheFutureChildrenToo_G4) {
  ShardChooser chooser({.shards = 4, .at_start = 4, .capacity = 8}, /*has_peers=*/false);
  const net::ConnectionHandle connection{0, 1, 1};
  std::vector<std::uint32_t> shards;
  const auto note = [&shards](std::uint32_t shard, Request&&) { shards.push_back(shard); };
  session::ClaimRequest claim;
  claim.connection = connection;
  claim.client_id = SharedText("c");
  chooser.Route(request::Claim(claim), note);
  const std::uint32_t home = shards.front();
  const std::uint32_t other = (home + 1) % 4;
  chooser.Route(MakeUnmatchedPublish(other, {}, {connection}), note);
  chooser.Route(request::End{{connection, true, {}, 0}}, note);
  EXPECT_EQ(shards, std::vector<std::uint32_t>({home, other, other, other + 4, home}));
}

TEST_F(ShardChooserTest, AnEndFollowsOneFenceForEachOtherShardThatWasWrittenTo_G4) {
  Claim();
  for (const std::uint32_t shard : {1023U, 0U, 46U, 47U, kHome, 64U, 0U, 47U}) {
    EXPECT_EQ(Publish(shard), shard);
  }
  EXPECT_THAT(End(true), testing::ElementsAre(0, 46, 47, 64, 1023, kToPeers, kHome));
  Claim();
  EXPECT_THAT(End(false), testing::ElementsAre(kHome));
}

TEST_F(ShardChooserTest, RetainedWritesAndAppendsAreFencedButNotThoseOfOthers_G4) {
  Claim();
  Claim({0, 2, 1});
  mqtt::MessageView view;
  view.topic = "t";
  const session::MessageRef message(view);
  Choose(request::SetRetained{message, {kConnection}});
  Choose(request::Append{2, {}, message, {{0, 2, 1}}});
  Choose(request::Append{1, {}, message, {kConnection}});
  EXPECT_THAT(End(false), testing::ElementsAre(1, kMap.ShardOfRetained("t"), kHome));
}

TEST_F(ShardChooserTest, AnOrphanWritesNothingAndStillEnds_G4) {
  Claim();
  Publish(1);
  Publish(100);
  chooser.OrphanAll();
  EXPECT_EQ(Publish(2), ShardChooser::kOrphaned);
  Claim({0, 2, 1});
  EXPECT_EQ(Publish(2, {0, 2, 1}), 2U);
  EXPECT_THAT(End(false), testing::ElementsAre(kHome));
}

}  // namespace
}  // namespace tern::replica
