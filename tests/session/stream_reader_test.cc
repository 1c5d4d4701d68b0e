// Streams and their readers (G11).

#include "broker/streams/subscription.h"
#include "tests/session/stream_rig.h"

namespace tern::session {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using testing::UnorderedElementsAreArray;

using StreamReader = StreamRig;

TEST(StreamStart, HasFiveForms) {
  const auto parse = [](std::string_view text) { return streams::ParseTime(text, 9'000'000'000); };
  EXPECT_EQ(parse("earliest"), 0U);
  EXPECT_EQ(parse("latest"), streams::kLatest);
  EXPECT_EQ(parse("1700000000000001"), 1'700'000'000'000'001U);
  EXPECT_EQ(parse("1700000001"), 1'700'000'001'000'000U);
  EXPECT_EQ(parse("1700000000001"), 1'700'000'000'001'000U);
  EXPECT_EQ(parse("1970-01-01T01:00:01.5+01:00"), 1'500'000U);
  EXPECT_EQ(parse("-1h30m1ms"), 3'599'999'000U);
  EXPECT_EQ(parse("-9223372036854775807d"), 0U);
  for (const char* bad : {"", "-", "-1", "1h", "-h", "now", "2026-13-01T00:00:00Z", "2026-01-01",
                          "infinite-future", "18446744073709551615"}) {
    EXPECT_EQ(parse(bad), std::nullopt) << bad;
  }
}

TEST_F(StreamReader, PassesFromHistoryToLiveMessages) {
  Define();
  PublishNumbers("s/", 3);
  Peer& reader = Join("r", "$stream/s@earliest", 2);
  Peer& late = Join("late", "$stream/s");
  PublishNumbers("s/", 2);
  EXPECT_THAT(Drain(reader), ElementsAre("0", "1", "2", "3", "4"));
  PublishNumbers("s/", 1);
  EXPECT_THAT(Drain(reader), ElementsAre("5"));
  EXPECT_THAT(Drain(late, "ternmq-offset"), ElementsAre("0:3", "0:4", "0:5"));
}

TEST_F(StreamReader, StartsAtATimeAndFilters) {
  Define(4);
  const Texts all = PublishNumbers("s/", 24, 8);
  EXPECT_THAT(ReadAll("s"), UnorderedElementsAreArray(all));
  const Texts times = Drain(Join("a", "$stream/s@earliest/s/3"), "ts");
  ASSERT_THAT(times, SizeIs(3));
  Peer& reader = Connect("b");
  EXPECT_EQ(TrySubscribe(reader, "$stream/s/s/3", mqtt::QoS::k2, times[1]), 1);
  EXPECT_THAT(Drain(reader), ElementsAre("11", "19"));
}

TEST_F(StreamReader, StartsAtTheOffsetOfADelivery) {
  Define(8);
  PublishNumbers("s/", 16, 2);
  const Texts offsets = Drain(Join("a", "$stream/s@earliest/s/1"), "ternmq-offset");
  ASSERT_THAT(offsets, SizeIs(8));
  Peer& alone = Join("b", "$stream/s@" + offsets[6]);
  EXPECT_THAT(Drain(alone), ElementsAre("13", "15"));
  EXPECT_THAT(Drain(Join("c", "$stream/s@earliest," + offsets[6])), SizeIs(8 + 2));
  Peer& beyond = Join("d", "$stream/s@" + offsets[6] + "00");
  const Texts live = PublishNumbers("s/", 2, 2);
  EXPECT_THAT(Drain(alone), UnorderedElementsAreArray(live));
  EXPECT_THAT(Drain(beyond), UnorderedElementsAreArray(live));
  for (const char* bad : {"8:0", "0:", "0:1:2", "0:1,", "latest,earliest", ":1"}) {
    EXPECT_EQ(TrySubscribe(beyond, std::string("$stream/s@") + bad), 0x8F) << bad;
  }
}

TEST_F(StreamReader, HoldsOnlyFourPagesOfManyPartitions) {
  stream().retention.max_age_ms = 1000;
  Define(32);
  Peer& filtered = Join("filtered", "$stream/s/s/7");
  const Texts old = PublishNumbers("s/", 20, 20);
  EXPECT_THAT(Drain(filtered), ElementsAre("7"));
  EXPECT_THAT(ReadAll("s"), UnorderedElementsAreArray(old));
  Peer& stalled = Join("stalled", "$stream/s@earliest", 1);
  Pass(3000);
  std::set<std::string> partitions;
  for (const std::string& offset : Drain(stalled, "ternmq-offset")) {
    partitions.insert(offset.substr(0, offset.find(':')));
  }
  // The record in flight may have ended a fifth.
  EXPECT_THAT(partitions, SizeIs(testing::AnyOf(4U, 5U)));
  const Texts live = PublishNumbers("s/", 20, 20);
  EXPECT_THAT(Drain(stalled), UnorderedElementsAreArray(live));
}

TEST_F(StreamReader, ALargeRecordWaitsForMemoryAndKeepsItsPlace) {
  Define();
  Publish("s/a", "before");
  Publish("s/b", std::string(100'000, 'x'));
  Publish("s/a", "after");
  Peer& reader = Connect("r");
  Peer& filtered = Connect("filtered");
  pressure.SetReclaimBytes(1U << 20U);
  pressure.Set(admission::Pressure::kHigh);
  reader.Subscribe("$stream/s@earliest", mqtt::QoS::k1);
  filtered.Subscribe("$stream/s@earliest/s/a", mqtt::QoS::k1);
  Pass(500);
  EXPECT_THAT(Drain(reader), ElementsAre("before"));
  EXPECT_THAT(Drain(filtered), ElementsAre("before", "after"));
  pressure.Set(admission::Pressure::kNone);
  Pass(500);
  EXPECT_THAT(Drain(reader), ElementsAre(SizeIs(100'000), "after"));
}

TEST_F(StreamReader, KeepsWillsQos2AndLargeMessagesOnce) {
  Define(4);
  Peer& ordinary = Join("ordinary", "s/#", 100, /*durable=*/true);
  const std::string large(3U << 19U, 'x');
  mqtt::Connect connect;
  connect.version = mqtt::Version::k5;
  connect.client_id = "durable";
  connect.properties.session_expiry_s = 100;
  connect.will.emplace().topic = "s/will";
  connect.will->payload = AsBytes("will");
  Peer& durable = rig.Connect(connect);
  Texts expected = {"will", large};
  for (int i = 0; i < 12; ++i) {
    durable.Publish("s/" + std::to_string(i), expected.emplace_back(std::to_string(i)),
                    mqtt::QoS::k2);
  }
  source.Publish("s/large", large, mqtt::QoS::k1);
  durable.Close();
  Pass(1000);
  EXPECT_TRUE(std::ranges::is_permutation(ReadAll("s"), expected));
  EXPECT_TRUE(std::ranges::is_permutation(Drain(ordinary), expected));
}

TEST_F(StreamReader, ADurableOneResumesAtItsFirstUnacknowledgedRecord) {
  Define();
  PublishNumbers("s/", 1);
  Join("r", "$stream/s", 10, true).Close();
  PublishNumbers("s/", 3);
  Peer& second = Connect("r", 10, true);
  const std::vector<Received> got = second.TakePublishes();
  ASSERT_THAT(List(got), ElementsAre("1", "2", "3"));
  second.Acknowledge({got[0], got[2]});
  Peer& third = Connect("r", 10, true);
  EXPECT_THAT(Drain(third), ElementsAre("2", "3"));
  EXPECT_EQ(TrySubscribe(third, "$stream/s", mqtt::QoS::k1, "earliest"), 1);
  EXPECT_THAT(Drain(third), IsEmpty());
  Unsubscribe(third, "$stream/s");
  EXPECT_EQ(TrySubscribe(third, "$stream/s", mqtt::QoS::k1, "earliest"), 1);
  EXPECT_THAT(Drain(third), SizeIs(4));
}

TEST_F(StreamReader, SharesOneWindowWithOtherSubscriptions) {
  Define();
  for (const bool durable : {false, true}) {
    Peer& reader = Join("r", "other", 2, durable);
    reader.Subscribe("$stream/s", mqtt::QoS::k1);
    const Texts records = PublishNumbers("s/", 3);
    Publish("other", "x");
    const std::vector<Received> first = reader.TakePublishes();
    EXPECT_THAT(List(first), ElementsAre(records[0], records[1]));
    reader.Acknowledge(first);
    EXPECT_THAT(Drain(reader), ElementsAre("x", records[2]));
  }
}

TEST_F(StreamReader, SkipsWhatIsExpiredDeniedOrTooLarge) {
  Define();
  UseAcl("topic read $stream/s\ntopic read s/a\n");
  Publish("s/a", "expired", 1);
  Publish("s/b", "denied");
  Publish("s/a", std::string(300, 'x'));
  Publish("s/a", "good", 10);
  Pass(2000);
  packet_size_max = 200;
  const std::vector<Received> got = Join("r", "$stream/s@earliest").TakePublishes();
  ASSERT_THAT(List(got), ElementsAre("good"));
  EXPECT_EQ(got[0].expiry_s, 8U);
  EXPECT_EQ(rig.Dropped(DropReason::kTooLarge), 1U);
  EXPECT_EQ(rig.Dropped(DropReason::kNotAuthorized), 1U);
}

TEST_F(StreamReader, PausesWhileItMayNotReadTheStream) {
  Define();
  Peer& reader = Join("r", "$stream/s");
  UseAcl("topic read #\n");
  EXPECT_EQ(TrySubscribe(Connect("new"), "$stream/s@earliest/s/#"), 0x87);
  PublishNumbers("s/", 1);
  EXPECT_THAT(Drain(reader), IsEmpty());
  UseAcl("topic read #\ntopic read $stream/+\n");
  EXPECT_THAT(Drain(reader), ElementsAre("0"));
}

TEST_F(StreamReader, BadSubscriptionsFailInSuback) {
  Define();
  Peer& peer = Connect("r");
  for (const char* bad : {"$stream/none", "$stream/#", "$stream/s@soon", "$stream/s/", "$queue/s",
                          "$queue/q/other", "$queue/q@earliest", "$share/g/$stream/s"}) {
    EXPECT_EQ(TrySubscribe(peer, bad), 0x8F) << bad;
  }
  EXPECT_EQ(TrySubscribe(peer, "$stream/s", mqtt::QoS::k1, "soon"), 0x8F);
  EXPECT_EQ(TrySubscribe(peer, "$queue/q", mqtt::QoS::k0), 0x83);
  for (int i = 0; i < 16; ++i) EXPECT_EQ(TrySubscribe(peer, "$stream/s/" + std::to_string(i)), 1);
  EXPECT_EQ(TrySubscribe(peer, "$queue/q"), 0x97);
  EXPECT_EQ(TrySubscribe(peer, "$stream/s/0"), 1);
}

TEST_F(StreamReader, TheTopicsAreOrdinaryWithoutStreams) {
  Peer& peer = Join("r", "$queue/x");
  peer.Subscribe("$stream/#", mqtt::QoS::k2);
  Publish("$queue/x", "a");
  Publish("$stream/x", "b");
  Define();
  EXPECT_EQ(Publish("$queue/x", "c"), mqtt::Reason::kNotAuthorized);
  defined = {.last_id = 3};
  Define();
  Publish("$queue/x", "d");
  EXPECT_THAT(Drain(peer), ElementsAre("a", "b", "d"));
}

TEST_F(StreamReader, ANewStreamWithTheOldNameIsEmpty) {
  Define();
  PublishNumbers("s/", 2);
  Peer& reader = Join("r", "$stream/s");
  defined.streams[4] = stream();
  defined.last_id = defined.streams[4].id = 4;
  defined.streams.erase(1);
  Define();
  EXPECT_THAT(state().logs(), IsEmpty());
  PublishNumbers("s/", 1);
  EXPECT_THAT(Drain(reader), ElementsAre("2"));
}

TEST_F(StreamReader, IsBoundedByBytesAndAge) {
  stream().retention = {10'000, 1000};
  stream().keeps_qos0 = false;
  Define();
  const Texts all = PublishNumbers("s/", 50);
  source.Publish("s/0", "QoS 0");
  // Each takes 63 bytes.
  EXPECT_EQ(ReadAll("s"), Texts(all.end() - 15, all.end()));
  Pass(6000);
  PublishNumbers("s/", 1);
  Pass(6000);
  EXPECT_THAT(ReadAll("s"), ElementsAre("50"));
  Pass(6000);
  EXPECT_THAT(ReadAll("s"), IsEmpty());
}

}  // namespace
}  // namespace tern::session
