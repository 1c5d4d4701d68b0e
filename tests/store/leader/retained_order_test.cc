// Versions of retained writes and floors of new subscriptions (G7), on one node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/session/subscribe/floor_table.h"
#include "broker/store/retained/retained_clock.h"
#include "broker/store/state/shard.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using session::RetainedVersion;
using testing::ElementsAre;
using testing::IsEmpty;

mqtt::MessageView MakeRetainedWrite(std::string_view payload, QoS qos = QoS::k1) {
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = AsBytes(payload);
  message.qos = qos;
  message.retain = true;
  return message;
}

class RetainedOrder : public testing::Test {
 protected:
  LedStore& led() { return static_cast<LedStore&>(rig_.tested()); }
  StoreRig& rig() { return rig_; }

  // Stores the value and leaves its live copy to the test.
  RetainedVersion StoreValue(std::string_view payload, QoS qos = QoS::k1,
                             RequestNumber number = {}) {
    rig_.retained_versions.clear();
    led().Submit(request::SetRetained{session::MessageRef(MakeRetainedWrite(payload, qos)),
                                      {ConnectionHandle(0, 0, 1), 1},
                                      number});
    led().Settle();
    return rig_.retained_versions.at(1);
  }
  void DeliverCopy(std::string_view payload, const RetainedVersion& version) {
    led().PublishUnmatched(MakeRetainedWrite(payload), {{}, 0, false, 0, version});
    led().Settle();
  }
  ConnectionHandle Connect(std::string_view id) {
    return rig_.Claim(id, {.expiry_s = mqtt::kSessionNeverExpires});
  }
  ConnectionHandle Subscribe(std::string_view id, std::string_view filter) {
    const ConnectionHandle connection = Connect(id);
    rig_.Subscribe(connection, filter, QoS::k1);
    return connection;
  }

 private:
  StoreRig rig_{config::Mqtt{}, MakeLedStore};
};

TEST_F(RetainedOrder, OnlyANewSubscriptionSkipsAnOlderCopy_G3_G7) {
  const ConnectionHandle established = Subscribe("established", "t");
  const RetainedVersion older = StoreValue("older");
  DeliverCopy("newer", StoreValue("newer"));
  const ConnectionHandle exact = Subscribe("exact", "t");
  const ConnectionHandle wildcard = Subscribe("wildcard", "#");
  DeliverCopy("older", older);
  DeliverCopy("next", StoreValue("next"));
  EXPECT_THAT(rig().Drain(established), ElementsAre("newer", "older", "next"));
  EXPECT_THAT(rig().Drain(exact), ElementsAre("newer", "next"));
  EXPECT_THAT(rig().Drain(wildcard), ElementsAre("newer", "next"));
}

TEST_F(RetainedOrder, SubscribingAgainSkipsNothingThatIsOwed_G3) {
  const ConnectionHandle connection = Subscribe("c", "t");
  const RetainedVersion owed = StoreValue("owed");
  StoreValue("");
  rig().Subscribe(connection, "t", QoS::k1);
  DeliverCopy("owed", owed);
  EXPECT_THAT(rig().Drain(connection), ElementsAre("owed"));
}

TEST_F(RetainedOrder, ACopyWithoutAVersionIsFollowedByTheLaterOnes_G7) {
  StoreValue("first", QoS::k0);
  const RetainedVersion second = StoreValue("second");
  const ConnectionHandle connection = Subscribe("c", "t");
  DeliverCopy("first", {});
  DeliverCopy("second", second);
  EXPECT_THAT(rig().Drain(connection), ElementsAre("second", "first", "second"));
}

TEST_F(RetainedOrder, AnIdleShardFreesExpiredFloors_G9) {
  StoreValue("v");
  Subscribe(LedStore::MakeNameInShard("c", 0), std::string(60'000, 'f') + "/#");
  const auto& records = led().view().OfShard(0).state().floors().records();
  rig().Pass(session::kFloorKeepMs - 1000);
  EXPECT_EQ(records.size(), 1U);
  rig().Pass(2000);
  EXPECT_TRUE(records.empty());
}

TEST_F(RetainedOrder, TheNextLeaderHasTheFloor_G7) {
  const RetainedVersion deleted = StoreValue("deleted");
  StoreValue("");
  rig().End(Subscribe("c", "t"));
  led().Restart();
  DeliverCopy("deleted", deleted);
  EXPECT_THAT(rig().Drain(Connect("c")), IsEmpty());
}

TEST_F(RetainedOrder, ARepeatedWriteHasItsOriginalVersion_G7) {
  const RequestNumber number{5, 5, SourceId(3)};
  const RetainedVersion original = StoreValue("older", QoS::k1, number);
  EXPECT_TRUE(StoreValue("newer").IsAfter(original));
  led().Restart();
  EXPECT_EQ(StoreValue("older", QoS::k1, number), original);
}

TEST_F(RetainedOrder, Qos0IsOrderedAfterAnEarlierWriteThatIsStillInTheLog_G4_G7) {
  const ConnectionHandle connection(0, 0, 1);
  rig().store().SetRetained(MakeRetainedWrite("first", QoS::k1), {}, {connection, 1});
  rig().store().SetRetained(MakeRetainedWrite("second", QoS::k0), {}, {connection, 2});
  led().Settle();
  EXPECT_TRUE(rig().retained_versions.at(2).IsAfter(rig().retained_versions.at(1)));
}

TEST(RetainedClock, AFloorCoversEarlierWritesAndNoLaterOnes) {
  RetainedClock clock(2);
  clock.SetTerm(1);
  EXPECT_FALSE(clock.ReadFloor(7, 0).has_value());
  clock.NoteWrite(0);
  const RetainedVersion before = clock.StampUnlogged(7);
  const session::RetainedFloor floor = {clock.ReadFloor(7, 0).value()};
  EXPECT_TRUE(IsCovered(before, floor));
  EXPECT_TRUE(IsCovered(clock.GetLoggedVersion(7), floor));
  EXPECT_FALSE(IsCovered(clock.StampUnlogged(7), floor));
  EXPECT_FALSE(IsCovered(clock.GetLoggedVersion(8), floor));
  RetainedClock successor(2);
  successor.SetTerm(2);
  EXPECT_FALSE(IsCovered(successor.StampUnlogged(7), floor));
  EXPECT_FALSE(IsCovered(RetainedClock(3).GetLoggedVersion(1), floor));
}

TEST(FloorTable, KeepsAFloorForAtLeastItsTime) {
  const RetainedVersion version{4, 0, 0, 1};
  session::FloorTable table;
  const session::FloorTable::Key key{&table, routing::Slot()};
  table.Expire(0);
  table.Set(key, std::make_shared<const session::RetainedFloor>(1, version));
  table.Expire(session::kFloorKeepMs);
  table.Expire(2 * session::kFloorKeepMs - 1);
  EXPECT_FALSE(table.Admit(key, version));
  table.Expire(2 * session::kFloorKeepMs);
  EXPECT_TRUE(table.Admit(key, version));
}

TEST(LoggedFloors, EvictTheOldestAtTheirLimit_G9) {
  YoungRows young;
  LoggedFloors floors(young);
  const session::RetainedFloor floor = {RetainedVersion{9, 0, 0, 1}};
  const std::vector<std::string> filters(16, std::string(LoggedFloors::kBytesMax / 40, 'f'));
  EXPECT_EQ(floors.Add(SessionId(1), floor, filters, 0), 0U);
  EXPECT_EQ(floors.Add(SessionId(2), floor, filters, 0), 0U);
  EXPECT_EQ(floors.Add(SessionId(3), floor, filters, 0), 1U);
  EXPECT_EQ(floors.records().front().session, SessionId(2));
}

TEST(RetainedOrderRows, SequenceAndFloorsAreLoadedAndFloorsExpire) {
  TableRig tables;
  const table::ShardId id(1);
  auto shard = std::make_unique<Shard>(ShardLimits{});
  Applied applied;
  const auto apply = [&](std::uint64_t time_ms, EntryFields fields) {
    const std::vector<std::uint8_t> entry = EncodeEntry({time_ms, std::move(fields)});
    ASSERT_TRUE(shard->Apply(std::span(entry), applied).ok());
  };
  const auto reload = [&](std::uint64_t index) {
    table::Batch batch = tables.engine().NewBatch(id);
    shard->Checkpoint(batch);
    batch.SetState({index, 1, {}});
    ASSERT_TRUE(tables.engine().Commit(std::move(batch)).ok());
    shard = std::make_unique<Shard>(ShardLimits{});
    ASSERT_TRUE(shard->Load(tables.engine(), id).ok());
  };
  OpenEntry open_entry;
  open_entry.client_id = "c";
  open_entry.connection = ConnectionId(1);
  open_entry.expiry_s = mqtt::kSessionNeverExpires;
  apply(1, open_entry);
  const session::RetainedFloor floor = {RetainedVersion{9, 2, 3, 1}};
  apply(1, SubscribeEntry{applied.session, {{"t", {}, true}}, floor});
  const RetainEntry retain{MakeRetainedWrite("v"), {SourceId(3), 5, 5}, 0, true};
  apply(1, retain);
  reload(3);

  ASSERT_EQ(shard->floors().records().size(), 1U);
  EXPECT_EQ(*shard->floors().records().front().floor, floor);
  EXPECT_THAT(shard->floors().records().front().filters, ElementsAre("t"));
  apply(1 + session::kFloorKeepMs, retain);
  EXPECT_EQ(applied.outcome, Applied::Outcome::kStale);
  EXPECT_EQ(applied.retained_sequence, 1U);
  reload(4);
  EXPECT_TRUE(shard->floors().records().empty());
}

}  // namespace
}  // namespace tern::replica
