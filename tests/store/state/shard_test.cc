// What applying entries does, kind by kind, at the places that the model test does not reach:
// limits, stale entries, groups, expiry, ends that nobody has seen.

#include "broker/store/state/shard.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace tern::replica {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using Outcome = Applied::Outcome;

class ShardTest : public testing::Test {
 protected:
  explicit ShardTest(const ShardLimits& limits = {}) : shard_(limits) {}

  Applied Apply(EntryFields fields) {
    Applied applied;
    const Status status = shard_.Apply(EncodeEntry({now_ms_, std::move(fields)}), applied);
    EXPECT_TRUE(status.ok()) << status.sentence();
    return applied;
  }
  SessionId Open(std::string_view client, std::uint64_t connection, std::uint32_t expiry_s = 1000,
                 std::optional<WillFields> will = std::nullopt) {
    return Apply(OpenEntry{client, ConnectionId(connection), false, expiry_s, 3, will, {}, {}})
        .session;
  }
  Applied Close(std::string_view client, std::uint64_t connection, std::uint64_t sent_up_to = 0,
                std::optional<std::uint32_t> expiry_s = std::nullopt) {
    return Apply(
        CloseEntry{client, ConnectionId(connection), true, expiry_s, sent_up_to, {}, false});
  }
  static mqtt::MessageView Message(std::string_view payload,
                                   std::uint32_t expiry_s = mqtt::kNoExpiry) {
    mqtt::MessageView message;
    message.topic = "t";
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    message.qos = QoS::k1;
    message.expiry_s = expiry_s;
    return message;
  }
  Applied Enqueue(SessionId session, std::string_view payload, std::string_view group = {},
                  std::uint32_t expiry_s = mqtt::kNoExpiry) {
    return Apply(
        EnqueueEntry{Message(payload, expiry_s), {{session, QoS::k1, false, group, {}}}, {}});
  }
  [[nodiscard]] std::string Queue(std::string_view client) const {
    std::string payloads;
    const SessionRecord* record = shard_.sessions().FindClient(client);
    if (record == nullptr) return "none";
    for (const QueuedMessage& queued : record->queue.messages()) {
      const auto payload = queued.message->view().payload;
      payloads.append(payload.begin(), payload.end());
    }
    return payloads;
  }
  [[nodiscard]] std::string Outbox() const {
    std::string text;
    for (const ShardOutbox::Item& item : shard_.outbox().items()) {
      const auto payload = item.message->view().payload;
      text.append(payload.begin(), payload.end()).append(item.group).append(" ");
    }
    return text;
  }

  Shard shard_;
  std::uint64_t now_ms_ = 1000;
};

// A leader that fails has not told the client; the next one proposes the claim again.
TEST_F(ShardTest, AClaimThatComesTwiceIsAnsweredTheSame) {
  const OpenEntry first{"c", ConnectionId(1), false, 1000, 3, {}, {}, {}};
  EXPECT_FALSE(Apply(first).session_present);
  EXPECT_FALSE(Apply(first).session_present);
  Close("c", 1);
  const OpenEntry second{"c", ConnectionId(2), false, 1000, 3, {}, {}, {}};
  EXPECT_TRUE(Apply(second).session_present);
  EXPECT_TRUE(Apply(second).session_present) << "though there is nothing in it";
}

TEST_F(ShardTest, ANewGenerationOfASessionHasANewNumber) {
  const SessionId first = Open("c", 1);
  Close("c", 1);
  const Applied resumed = Apply(OpenEntry{"c", ConnectionId(2), false, 1000, 3, {}, {}, {}});
  EXPECT_TRUE(resumed.session_present);
  EXPECT_EQ(resumed.session, first);
  Close("c", 2);
  const Applied clean = Apply(OpenEntry{"c", ConnectionId(3), true, 1000, 3, {}, {}, {}});
  EXPECT_FALSE(clean.session_present);
  EXPECT_NE(clean.session, first);
  EXPECT_EQ(Enqueue(first, "late").session_ended, 1u) << "the old number is nobody's any more";
}

TEST_F(ShardTest, EntriesOfAnOlderConnectionChangeNothing_G5) {
  const SessionId session = Open("c", 1);
  Open("c", 2);
  const std::uint64_t before = shard_.Hash();
  EXPECT_EQ(Close("c", 1).outcome, Outcome::kStale);
  EXPECT_EQ(Apply(AcknowledgeEntry{{{session, 9, AcknowledgeEntry::What::kFinished}}}).outcome,
            Outcome::kStale);
  EXPECT_EQ(Apply(UnsubscribeEntry{SessionId(99), {"a"}}).outcome, Outcome::kStale);
  EXPECT_EQ(shard_.Hash(), before);
}

TEST_F(ShardTest, NothingIsKeptOfAClientThatHasNeitherSessionNorWill) {
  const Applied applied = Apply(OpenEntry{"c", ConnectionId(1), true, 0, 3, {}, {}, {}});
  EXPECT_EQ(applied.session, SessionId());
  EXPECT_FALSE(applied.durable);
  EXPECT_EQ(shard_.sessions().size(), 0u);
}

TEST_F(ShardTest, TheWillOfAClientWithoutASessionFiresWithItsEnd_G6) {
  Open("c", 1, 0, WillFields{100, Message("will"), {}});
  Close("c", 1);
  EXPECT_EQ(Outbox(), "will ");
  EXPECT_EQ(shard_.sessions().size(), 0u);
}

TEST_F(ShardTest, TimeThatGoesBackIsTakenAsNoTime) {
  now_ms_ = 5000;
  Apply(PassTimeEntry{1});
  now_ms_ = 1000;
  Apply(PassTimeEntry{1});
  EXPECT_EQ(shard_.now_ms(), 5000u);
}

TEST_F(ShardTest, DealsWithNoMoreThanItIsTold) {
  for (std::uint64_t i = 1; i <= 5; ++i) {
    const std::string client = "c" + std::to_string(i);
    Open(client, i, 1, WillFields{1, Message(std::to_string(i)), {}});
    Close(client, i);
  }
  now_ms_ += 1000;
  EXPECT_EQ(Apply(PassTimeEntry{3}).dealt_with, 3u);
  EXPECT_EQ(Outbox(), "1 2 3 ");
  EXPECT_EQ(Apply(PassTimeEntry{3}).dealt_with, 2u);
  EXPECT_EQ(Apply(PassTimeEntry{3}).dealt_with, 0u);
  EXPECT_EQ(shard_.sessions().size(), 0u);
}

TEST_F(ShardTest, AnEndThatNobodySawCountsTwiceTheWindowAsSent) {
  const SessionId session = Open("c", 1);  // window 3
  for (const char* payload : {"1", "2", "3", "4", "5", "6", "7"}) Enqueue(session, payload);
  Open("c", 2);
  EXPECT_EQ(shard_.sessions().FindClient("c")->queue.sent_up_to(), 6u);
}

TEST_F(ShardTest, ExpiresOnlyWhatIsOverAndWasNotSent) {
  const SessionId session = Open("c", 1);
  for (const char* payload : {"1", "2", "3"}) Enqueue(session, payload, {}, 10);
  Close("c", 1, 1);
  using What = AcknowledgeEntry::What;
  const AcknowledgeEntry expire{
      {{session, 1, What::kExpired}, {session, 2, What::kExpired}, {session, 3, What::kExpired}}};
  now_ms_ += 9999;
  EXPECT_EQ(Apply(expire).expired, 0u);
  now_ms_ += 1;
  EXPECT_EQ(Apply(expire).expired, 2u);
  EXPECT_EQ(Queue("c"), "1");
}

TEST_F(ShardTest, WhatAGroupsMemberLeavesGoesToTheOutboxForTheGroup) {
  const SessionId session = Open("c", 1);
  Enqueue(session, "mine");
  Enqueue(session, "ours", "$share/g/t");
  const Applied end = Close("c", 1, 0, 0);
  EXPECT_EQ(end.session_ended, 1u);
  EXPECT_EQ(Outbox(), "ours$share/g/t ");
  // One that was picked for it meanwhile goes the same way.
  Enqueue(session, "late", "$share/g/t");
  EXPECT_EQ(Outbox(), "ours$share/g/t late$share/g/t ");
  Apply(TrimOutboxEntry{1});
  EXPECT_EQ(Outbox(), "late$share/g/t ");
}

TEST_F(ShardTest, RetainedMessagesExpireInTheirOrder) {
  for (const auto& [topic, expiry_s] :
       {std::pair("a", 3U), std::pair("b", 1U), std::pair("c", 2U)}) {
    mqtt::MessageView message = Message("x", expiry_s);
    message.topic = topic;
    Apply(RetainEntry{message, {}});
  }
  now_ms_ += 2000;
  EXPECT_EQ(Apply(PassTimeEntry{1}).dealt_with, 1u);
  EXPECT_FALSE(shard_.retained().values().contains("b"));
  EXPECT_TRUE(shard_.retained().values().contains("c"));
  EXPECT_EQ(Apply(PassTimeEntry{9}).dealt_with, 1u);
  EXPECT_EQ(shard_.retained().values().size(), 1u);
}

TEST_F(ShardTest, ASessionIsResumedByItsUserOnly) {
  const auto open = [this](std::uint64_t connection, std::string_view user) {
    return Apply(OpenEntry{"c", ConnectionId(connection), false, 1000, 3, {}, user, {}});
  };
  const SessionId session = open(1, "ann").session;
  Apply(SubscribeEntry{session, {{"a", {}, false}}});
  Close("c", 1);
  EXPECT_TRUE(open(2, "ann").session_present);
  const Applied other = open(3, "bob");
  EXPECT_FALSE(other.session_present);
  EXPECT_EQ(other.previous, ConnectionId(2));
  ASSERT_EQ(other.ended.size(), 1u);
  EXPECT_EQ(other.ended[0].session, session);
  EXPECT_EQ(other.ended[0].client_id, "c");
  EXPECT_TRUE(shard_.sessions().FindClient("c")->subscriptions.empty());
}

TEST_F(ShardTest, SaysWhichNumberEachQueueGave) {
  const SessionId a = Open("a", 1);
  const SessionId b = Open("b", 2);
  Enqueue(b, "1");
  EnqueueEntry enqueue{Message("2"), {}, {}};
  for (const SessionId session : {a, SessionId(99), b}) {
    enqueue.targets.push_back({session, QoS::k1, false, {}, {}});
  }
  EXPECT_EQ(Apply(enqueue).sequences, (std::vector<std::uint64_t>{1, 0, 2}));
}

TEST_F(ShardTest, AReplayIsMadeByItsSubscriptionAndComesPageByPage_G7) {
  const SessionId session = Open("c", 1);
  session::SubscriptionOptions options;
  options.qos = QoS::k1;
  options.identifier = 7;
  options.retain_handling = session::RetainHandling::kSendIfNew;
  Apply(SubscribeEntry{session, {{"a/#", options, true}, {"b", options, false}}});
  const SessionRecord& record = *shard_.sessions().FindClient("c");
  ASSERT_EQ(record.replays.size(), 1u);
  EXPECT_EQ(record.replays[0].filter, "a/#");
  const std::uint64_t replay = record.replays[0].number;

  mqtt::MessageView of_qos_0 = Message("x");
  of_qos_0.qos = QoS::k0;
  const ReplayEntry first{session, replay, 1, false, "cursor", {of_qos_0, Message("y")}};
  EXPECT_EQ(Apply(first).sequences, (std::vector<std::uint64_t>{1, 2}));
  EXPECT_EQ(Apply(first).outcome, Outcome::kStale) << "a page comes once";
  ASSERT_EQ(Queue("c"), "xy");
  EXPECT_EQ(record.queue.messages().At(0)->qos, QoS::k0);
  EXPECT_EQ(record.queue.messages().At(1)->qos, QoS::k1);
  EXPECT_TRUE(record.queue.messages().At(1)->retain);
  EXPECT_EQ(record.queue.messages().At(1)->identifiers()[0], 7u);
  EXPECT_EQ(record.replays[0].cursor, "cursor");

  // The subscription is there by now: no new replay; unsubscribing ends the one there is.
  Apply(SubscribeEntry{session, {{"a/#", options, true}}});
  EXPECT_EQ(record.replays[0].number, replay);
  Apply(UnsubscribeEntry{session, {"a/#"}});
  EXPECT_EQ(Apply(ReplayEntry{session, replay, 2, true, {}, {}}).outcome, Outcome::kStale);
  Apply(SubscribeEntry{session, {{"a/#", options, true}}});
  ASSERT_EQ(record.replays.size(), 1u);
  EXPECT_NE(record.replays[0].number, replay);
  EXPECT_EQ(Apply(ReplayEntry{session, record.replays[0].number, 1, true, {}, {}}).outcome,
            Outcome::kDone);
  EXPECT_TRUE(record.replays.empty());
}

TEST_F(ShardTest, WhatComesAgainOutOfAnOutboxIsTakenOnce_G2) {
  const SessionId session = Open("c", 1);
  const auto enqueue = [&](std::uint32_t shard, std::uint64_t number) {
    return Apply(EnqueueEntry{Message(std::to_string(number)),
                              {{session, QoS::k2, false, {}, {}}},
                              {SourceId(shard), number}})
        .outcome;
  };
  EXPECT_EQ(enqueue(1, 5), Outcome::kDone);
  EXPECT_EQ(enqueue(2, 5), Outcome::kDone) << "another shard counts for itself";
  EXPECT_EQ(enqueue(1, 5), Outcome::kStale);
  EXPECT_EQ(Queue("c"), "55");
  EXPECT_EQ(Apply(RetainEntry{Message("x"), {SourceId(1), 5}}).outcome, Outcome::kDone)
      << "the retained value is another entry of the same message";
  EXPECT_EQ(Apply(RetainEntry{Message("y"), {SourceId(1), 4}}).outcome, Outcome::kStale);
  EXPECT_EQ(shard_.retained().values().size(), 1u);
}

TEST_F(ShardTest, WhatANodeSendsAgainIsTakenOnceAndItsNumbersEndWithItsLife_G2) {
  const SessionId session = Open("c", 1);
  const Incarnation life(std::uint64_t{7} << 48U);
  const auto enqueue = [&](std::uint64_t message, std::uint64_t oldest, std::string_view group) {
    return Apply(EnqueueEntry{Message(std::to_string(message)),
                              {{session, QoS::k2, false, group, {}}},
                              {SourceOf(life), message * kEntriesOfMessageMax, oldest}})
        .outcome;
  };
  EXPECT_EQ(enqueue(5, 5, {}), Outcome::kDone);
  EXPECT_EQ(enqueue(5, 5, {}), Outcome::kStale);
  // A member of a group is picked by each leader for itself: another message may have come here.
  EXPECT_EQ(enqueue(4, 4, "$share/g/t"), Outcome::kDone);
  EXPECT_EQ(enqueue(4, 4, "$share/g/t"), Outcome::kStale);
  EXPECT_EQ(enqueue(4, 4, "$share/h/t"), Outcome::kDone);
  EXPECT_EQ(Queue("c"), "544");
  EXPECT_EQ(enqueue(6, 6, "$share/g/t"), Outcome::kDone);
  const Taken& taken = shard_.taken().at(SourceOf(life));
  ASSERT_EQ(taken.picked.size(), 1U) << "what cannot come again is forgotten";
  EXPECT_EQ(taken.picked.front().number, 6U);
  EXPECT_EQ(shard_.Lives().back(), life);
  Apply(LoseConnectionsEntry{life, 1});
  EXPECT_TRUE(shard_.taken().empty());
}

// Another section's leader may have died long ago when what it sent comes.
TEST(ShardOfSections, AMemberOfAGroupIsPickedForNoMessageThatIsOver_G2) {
  ShardLimits limits;
  limits.sections = 2;
  Shard shard(limits);
  Applied applied;
  const auto apply = [&](const EntryFields& fields) {
    EXPECT_TRUE(shard.Apply(EncodeEntry({1, fields}), applied).ok());
    return applied.outcome;
  };
  apply(OpenEntry{"c", ConnectionId(1), false, 100, 9, {}, {}, {}});
  const auto enqueue = [&](std::uint64_t message, std::uint64_t oldest) {
    mqtt::MessageView view;
    view.topic = "t";
    return apply(EnqueueEntry{view,
                              {{applied.session, QoS::k2, false, "$share/g/t", {}}},
                              {SourceId(3), message * kEntriesOfMessageMax, oldest}});
  };
  const SessionId session = applied.session;
  for (const std::uint64_t message : {5, 6, 8}) {
    applied.session = session;
    EXPECT_EQ(enqueue(message, message), Outcome::kDone);
  }
  for (const std::uint64_t message : {5, 7}) {
    applied.session = session;
    EXPECT_EQ(enqueue(message, message), Outcome::kStale);
  }
  EXPECT_EQ(shard.totals().queued, 3U);
}

TEST(ShardOfSections, ASealMakesAShardOfTheOnlySetRefuseLatePicks_G2) {
  for (const bool sealed : {false, true}) {
    Shard shard(ShardLimits{});
    Applied applied;
    const auto apply = [&](const EntryFields& fields) {
      EXPECT_TRUE(shard.Apply(EncodeEntry({1, fields}), applied).ok());
    };
    if (sealed) apply(SealEntry{2});
    if (sealed) apply(SealEntry{1});
    EXPECT_EQ(shard.sealed_attempt(), sealed ? 2U : 0U);
    apply(OpenEntry{"c", ConnectionId(1), false, 100, 9, {}, {}, {}});
    const SessionId session = applied.session;
    mqtt::MessageView view;
    view.topic = "t";
    for (const std::uint64_t message : {5U, 6U, 5U}) {
      apply(EnqueueEntry{view,
                         {{session, QoS::k2, false, "$share/g/t", {}}},
                         {SourceId(3), message * kEntriesOfMessageMax, message}});
    }
    EXPECT_EQ(shard.totals().queued, sealed ? 2U : 3U);
  }
}

TEST_F(ShardTest, PicksInOtherSectionsAreRememberedWithTheirItem_G2) {
  const SessionId session = Open("c", 1);
  Apply(TakeQos2Entry{session, 5, Message("q")});
  EXPECT_EQ(Apply(PickEntry{1, {{"g/t", 1}, {"h/t", 2}}}).outcome, Outcome::kDone);
  const auto& picks = shard_.outbox().items().front().picks;
  ASSERT_EQ(picks.size(), 2U);
  EXPECT_EQ(picks[1].group, "h/t");
  EXPECT_EQ(picks[1].section, 2U);
  Apply(TrimOutboxEntry{1});
  EXPECT_EQ(Apply(PickEntry{1, {{"g/t", 1}}}).outcome, Outcome::kStale);
}

TEST_F(ShardTest, TheConnectionsOfANodeThatIsGoneEndWithTheirWills_G6) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    const std::string client = "c" + std::to_string(i);
    Apply(OpenEntry{client,
                    ConnectionId(i),
                    false,
                    1000,
                    1,
                    WillFields{0, Message(client), {}},
                    {},
                    Incarnation(i == 2 ? 8 : 7)});
  }
  const SessionId first = shard_.sessions().FindClient("c1")->id;
  for (const char* payload : {"1", "2", "3"}) Enqueue(first, payload);
  EXPECT_EQ(shard_.sessions().Incarnations(), (std::vector{Incarnation(7), Incarnation(8)}));
  const Applied lost = Apply(LoseConnectionsEntry{Incarnation(7), 1});
  EXPECT_EQ(lost.lost, std::vector{first});
  EXPECT_EQ(shard_.sessions().FindClient("c1")->queue.sent_up_to(), 2u);
  EXPECT_EQ(Apply(LoseConnectionsEntry{Incarnation(7), 9}).dealt_with, 1u);
  EXPECT_EQ(Outbox(), "c1 c3 ");
  EXPECT_EQ(shard_.sessions().Incarnations(), std::vector{Incarnation(8)});
  EXPECT_FALSE(shard_.sessions().FindClient("c3")->connected());
  EXPECT_TRUE(shard_.sessions().FindClient("c2")->connected());
}

TEST_F(ShardTest, TheOutboxSaysWhoPublished) {
  const std::uint8_t owner[] = {1, 2};
  Apply(OpenEntry{"c", ConnectionId(1), false, 9, 3, WillFields{0, Message("w"), owner}, {}, {}});
  const SessionId session = shard_.sessions().FindClient("c")->id;
  const Applied taken = Apply(TakeQos2Entry{session, 5, Message("q")});
  EXPECT_TRUE(taken.fresh);
  EXPECT_EQ(taken.outbox_number, 1u);
  const Applied again = Apply(TakeQos2Entry{session, 5, Message("q")});
  EXPECT_FALSE(again.fresh);
  EXPECT_EQ(again.outbox_number, 1u);
  Close("c", 1);
  const auto& items = shard_.outbox().items();
  ASSERT_EQ(items.size(), 2u);
  EXPECT_EQ(items[0].connection, ConnectionId(1));
  EXPECT_EQ(items[0].client_id, "c");
  EXPECT_EQ(items[1].client_id, "c");
  EXPECT_EQ(items[1].owner, std::string("\1\2"));
}

TEST_F(ShardTest, ALargePayloadIsAPartOfItsEntry) {
  const SessionId session = Open("c", 1);
  const std::string large(3000, 'x');
  const auto bytes =
      EncodeEntry({now_ms_, EnqueueEntry{Message(large), {{session, QoS::k1, false, {}, {}}}, {}}});
  const SharedBytes entry = SharedBytes::Copy(bytes);
  Applied applied;
  ASSERT_TRUE(shard_.Apply(entry, applied).ok());
  const auto payload =
      shard_.sessions().FindClient("c")->queue.messages().At(0)->message->view().payload;
  EXPECT_EQ(std::string(payload.begin(), payload.end()), large);
  EXPECT_GE(payload.data(), entry.bytes().data());
  EXPECT_LT(payload.data(), entry.bytes().data() + entry.size());
}

TEST_F(ShardTest, DamageChangesNothing) {
  Open("c", 1);
  const std::uint64_t before = shard_.Hash();
  std::vector<std::uint8_t> bytes = EncodeEntry({9999, PassTimeEntry{1}});
  bytes.pop_back();
  Applied applied;
  EXPECT_EQ(shard_.Apply(bytes, applied).kind(), Status::Kind::kCorrupt);
  EXPECT_EQ(shard_.Hash(), before);
}

class ExpiryShardTest : public ShardTest, public testing::WithParamInterface<config::QueueFull> {
 protected:
  void Limit(std::uint32_t messages, std::uint64_t bytes = UINT64_MAX) {
    Apply(LimitsEntry{{{messages, bytes, GetParam()}, 1}});
  }
  SessionId OpenOffline() {
    const SessionId session = Open("c", 1);
    Close("c", 1);
    return session;
  }
};

INSTANTIATE_TEST_SUITE_P(QueueFull, ExpiryShardTest,
                         testing::Values(config::QueueFull::kRejectNewest,
                                         config::QueueFull::kDropOldest));

TEST_P(ExpiryShardTest, ExpiredMessagesMakeRoomAlsoBehindLiveOnes) {
  Apply(ClockEntry{});
  const SessionId session = OpenOffline();
  for (const bool by_bytes : {false, true}) {
    const std::uint32_t messages = by_bytes ? 5 : 3;
    by_bytes ? Limit(100, messages * MessageCost(Message("x"))) : Limit(messages);
    Enqueue(session, "l");
    Enqueue(session, "x", {}, 5);
    Enqueue(session, "y", {}, 10);
    now_ms_ += 10'000;
    const Applied applied = Enqueue(session, "n");
    EXPECT_EQ(applied.expired, 2u);
    EXPECT_EQ(applied.queue_full, 0u);
  }
  EXPECT_EQ(Queue("c"), "lnln");
  EXPECT_EQ(shard_.totals().queued, 4u);
  EXPECT_EQ(shard_.totals().expiring, 0u);
}

// As 0.7 does, whose replicas and journals have no clock entry.
TEST_P(ExpiryShardTest, ExpiredMessagesStayBeforeTheFirstClockEntry) {
  Limit(2);
  const SessionId session = OpenOffline();
  for (const char* payload : {"1", "2"}) Enqueue(session, payload, {}, 1);
  now_ms_ += 5000;
  const Applied applied = Enqueue(session, "3", {}, 0);
  EXPECT_EQ(applied.expired, 0u);
  EXPECT_EQ(applied.queue_full, 1u);
  Apply(ClockEntry{});
  EXPECT_EQ(Enqueue(session, "4").expired, 2u);
  EXPECT_EQ(Queue("c"), "4");
}

TEST_P(ExpiryShardTest, MessagesThatMayHaveBeenSentStayUntilTheConnectionEnds) {
  Apply(ClockEntry{});
  Limit(7);
  const SessionId session = Open("c", 1);  // window 3
  for (const char* payload : {"1", "2", "3", "4", "5", "6", "7"}) Enqueue(session, payload, {}, 1);
  now_ms_ += 1000;
  EXPECT_EQ(Enqueue(session, "8").expired, 1u);
  Close("c", 1, 2);
  Limit(5);
  EXPECT_EQ(Enqueue(session, "9").expired, 4u);
  EXPECT_EQ(Queue("c"), "1289");
}

TEST_P(ExpiryShardTest, ALongQueueIsSweptInSteps) {
  Apply(ClockEntry{});
  Limit(8192);  // steps of 128 ms
  const SessionId session = OpenOffline();
  for (int i = 0; i < 8192; ++i, ++now_ms_) Enqueue(session, "x", {}, 100);
  now_ms_ = 101'000;
  int sweeps = 0;
  std::uint64_t expired = 0;
  for (int i = 0; i < 512; ++i, ++now_ms_) {
    for (Applied applied; applied.queue_full == 0; expired += applied.expired) {
      applied = Enqueue(session, "n");
      sweeps += applied.expired != 0 ? 1 : 0;
    }
  }
  EXPECT_LE(sweeps, 4);
  // The last step is at 101,504 ms. Dropping the oldest overtakes expiry after the first step.
  EXPECT_EQ(expired, GetParam() == config::QueueFull::kRejectNewest ? 505u : 1u);
}

TEST_F(ShardTest, DowntimeExpiresMessagesButNoSessionOrWill) {
  const SessionId session = Open("c", 1, 60, WillFields{30, Message("will"), {}});
  Close("c", 1);
  Enqueue(session, "old", {}, 10);
  Apply(RetainEntry{Message("old", 10), {}});
  Apply(ClockEntry{0, 3'600'000});
  Enqueue(session, "new", {}, 10);
  Apply(PassTimeEntry{100});
  using What = AcknowledgeEntry::What;
  Apply(AcknowledgeEntry{{{session, 1, What::kExpired}, {session, 2, What::kExpired}}});
  EXPECT_EQ(Queue("c"), "new");
  EXPECT_TRUE(shard_.retained().values().empty());
  EXPECT_EQ(Outbox(), "");
}

TEST_F(ShardTest, AGroupDoesNotInheritExpiredMessages) {
  Apply(ClockEntry{});
  const SessionId session = Open("c", 1);
  Enqueue(session, "old", "$share/g/t", 1);
  Enqueue(session, "live", "$share/g/t", 10);
  now_ms_ += 1000;
  EXPECT_EQ(Close("c", 1, 0, 0).expired, 1u);
  EXPECT_EQ(Outbox(), "live$share/g/t ");
  EXPECT_EQ(shard_.outbox().items().front().expires_at_ms, now_ms_ + 9000);
}

// As in 0.7, which cannot read such a row.
TEST_F(ShardTest, TheOutboxHasNoExpiryBeforeTheFirstClockEntry) {
  Enqueue(Open("c", 1), "live", "$share/g/t", 10);
  Close("c", 1, 0, 0);
  ASSERT_EQ(Outbox(), "live$share/g/t ");
  EXPECT_EQ(shard_.outbox().items().front().expires_at_ms, kNeverMs);
}

class SmallShardTest : public ShardTest {
 protected:
  static ShardLimits Limits(config::QueueFull when_full) {
    ShardLimits limits;
    limits.queue = {2, UINT64_MAX, when_full};
    limits.subscriptions = 1;
    return limits;
  }
  explicit SmallShardTest(config::QueueFull when_full = config::QueueFull::kRejectNewest)
      : ShardTest(Limits(when_full)) {}
};

TEST_F(SmallShardTest, AFullQueueRejectsTheNewest_G9) {
  const SessionId session = Open("c", 1);
  for (const char* payload : {"1", "2"}) EXPECT_EQ(Enqueue(session, payload).queue_full, 0u);
  EXPECT_EQ(Enqueue(session, "3").queue_full, 1u);
  EXPECT_EQ(Queue("c"), "12");
  // What was sent does not count when the connection has ended.
  Close("c", 1, 2);
  EXPECT_EQ(Enqueue(session, "4").queue_full, 0u);
  EXPECT_EQ(Queue("c"), "124");
}

TEST_F(SmallShardTest, LoggedLimitsReplaceTheConfiguredOnes) {
  Apply(LimitsEntry{{{3, UINT64_MAX, config::QueueFull::kDropOldest}, 2}});
  const SessionId session = Open("c", 1);
  EXPECT_EQ(
      Apply(SubscribeEntry{session, {{"a", {}, false}, {"b", {}, false}, {"c", {}, false}}}).codes,
      (std::vector<Reason>{Reason::kSuccess, Reason::kSuccess, Reason::kQuotaExceeded}));
  Close("c", 1);
  for (const char* payload : {"1", "2", "3", "4"}) Enqueue(session, payload);
  EXPECT_EQ(Queue("c"), "234");
  Apply(LimitsEntry{{{1, UINT64_MAX, config::QueueFull::kRejectNewest}, 2}});
  Enqueue(session, "5");
  EXPECT_EQ(Queue("c"), "234") << "a lower limit removes nothing";
  EXPECT_EQ(shard_.sessions().FindClient("c")->queue.dropped(), 2u);
}

TEST_F(SmallShardTest, DropsAreReportedButNotStoredBeforeLimitsAreLogged) {
  const SessionId session = Open("c", 1);
  for (const char* payload : {"1", "2"}) Enqueue(session, payload);
  const std::uint64_t before = shard_.Hash();
  const Applied applied = Enqueue(session, "3");
  ASSERT_EQ(applied.overflows.size(), 1u);
  EXPECT_EQ(applied.overflows[0].session, session);
  EXPECT_EQ(shard_.Hash(), before) << "replicas of older releases do not count";
}

class DroppingShardTest : public SmallShardTest {
 protected:
  DroppingShardTest() : SmallShardTest(config::QueueFull::kDropOldest) {}
};

TEST_F(DroppingShardTest, AFullQueueDropsTheOldestThatWasNotSent_G9) {
  const SessionId session = Open("c", 1);
  Enqueue(session, "1");
  Close("c", 1, 1);
  for (const char* payload : {"2", "3"}) Enqueue(session, payload);
  EXPECT_EQ(Enqueue(session, "4").queue_full, 1u);
  EXPECT_EQ(Queue("c"), "134");
}

TEST_F(SmallShardTest, ALimitOfSubscriptions_G9) {
  const SessionId session = Open("c", 1);
  session::SubscriptionOptions options;
  options.qos = QoS::k1;
  const Applied applied =
      Apply(SubscribeEntry{session, {{"a", options, false}, {"b", options, false}}});
  EXPECT_EQ(applied.outcome, Outcome::kRefused);
  EXPECT_EQ(applied.codes, (std::vector<Reason>{Reason::kGrantedQos1, Reason::kQuotaExceeded}));
}

}  // namespace
}  // namespace tern::replica
