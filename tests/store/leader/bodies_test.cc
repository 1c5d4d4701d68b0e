// Shared and chunked bodies as clients see them, with thresholds of a few bytes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

class LeaderBodiesTest : public testing::Test {
 protected:
  static constexpr std::size_t kChunkBytes = 100;

  // No two chunks are equal.
  static std::string MakePayload(std::size_t size, char first = 'a') {
    std::string payload(1, first);
    while (payload.size() < size) payload += std::to_string(payload.size());
    return payload.substr(0, size);
  }

  LedStore& led() { return static_cast<LedStore&>(rig_->tested()); }
  StoreRig& rig() { return *rig_; }
  ConnectionHandle Connect(std::string_view id) {
    return rig().Claim(id, {.expiry_s = mqtt::kSessionNeverExpires});
  }
  void AddOffline(std::string_view id, std::string_view filter) {
    const auto connection = Connect(id);
    rig().Subscribe(connection, filter, mqtt::QoS::k1);
    rig().End(connection);
  }
  void AddFleet(int count) {
    for (int i = 0; i < count; ++i) AddOffline("c" + std::to_string(i), "t");
  }
  void Checkpoint() {
    led().Settle();
    led().host().Checkpoint();
    led().Settle();
  }
  // Not settled.
  void SetRetained(std::string_view payload, mqtt::QoS qos = mqtt::QoS::k1,
                   std::string_view topic = "t") {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = AsBytes(payload);
    message.qos = qos;
    message.retain = true;
    rig().store().SetRetained(message, {}, {});
  }
  std::size_t CountRowBytes(table::Table wanted) {
    std::size_t bytes = 0;
    for (std::uint32_t shard = 0; shard < LedStore::kShards; ++shard) {
      for (const auto& [table, row] : tables_.AllRows(table::ShardId(shard))) {
        if (table == wanted) bytes += row.value.size();
      }
    }
    return bytes;
  }
  void ExpectNoBodies() {
    rig().Pass(10'000);
    Checkpoint();
    EXPECT_EQ(rig().store_counters().bodies.Value(), 0);
    EXPECT_EQ(rig().store_counters().body_pending_bytes.Value(), 0);
    EXPECT_EQ(CountRowBytes(table::Table::kBodies), 0U);
  }

  const std::string large_ = MakePayload(30 * kChunkBytes + 1);

 private:
  std::unique_ptr<TestedStore> Make(const TestedStore::Environment& environment) {
    const BodyOptions options{kChunkBytes,      20,         80, 2, 10 * kChunkBytes,
                              10 * kChunkBytes, kChunkBytes};
    return std::make_unique<LedStore>(environment,
                                      LedStore::Storage{&tables_.engine(), 0, options});
  }

  TableRig tables_;
  std::unique_ptr<StoreRig> rig_ = std::make_unique<StoreRig>(
      config::Mqtt{}, [this](const auto& environment) { return Make(environment); });
};

TEST_F(LeaderBodiesTest, AFanOutIsStoredAndReadOncePerShard_G1) {
  constexpr int kFleet = 40;
  AddFleet(kFleet);
  const std::vector<std::string> payloads = {MakePayload(kChunkBytes), "small", large_};
  for (const std::string& payload : payloads) rig().Publish("t", payload, mqtt::QoS::k1);
  Checkpoint();
  led().Restart();
  EXPECT_EQ(rig().store_counters().bodies.Value(), 2 * LedStore::kShards);
  EXPECT_LT(CountRowBytes(table::Table::kBodies), LedStore::kShards * large_.size() * 6 / 5);
  EXPECT_LT(CountRowBytes(table::Table::kQueues), kFleet * 3 * 30U);
  led().HoldPages(true);
  std::vector<ConnectionHandle> fleet;
  fleet.reserve(kFleet);
  for (int i = 0; i < kFleet; ++i) fleet.push_back(Connect("c" + std::to_string(i)));
  EXPECT_EQ(led().host().pages_asked(), LedStore::kShards);
  led().HoldPages(false);
  for (const ConnectionHandle connection : fleet) EXPECT_EQ(rig().Drain(connection), payloads);
  ExpectNoBodies();
}

TEST_F(LeaderBodiesTest, OtherTopicsOvertakeALargeMessageButItsOwnDoesNot_G4) {
  AddOffline("c", "#");
  rig().PublishAsked("t", large_, mqtt::QoS::k1, 1);
  rig().PublishAsked("t", "behind", mqtt::QoS::k1, 2);
  rig().PublishAsked("other", "beside", mqtt::QoS::k1, 3);
  led().ApplyOnly(3);
  EXPECT_THAT(rig().published, testing::ElementsAre(3));
  EXPECT_THAT(rig().Drain(Connect("c")), testing::ElementsAre("beside", large_, "behind"));
  EXPECT_THAT(rig().published, testing::ElementsAre(3, 1, 2));
  ExpectNoBodies();
}

TEST_F(LeaderBodiesTest, ARepeatThatOutlivesItsNodeIsNotQueuedAgain_G2) {
  constexpr Incarnation kSender(77);
  AddOffline("c", "t");
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = AsBytes(large_);
  message.qos = mqtt::QoS::k1;
  const auto publish = [&] { led().PublishUnmatched(message, {}, {1, 1, SourceOf(kSender)}); };
  publish();
  Checkpoint();
  publish();
  led()
      .node_store()
      .shard(ShardOf("c", LedStore::kShards))
      .leader()
      .LoseNode(NodeNumber(3), kSender);
  Checkpoint();
  EXPECT_THAT(rig().Drain(Connect("c")), testing::ElementsAre(large_));
  ExpectNoBodies();
}

// The next leader of another shard repeats its outbox, and trims it when it has the response.
TEST_F(LeaderBodiesTest, ARepeatForASharedGroupIsAnsweredOnlyAfterTheCommit_G1) {
  constexpr SourceId kOutbox(9);
  AddOffline("c", "$share/g/t");
  const std::vector<std::string> payloads = {"small", large_};
  for (std::uint64_t item = 1; item <= payloads.size(); ++item) {
    mqtt::MessageView message;
    message.topic = "t";
    message.payload = AsBytes(payloads[item - 1]);
    message.qos = mqtt::QoS::k2;
    for (const std::uint64_t ticket : {2 * item - 1, 2 * item}) {
      request::Publish publish = MakeUnmatchedPublish(ShardOf("c", LedStore::kShards), message,
                                                      {ConnectionHandle(0, 0, 1), ticket});
      publish.number = {item, 1, kOutbox};
      publish.recipients =
          std::make_shared<const Recipients>(Recipients{.groups = {"g/t"}, .plain = false});
      led().Submit(std::move(publish));
    }
  }
  led().ApplyOnly(0);
  EXPECT_THAT(rig().published, testing::IsEmpty());
  led().Settle();
  EXPECT_THAT(rig().published, testing::ElementsAre(1, 2, 3, 4));
  EXPECT_EQ(rig().Drain(Connect("c")), payloads);
}

TEST_F(LeaderBodiesTest, TheNextLeaderCollectsAnUnfinishedBody) {
  AddOffline("c", "t");
  for (const std::size_t chunks : {1U, 15U, 31U}) {
    rig().PublishAsked("t", large_, mqtt::QoS::k1, chunks);
    led().ApplyOnly(1 + chunks);  // A DeferEntry comes first.
    led().host().Checkpoint();
    EXPECT_GT(CountRowBytes(table::Table::kBodies), 0U);
    led().Restart();
    ExpectNoBodies();
  }
  EXPECT_THAT(rig().published, testing::IsEmpty());
  EXPECT_EQ(rig().queued(), 0);
}

TEST_F(LeaderBodiesTest, ChunksWaitForCheckpoints_G9) {
  AddOffline("c", "t");
  led().host().TakeCheckpointRequests();
  rig().PublishAsked("t", large_, mqtt::QoS::k1, 1);
  EXPECT_GT(rig().store_counters().body_pending_bytes.Value(), 0);
  EXPECT_THAT(rig().published, testing::IsEmpty());
  Checkpoint();
  EXPECT_THAT(rig().published, testing::ElementsAre(1));
}

TEST_F(LeaderBodiesTest, AFanOutBelowTheLargeSizeIsPacedToo_G9) {
  led().node_store().node().options.bodies = {};
  AddFleet(40);
  const std::string payload = MakePayload(1'000'000);
  rig().PublishAsked("t", payload, mqtt::QoS::k1, 1);
  led().Flush();
  EXPECT_GT(led().store_counters().body_pending_bytes.Value(), 1'000'000);
  EXPECT_TRUE(rig().Drain(Connect("c7")) == std::vector{payload});
  EXPECT_THAT(rig().published, testing::ElementsAre(1, 1, 1, 1)) << "one from each shard";
}

TEST_F(LeaderBodiesTest, RetainedQos0BehindABackloggedLogKeepsOnlyTheLatestValue_G9) {
  constexpr std::int64_t kValueBytes = 4'000'000;
  led().node_store().node().options.bodies = {};
  led().host().Refuse(true);
  std::string value = MakePayload(kValueBytes);
  for (char version = 'a'; version <= 'z'; ++version) {
    value.front() = version;
    SetRetained(value, mqtt::QoS::k0);
    rig().Pass(1000);
  }
  const StoreCounters& counters = rig().store_counters();
  EXPECT_LE(counters.body_pending_bytes.Value(), (32 << 20) + kValueBytes);
  EXPECT_TRUE(rig().Retained()["t"] == value);
  SetRetained("small", mqtt::QoS::k0, "other");
  rig().Pass(1000);
  EXPECT_EQ(counters.retained_deferred.Value(), 1) << "the small value is not held up";
  led().host().Refuse(false);
  led().Settle();
  rig().Pass(1000);
  EXPECT_EQ(counters.retained_deferred.Value(), 0);
  led().Restart();
  EXPECT_TRUE(rig().Retained()["t"] == value);
  EXPECT_EQ(rig().Retained()["other"], "small");
}

TEST(ChunkPacerTest, ShardsShareOneBudgetThatGrowsWithABurst_G9) {
  const BodyOptions options;
  ChunkLoad load;
  ChunkPacer idle(load);
  {
    ChunkPacer busy(load);
    busy.Update(2 * options.checkpoint_bytes_min, options.chunks_in_flight_max, 0);
    EXPECT_TRUE(idle.MustPause(options));
    EXPECT_EQ(idle.GetWindow(options), 1U);
    EXPECT_EQ(busy.GetWindow(options), options.chunks_in_flight_max);
    busy.Update(100 * options.checkpoint_bytes, 0, 1);
    busy.Update(options.checkpoint_bytes - 1, 0, 2);
    EXPECT_FALSE(idle.NeedsCheckpoint(options));
    busy.Update(options.checkpoint_bytes, 1, 60'000);
    EXPECT_TRUE(idle.MustPause(options)) << "a new burst starts small";
  }
  EXPECT_FALSE(idle.NeedsCheckpoint(options));
  EXPECT_EQ(idle.GetWindow(options), options.chunks_in_flight_max);
}

TEST_F(LeaderBodiesTest, ExpiryAndTheEndOfASessionFreeABody) {
  AddFleet(2);
  rig().Publish("t", large_, mqtt::QoS::k1, false, 1);
  Checkpoint();
  rig().Pass(2000);
  EXPECT_THAT(rig().Drain(Connect("c0")), testing::IsEmpty());
  rig().Claim("c1", {.clean_start = true});
  ExpectNoBodies();
}

TEST_F(LeaderBodiesTest, ASessionMayEndWhileItsBodyIsRead) {
  AddOffline("c", "t");
  rig().Publish("t", large_, mqtt::QoS::k1);
  Checkpoint();
  led().HoldPages(true);
  rig().End(Connect("c"));
  rig().Claim("c", {.clean_start = true});
  Checkpoint();
  ASSERT_EQ(led().host().pages_asked(), 1U);
  led().HoldPages(false);
  ExpectNoBodies();
}

TEST_F(LeaderBodiesTest, AMemberLeavesItsBodyToTheGroup_G1) {
  AddOffline("first", "$share/g/t");
  rig().Publish("t", large_, mqtt::QoS::k1);
  AddOffline("second", "$share/g/t");
  Checkpoint();
  led().Restart();
  rig().Claim("first", {.clean_start = true});
  EXPECT_THAT(rig().Drain(Connect("second")), testing::ElementsAre(large_));
  ExpectNoBodies();
}

TEST_F(LeaderBodiesTest, ALargeRetainedValueIsKeptReplayedAndReplacedInOrder_G7) {
  SetRetained(large_);
  Checkpoint();
  led().Restart();
  EXPECT_EQ(rig().Retained()["t"], large_);
  const auto connection = Connect("c");
  rig().Subscribe(connection, "t", mqtt::QoS::k1);
  EXPECT_THAT(rig().Drain(connection), testing::ElementsAre(large_));
  SetRetained(MakePayload(large_.size(), 'b'));
  SetRetained("newest");
  led().Settle();
  EXPECT_EQ(rig().Retained()["t"], "newest");
  ExpectNoBodies();
  led().Restart();
  EXPECT_EQ(rig().Retained()["t"], "newest");
}

TEST_F(LeaderBodiesTest, ASlowReplayDoesNotFollowANewerValue_G7) {
  SetRetained(large_);
  Checkpoint();
  led().host().TakeCheckpointRequests();
  const auto connection = Connect("c");
  rig().Subscribe(connection, "t", mqtt::QoS::k1);
  ASSERT_GT(rig().store_counters().body_pending_bytes.Value(), 0);
  rig().Publish("t", "newest", mqtt::QoS::k1, true);
  Checkpoint();
  EXPECT_THAT(rig().Drain(connection), testing::ElementsAre("newest"));
  ExpectNoBodies();
}

}  // namespace
}  // namespace tern::replica
