// One job, large message or dead letter never costs the others their room.

#include "tests/session/stream_rig.h"

namespace tern::session {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class StreamRetention : public StreamRig {
 protected:
  // Leaves a job open at a new member, which takes no other.
  Peer& OpenJob(const std::string& topic) {
    Peer& holder = Join("holder-" + std::to_string(connected), "$queue/q", 1);
    EXPECT_EQ(Publish(topic, "open"), mqtt::Reason::kSuccess);
    Pass(20);
    EXPECT_THAT(holder.TakePublishes(), SizeIs(1));
    return holder;
  }
  void RunJobs(const std::string& topic, int count) {
    Peer& worker = Join("worker", "$queue/q");
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(Publish(topic, std::string(100, 'x')), mqtt::Reason::kSuccess) << i;
      ASSERT_THAT(Drain(worker), SizeIs(1)) << i;
    }
    Unsubscribe(worker, "$queue/q");
  }
  void Bury(std::string_view topic, mqtt::Reason reason,
            std::optional<std::uint32_t> expiry_s = {}) {
    Peer& worker = Join("worker", "$queue/q");
    Publish(topic, topic, expiry_s);
    worker.Ack(mqtt::PacketType::kPuback, worker.TakePublishes().at(0).packet_id, reason);
    Unsubscribe(worker, "$queue/q");
  }
};

TEST_F(StreamRetention, FinishedJobsMakeRoomBehindOpenOnes) {
  defined.streams[2].retention.max_bytes = 2000;
  for (const bool refuses : {true, false}) {
    defined.streams[2].refuses_when_full = refuses;
    Define();
    std::vector<Peer*> holders;
    for (int i = 0; i < 5; ++i) {
      holders.push_back(&OpenJob("q/open"));
      RunJobs("q/short", 20);
    }
    EXPECT_LE(state().GetLog({2}).GetBytes(), 2000U);
    for (Peer* holder : holders) holder->Close();
    Peer& last = Join("last", "$queue/q");
    EXPECT_THAT(Drain(last, "ternmq-attempt"), ElementsAre("2", "2", "2", "2", "2"));
    last.Close();
    Pass(2000);
    EXPECT_EQ(state().GetLog({2}).GetBytes(), 0U);
    EXPECT_EQ(state().FindQueue({2})->lost, 0U);
  }
}

TEST_F(StreamRetention, AKeptJobStillHoldsItsTopicBackAndCanDie) {
  defined.streams[2].retention.max_bytes = 2000;
  queue().orders_by_topic = true;
  queue().attempts = 1;
  Define();
  Peer& holder = OpenJob("q/open");
  Publish("q/open", "behind");
  RunJobs("q/short", 40);
  ASSERT_THAT(state().GetLog({2}).kept(), SizeIs(2));
  holder.Close();
  EXPECT_THAT(Drain(Join("last", "$queue/q")), ElementsAre("behind"));
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("open"));
  EXPECT_THAT(state().GetLog({2}).kept(), IsEmpty());
}

TEST_F(StreamRetention, KeptJobsCountTowardsTheLimit) {
  defined.streams[2].retention.max_bytes = 2000;
  Define();
  OpenJob("q/open");
  RunJobs("q/short", 20);
  defined.streams[2].retention.max_bytes = 50;
  Define();
  EXPECT_EQ(Publish("q/short", "x"), mqtt::Reason::kQuotaExceeded);
  defined.streams[2].refuses_when_full = false;
  Define();
  EXPECT_EQ(state().FindQueue({2})->lost, 1U);
  EXPECT_EQ(state().GetLog({2}).GetBytes(), 0U);
}

TEST_F(StreamRetention, ASharedStreamKeepsItsNewestHistoryAndAgesBehindAnOpenJob) {
  defined.streams.erase(2);
  queue().stream = 1;
  queue().filter = "s/#";
  stream().retention = {10'000, 2000};
  stream().refuses_when_full = true;
  Define();
  Peer& holder = OpenJob("s/open");
  RunJobs("s/short", 20);
  Peer& second = OpenJob("s/open");
  RunJobs("s/short", 5);
  EXPECT_THAT(ReadAll("s"), SizeIs(testing::Ge(10U)));
  Pass(15'000);
  EXPECT_THAT(ReadAll("s"), IsEmpty());
  holder.Close();
  second.Close();
  EXPECT_THAT(Drain(Join("last", "$queue/q")), ElementsAre("open", "open"));
}

TEST_F(StreamRetention, OneLargeMessageDisplacesNoOthers) {
  stream().retention.max_bytes = defined.streams[2].retention.max_bytes = 10'000;
  Define();
  for (const std::string prefix : {"s/", "q/"}) {
    PublishNumbers(prefix, 10);
    EXPECT_EQ(Publish(prefix + "0", std::string(50'000, 'x')), mqtt::Reason::kSuccess);
    PublishNumbers(prefix, 10);
  }
  EXPECT_THAT(ReadAll("s"), SizeIs(21));
  PublishNumbers("s/", 200);
  EXPECT_LE(state().GetLog({1}).GetBytes(), 10'000U);
}

TEST_F(StreamRetention, ARetryLeavesExpiredMessagesAndKeepsTheExpiryOfOthers) {
  Define();
  Publish("q/expired", "q/expired", 1);
  Pass(2000);
  Bury("q/expires-later", mqtt::Reason::kPayloadFormatInvalid, 5);
  Bury("q/lasts", mqtt::Reason::kPayloadFormatInvalid, 20);
  Bury("q/never", mqtt::Reason::kPayloadFormatInvalid);
  Pass(10'000);
  CallLeader(streams::call::Retry{{2}, streams::kNever});
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("q/expired", "q/expires-later"));
  Pass(15'000);
  EXPECT_THAT(Drain(Join("last", "$queue/q")), ElementsAre("q/never"));
}

TEST_F(StreamRetention, DeadLettersAreChosenByTopicReasonOrOffset) {
  queue().attempts = 1;
  Define();
  for (const char* topic : {"q/a", "q/b", "q/c", "q/d"})
    Bury(topic, mqtt::Reason::kUnspecifiedError);
  Bury("q/e", mqtt::Reason::kPayloadFormatInvalid);
  using streams::call::Retry;
  CallLeader(Retry{.key = {2}, .before_offset = streams::kNever, .filter = "q/b"});
  CallLeader(Retry{.key = {2}, .before_offset = streams::kNever, .reason = "rejected"});
  CallLeader(Retry{.key = {2}, .before_offset = 3, .from_offset = 2, .deletes = true});
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("q/a", "q/d"));
  CallLeader(Retry{.key = {2}, .before_offset = 1, .deletes = true});
  EXPECT_EQ(state().GetLog({3}).first().offset, 3U);
  CallLeader(Retry{{2}, streams::kNever});
  EXPECT_THAT(Drain(Join("last", "$queue/q")), ElementsAre("q/b", "q/e", "q/d"));
  EXPECT_EQ(state().GetLog({3}).GetBytes(), 0U);
}

TEST_F(StreamRetention, ARetryDoesNotMakeTheQueueRefuse) {
  defined.streams[2].retention.max_bytes = 500;
  Define();
  for (int i = 0; i < 20; ++i) Bury("q/a", mqtt::Reason::kPayloadFormatInvalid);
  CallLeader(streams::call::Retry{{2}, streams::kNever});
  EXPECT_EQ(Publish("q/new", "x"), mqtt::Reason::kSuccess);
  EXPECT_EQ(ReadAll("q.dead").size() + Drain(Join("last", "$queue/q")).size(), 21U);
}

}  // namespace
}  // namespace tern::session
