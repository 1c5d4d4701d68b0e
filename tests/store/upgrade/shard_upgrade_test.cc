#include "broker/store/upgrade/shard_upgrade.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/session/store.h"

namespace tern::replica {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Shard 1 of 3.
class ShardUpgradeTest : public testing::Test {
 protected:
  ShardUpgradeTest() {
    OpenEntry open;
    open.client_id = "publisher";
    open.connection = ConnectionId(1);
    open.expiry_s = 100;
    session_ = Apply(open).session;
  }
  Applied Apply(EntryFields fields) {
    Applied applied;
    EXPECT_TRUE(shard_.Apply(EncodeEntry({0, std::move(fields)}), applied).ok());
    return applied;
  }
  void AddOutboxItems(std::uint16_t count) {
    mqtt::MessageView message;
    message.topic = "t";
    message.qos = mqtt::QoS::k2;
    for (std::uint16_t id = 1; id <= count; ++id) Apply(TakeQos2Entry{session_, id, message});
    ASSERT_EQ(shard_.outbox().items().size(), count);
  }
  // As "item group shard".
  std::vector<std::string> LogMissingPicks(const ShardUpgrade& upgrade) {
    std::vector<std::string> lines;
    for (const PickEntry& entry : upgrade.ListMissingPicks(shard_.outbox(), routes_)) {
      for (const PickEntry::Item& pick : entry.items) {
        lines.push_back(std::to_string(entry.number) + " " + std::string(pick.group) + " " +
                        std::to_string(pick.section));
      }
      Apply(entry);
    }
    return lines;
  }

  void AddMember(std::string_view share, std::uint32_t shard) {
    routes_.Apply(routing::Change::Shared(
        share, "t", session::DestinationOf(shard, session::SectionName::kElsewhere), 1, 1));
  }

  routing::EpochDomain epochs_;
  routing::Index routes_{epochs_};
  Shard shard_{ShardLimits()};
  SessionId session_;
};

TEST_F(ShardUpgradeTest, NobodyIsAskedAboutAnEmptyOutbox) {
  EXPECT_THAT(ShardUpgrade(shard_, 1, 3).awaited(), IsEmpty());
}

TEST_F(ShardUpgradeTest, ItemsThatOtherShardsHaveTakenBecomePicksOnce_G2) {
  AddOutboxItems(3);
  Apply(TrimOutboxEntry{1});
  ShardUpgrade upgrade(shard_, 1, 3);
  EXPECT_THAT(upgrade.awaited(), ElementsAre(0, 2));
  upgrade.TakeResponse(2, std::vector<TakenPick>{{1, "g/t"}, {2, "g/t"}, {9, "g/t"}});
  upgrade.TakeResponse(0, std::vector<TakenPick>{{3, "g/t"}, {2, "h/t"}});
  EXPECT_THAT(upgrade.awaited(), IsEmpty());
  EXPECT_THAT(LogMissingPicks(upgrade), ElementsAre("2 g/t 2", "2 h/t 0", "3 g/t 0"));
  EXPECT_THAT(LogMissingPicks(upgrade), IsEmpty()) << "as after a crash before the seal";
}

TEST_F(ShardUpgradeTest, APickThatNamesSeveralShardsIsSuperseded_G2) {
  AddOutboxItems(1);
  Apply(PickEntry{1, {{"g/t", 0}, {"h/t", 0}}});
  ShardUpgrade upgrade(shard_, 1, 3);
  upgrade.TakeResponse(0, {});
  upgrade.TakeResponse(2, std::vector<TakenPick>{{1, "g/t"}});
  EXPECT_THAT(LogMissingPicks(upgrade), ElementsAre("1 g/t 2"));
  const auto& picks = shard_.outbox().items().front().picks;
  ASSERT_EQ(picks.size(), 3U);
  EXPECT_TRUE(IsSuperseded(picks[0], picks));
  EXPECT_FALSE(IsSuperseded(picks[1], picks));
  EXPECT_FALSE(IsSuperseded(picks[2], picks));
}

TEST_F(ShardUpgradeTest, APickThatNoShardHasTakenMovesToAShardWithAMember_G4) {
  AddOutboxItems(2);
  Apply(PickEntry{1, {{"g/t", 0}, {"h/t", 0}, {"empty/t", 0}}});
  Apply(PickEntry{2, {{"g/t", 0}}});
  AddMember("g", 2);
  AddMember("h", 0);
  AddMember("h", 2);
  ShardUpgrade upgrade(shard_, 1, 3);
  upgrade.TakeResponse(0, std::vector<TakenPick>{{2, "g/t"}});
  upgrade.TakeResponse(2, {});
  EXPECT_THAT(LogMissingPicks(upgrade), ElementsAre("1 g/t 2"));
  EXPECT_THAT(LogMissingPicks(upgrade), IsEmpty());
}

}  // namespace
}  // namespace tern::replica
