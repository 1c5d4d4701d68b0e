// Work queues and their members (G11).

#include <algorithm>
#include <set>

#include "tests/session/stream_rig.h"

namespace tern::session {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using testing::UnorderedElementsAreArray;

class QueueMember : public StreamRig {
 protected:
  // Answers the member's only delivery with an error.
  static void Fail(Peer& member, const char* attempt,
                   mqtt::Reason reason = mqtt::Reason::kUnspecifiedError) {
    const std::vector<Received> got = member.TakePublishes();
    ASSERT_THAT(List(got, "ternmq-attempt"), ElementsAre(attempt));
    member.Ack(mqtt::PacketType::kPuback, got[0].packet_id, reason);
  }
  void ShareTheStream() {
    defined.streams.erase(2);
    queue().stream = 1;
    queue().filter = "s/0";
  }
};

TEST_F(QueueMember, AStalledOneKeepsOnlyItsWindowUntilTheTimeout) {
  Define(4);
  const Texts all = PublishNumbers("q/", 40, 10);
  Peer& stalled = Join("stalled", "$queue/q", 3);
  Pass(100);
  const std::vector<Received> held = stalled.TakePublishes();
  ASSERT_THAT(held, SizeIs(3));
  Peer& worker = Join("worker", "$queue/q/q/#", 1);
  Texts done = Drain(worker);
  EXPECT_THAT(done, SizeIs(37));
  Pass(30'500);
  stalled.Acknowledge({held[0]});  // late, but it counts
  stalled.Close();
  done.push_back(held[0].payload);
  Pass(1000);
  for (const std::string& retried : Drain(worker)) done.push_back(retried);
  EXPECT_THAT(done, UnorderedElementsAreArray(all));
  Pass(2000);
  EXPECT_THAT(ReadAll("q"), IsEmpty());
}

TEST_F(QueueMember, IdleOnesShareTheWork) {
  Define();
  Peer& a = Join("a", "$queue/q");
  Peer& b = Join("b", "$queue/q");
  PublishNumbers("q/", 4);
  rig.HoldStore();
  for (int i = 0; i < 10; ++i) source.Publish("q/burst", "x");
  rig.GoOn();
  EXPECT_THAT(Drain(a), SizeIs(7));
  EXPECT_THAT(Drain(b), SizeIs(7));
}

TEST_F(QueueMember, RetriesPauseLongerAndEndInADeadLetter) {
  Define();
  Peer& a = Join("a", "$queue/q");
  PublishNumbers("q/", 1);
  Peer& b = Join("b", "$queue/q");
  Fail(a, "1");
  Pass(1100);
  Fail(b, "2");
  Pass(1900);
  EXPECT_THAT(Drain(a), IsEmpty());
  Pass(200);
  Fail(a, "3");
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"), ElementsAre("failed"));
}

TEST_F(QueueMember, BadMessagesBecomeDeadLettersAndTheRestGoesOn) {
  queue().orders_by_topic = true;
  Define();
  Publish("q/a", "old", 1);
  Pass(1100);
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("old"));
  for (const std::string& payload : Texts{"bad", std::string(300, 'x'), "good"})
    Publish("q/a", payload);
  packet_size_max = 200;
  Peer& member = Join("m", "$queue/q");
  Fail(member, "1", mqtt::Reason::kPayloadFormatInvalid);
  Pass(5000);
  EXPECT_THAT(Drain(member), ElementsAre("good"));
  packet_size_max = 1000;
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"), ElementsAre("expired", "rejected", "too_large"));
}

TEST_F(QueueMember, OnlyALostConnectionCostsAnAttempt) {
  Define();
  PublishNumbers("q/", 1);
  Join("polite", "$queue/q").Send(mqtt::Disconnect());
  Peer& killed = Join("killed", "$queue/q", 10, /*durable=*/true);
  EXPECT_THAT(List(killed.TakePublishes(), "ternmq-attempt"), ElementsAre("1"));
  Peer& other = Join("other", "$queue/q");
  killed.Close();
  rig.Settle();
  EXPECT_THAT(Drain(other, "ternmq-attempt"), ElementsAre("2"));
  EXPECT_THAT(Drain(Connect("killed", 10, true)), IsEmpty());
}

TEST_F(QueueMember, AJobThatCrashesItsWorkersDiesAlone) {
  Define(4);
  PublishNumbers("q/", 5, 5);
  Texts done;
  for (int life = 0; life < 8; ++life) {
    Peer& parallel = Join("m", "$queue/q");
    for (int step = 0; step < 5; ++step) {
      Pass(100);
      const std::vector<Received> got = parallel.TakePublishes();
      if (std::ranges::count(got, "3", &Received::payload) != 0) break;
      for (const Received& job : got) done.push_back(job.payload);
      parallel.Acknowledge(got);
    }
    parallel.Close();
  }
  EXPECT_THAT(done, testing::UnorderedElementsAre("0", "1", "2", "4"));
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("3"));
}

TEST_F(QueueMember, ASlowOneRunsEachJobOnceAndHoldsFewer) {
  queue().ack_timeout_ms = 1000;
  Define(4);
  const Texts all = PublishNumbers("q/", 30, 10);
  Peer& slow = Join("slow", "$queue/q");
  std::vector<Received> got;
  for (std::size_t done = 0; done < all.size(); ++done) {
    Pass(400);
    for (const Received& job : slow.TakePublishes()) got.push_back(job);
    ASSERT_GT(got.size(), done);
    EXPECT_LE(got.size() - done, done < 15 ? 8U : 3U);
    slow.Acknowledge({got[done]});
  }
  EXPECT_THAT(List(got), UnorderedElementsAreArray(all));
  EXPECT_EQ(List(got, "ternmq-attempt"), Texts(all.size(), "1"));
}

TEST_F(QueueMember, SlowJobsDoNotCostAWorkerItsParallelism) {
  queue().ack_timeout_ms = 1000;
  Define();
  PublishNumbers("q/", 40);
  Peer& parallel = Join("m", "$queue/q");
  for (int round = 0; round < 4; ++round) {
    Pass(900);
    const std::vector<Received> got = parallel.TakePublishes();
    EXPECT_THAT(got, SizeIs(8));
    parallel.Acknowledge(got);
  }
}

TEST_F(QueueMember, AFastOneHoldsMoreUnlessThePrefetchIsFixed) {
  Define();
  PublishNumbers("q/", 40);
  Peer& member = Join("m", "$queue/q");
  std::vector<Received> got = member.TakePublishes();
  EXPECT_THAT(got, SizeIs(8));
  member.Acknowledge(got);
  got = member.TakePublishes();
  // The first job had none before it, so it says nothing about waiting.
  EXPECT_THAT(got, SizeIs(15));
  queue().prefetch = 3;
  Define();
  member.Acknowledge(got);
  EXPECT_THAT(member.TakePublishes(), SizeIs(3));
}

TEST_F(QueueMember, OneThatAcknowledgesInBatchesGetsItsBatchWhileMemoryIsShort) {
  queue().prefetch = 20;
  Define();
  PublishNumbers("q/", 30);
  pressure.SetReclaimBytes(1U << 20U);
  EXPECT_THAT(Join("m", "$queue/q").TakePublishes(), SizeIs(20));
}

TEST_F(QueueMember, AHungOneLosesItsJobsOnceAndThenItsConnection) {
  queue().prefetch = 10;
  Define();
  PublishNumbers("q/", 3);
  Peer& hung = Join("hung", "$queue/q");
  EXPECT_THAT(hung.TakePublishes(), SizeIs(3));
  queue().ack_timeout_ms = 500;
  Define();
  Pass(10'000);
  EXPECT_THAT(hung.TakePublishes(), IsEmpty());
  Peer& other = Join("other", "$queue/q");
  Pass(300);
  EXPECT_THAT(Drain(other, "ternmq-attempt"), ElementsAre("1", "1", "2"));
  EXPECT_FALSE(hung.closed());
  Pass(291'000);
  EXPECT_TRUE(hung.closed());
}

TEST_F(QueueMember, AJobThatHangsItsWorkerGoesBehindTheBacklogButNotBehindLaterJobs) {
  queue().ack_timeout_ms = 1000;
  Define();
  PublishNumbers("q/", 21);
  ASSERT_THAT(Join("hung", "$queue/q").TakePublishes(), SizeIs(8));
  Peer& worker = Join("worker", "$queue/q", 1);
  Texts ran;
  while (ran.size() < 21) {
    if (ran.size() == 10) PublishNumbers("q/", 5);
    Pass(400);
    const std::vector<Received> job = worker.TakePublishes();
    ASSERT_THAT(job, SizeIs(1));
    ran.push_back(job[0].payload);
    worker.Acknowledge(job);
  }
  EXPECT_EQ(ran.back(), "0");
}

TEST_F(QueueMember, AJobThatCrashesASecondWorkerGoesBehindTheBacklog) {
  Define();
  PublishNumbers("q/", 3);
  for (const char* expected : {"0", "0", "1"}) {
    Peer& worker = Join("m", "$queue/q", 1);
    EXPECT_THAT(List(worker.TakePublishes()), ElementsAre(expected));
    worker.Close();
    Pass(300);
  }
}

TEST(JobWindow, GrowsOnlyAsFarAsKeepsASequentialWorkerBusy) {
  const auto settle = [](std::uint64_t job_ms, std::uint64_t round_trip_ms) {
    JobWindow window;
    window.Configure({});
    window.RecordAck(round_trip_ms + job_ms, 1);
    for (int i = 0; i < 500; ++i) {
      window.RecordAck(std::max(round_trip_ms + job_ms, job_ms * window.limit()), window.limit());
    }
    return window.limit();
  };
  EXPECT_EQ(settle(50, 0), 8U);
  EXPECT_EQ(settle(1, 0), 12U);
  EXPECT_GT(settle(1, 100), 100U);
}

TEST(JobWindow, ShrinksAgainWhenJobsWaitNeedlessly) {
  JobWindow window;
  window.Configure({});
  for (int i = 0; i < 24; ++i) window.RecordAck(0, window.limit());
  EXPECT_EQ(window.limit(), 32U);
  for (int i = 0; i < 24; ++i) window.RecordAck(std::uint64_t{2} * window.limit(), window.limit());
  EXPECT_EQ(window.limit(), 8U);
}

TEST_F(QueueMember, AParallelOneGoesOnBesideAJobThatHangs) {
  queue().ack_timeout_ms = 500;
  Define();
  PublishNumbers("q/", 1);
  Peer& member = Join("m", "$queue/q");
  const std::vector<Received> hanging = member.TakePublishes();
  Pass(2000);
  const Texts later = PublishNumbers("q/", 20);
  EXPECT_EQ(Drain(member), later);
  for (auto left = config::Mqtt().progress_timeout; left.count() > 0;
       left -= std::chrono::seconds(20)) {
    Pass(20'000);
    PublishNumbers("q/", 1);
    EXPECT_THAT(Drain(member), SizeIs(1));
  }
  member.Ack(mqtt::PacketType::kPuback, hanging.at(0).packet_id, mqtt::Reason::kUnspecifiedError);
  EXPECT_THAT(Drain(member, "ternmq-attempt"), ElementsAre("2"));
}

TEST_F(QueueMember, OneWithSeveralJobsThatHangCanShowThatItWorks) {
  queue().ack_timeout_ms = 500;
  Define();
  PublishNumbers("q/", 3);
  Peer& member = Join("m", "$queue/q");
  ASSERT_THAT(member.TakePublishes(), SizeIs(3));
  Pass(5000);
  const Texts later = PublishNumbers("q/", 20);
  EXPECT_EQ(Drain(member), later);
}

TEST_F(QueueMember, AHungOneGetsNoJobThatAnIdleOneCanTake) {
  queue().ack_timeout_ms = 500;
  Define();
  PublishNumbers("q/", 1);
  Peer& hung = Join("hung", "$queue/q");
  ASSERT_THAT(hung.TakePublishes(), SizeIs(1));
  Peer& worker = Join("worker", "$queue/q");
  Pass(1000);
  for (int i = 0; i < 20; ++i) {
    Pass(100);
    Drain(worker);
  }
  for (int i = 0; i < 4; ++i) {
    const Texts one = PublishNumbers("q/", 1);
    EXPECT_EQ(Drain(worker), one);
  }
}

TEST_F(QueueMember, IdleOnesComeFirstInEveryPartition) {
  Define(8);
  std::vector<Peer*> members;
  for (const char* id : {"a", "b", "c", "d"}) members.push_back(&Join(id, "$queue/q"));
  PublishNumbers("q/", 4, 4);
  Pass(100);
  for (Peer* const member : members) EXPECT_THAT(member->TakePublishes(), SizeIs(1));
}

TEST_F(QueueMember, AnIdleOneComesFirstEvenIfItAnswersLate) {
  Define(8);
  Peer& far = Join("far", "$queue/q");
  Peer& near = Join("near", "$queue/q");
  Connect("skips a reactor");
  Peer& beside_near = Connect("publisher");
  Pass(100);
  rig.Hold(0);
  for (const char* topic : {"q/0", "q/1"}) beside_near.Publish(topic, "x", mqtt::QoS::k1);
  Pass(40);
  rig.ReleaseReactor();
  Pass(100);
  EXPECT_THAT(near.TakePublishes(), SizeIs(1));
  EXPECT_THAT(far.TakePublishes(), SizeIs(1));
}

TEST_F(QueueMember, ThoseThatTakeOneJobAndLeaveServeEveryPartition) {
  Define(2);
  PublishNumbers("q/", 80, 10);
  std::set<char> partitions;
  for (int i = 0; i < 16; ++i) {
    Peer& member = Join("m", "$queue/q");
    partitions.insert(List(member.TakePublishes(), "ternmq-offset").at(0)[0]);
    member.Send(mqtt::Disconnect());
  }
  EXPECT_THAT(partitions, SizeIs(2));
}

TEST_F(QueueMember, AShorterPauseReachesAJobThatWaits) {
  queue().retry_min_ms = 60'000;
  Define();
  PublishNumbers("q/", 1);
  Peer& member = Join("m", "$queue/q");
  Fail(member, "1");
  queue().retry_min_ms = 10;
  Define();
  EXPECT_THAT(Drain(member, "ternmq-attempt"), ElementsAre("2"));
}

TEST_F(QueueMember, TakesNoJobWhileOtherMessagesFillItsWindow) {
  Define();
  Join("busy", "other", 1).Subscribe("$queue/q", mqtt::QoS::k1);
  Publish("other", "x");
  PublishNumbers("q/", 1);
  EXPECT_THAT(Drain(Join("idle", "$queue/q")), ElementsAre("0"));
}

TEST_F(QueueMember, AGroupLosesNothingBeforeItsQueueHasStarted) {
  ShareTheStream();
  queue().starts_at_latest = true;
  Peer& member = Join("m", "$share/q/s/0");
  rig.HoldStore();
  Define();
  source.Publish("s/0", "early");
  rig.GoOn();
  source.Publish("s/0", "late");
  const std::vector<Received> got = member.TakePublishes();
  EXPECT_THAT(List(got), ElementsAre("early", "late"));
  EXPECT_THAT(List(got, "ternmq-offset"), ElementsAre("0:1"));
}

TEST_F(QueueMember, FinishesItsJobsAfterUnsubscribing) {
  Define();
  PublishNumbers("q/", 2);
  Peer& leaving = Join("leaving", "$queue/q", 1);
  const std::vector<Received> held = leaving.TakePublishes();
  Unsubscribe(leaving, "$queue/q");
  leaving.Acknowledge(held);
  EXPECT_THAT(Drain(leaving), IsEmpty());
  EXPECT_THAT(Drain(Join("other", "$queue/q")), ElementsAre("1"));
}

TEST_F(QueueMember, AnOrderedTopicHasOneMessageInFlight) {
  queue().orders_by_topic = true;
  Define();
  PublishNumbers("q/", 6, 2);
  Peer& member = Join("m", "$queue/q");
  const std::vector<Received> got = member.TakePublishes();
  ASSERT_THAT(List(got), ElementsAre("0", "1"));
  member.Ack(mqtt::PacketType::kPuback, got[0].packet_id, mqtt::Reason::kUnspecifiedError);
  member.Acknowledge({got[1]});
  EXPECT_THAT(Drain(member), ElementsAre("3", "5"));
  Pass(1100);
  EXPECT_THAT(Drain(member), ElementsAre("0", "2", "4"));
}

TEST_F(QueueMember, GetsOnlyWhatItMayReadAndADenialCostsNoAttempt) {
  Define();
  UseAcl("topic read $queue/q\npattern read q/%c\n");
  rig.HoldStore();
  for (int i = 0; i < 600; ++i) source.Publish("q/us", "x");
  rig.GoOn();
  Publish("q/eu", "mine");
  Peer& member = Join("eu", "$queue/q");
  EXPECT_THAT(Drain(member), ElementsAre("mine"));
  UseAcl("topic read $queue/q\ntopic read q/#\n");
  EXPECT_EQ(Drain(member, "ternmq-attempt"), Texts(600, "1"));
}

TEST_F(QueueMember, ASharedGroupMovesOverAndBack) {
  UseAcl("topic read #\n");
  Join("offline", "$share/q/q/#", 10, true).Close();
  Peer& online = Join("online", "$share/q/q/#", 1);
  Peer& other_group = Join("other", "$share/other/q/#");
  Define();
  const Texts all = PublishNumbers("q/", 4);
  EXPECT_EQ(Drain(other_group), all);
  Peer& back = Connect("offline", 10, true);
  EXPECT_THAT(Drain(back), ElementsAre("1", "2", "3"));
  Fail(online, "1");
  EXPECT_EQ(state().FindQueue({2})->dead_letters, 1U);
  UseAcl("topic read #\ntopic deny $queue/q\n");
  EXPECT_EQ(TrySubscribe(Connect("denied"), "$share/q/q/#"), 0x87);
  defined = {.last_id = 3};
  Define();
  PublishNumbers("q/", 2);
  EXPECT_EQ(Drain(back).size() + Drain(online).size(), 2U);
}

TEST_F(QueueMember, AFullQueueRefusesBeforeAnybodyReceives) {
  defined.streams[2].retention.max_bytes = 100;
  Define();
  Peer& ordinary = Join("ordinary", "q/#");
  PublishNumbers("q/", 2);
  EXPECT_EQ(Publish("q/0", "refused"), mqtt::Reason::kQuotaExceeded);
  source.Publish("q/0", "not kept");
  EXPECT_EQ(rig.Dropped(DropReason::kStreamFull), 2U);
  EXPECT_THAT(Drain(ordinary), ElementsAre("0", "1", "not kept"));
  EXPECT_THAT(Drain(Join("m", "$queue/q")), ElementsAre("0", "1"));
  EXPECT_EQ(Publish("q/0", "taken"), mqtt::Reason::kSuccess);
}

TEST_F(QueueMember, AgeSparesWhatItNeedsButSizeDoesNot) {
  ShareTheStream();
  stream().retention = {1000, 200};
  Define();
  PublishNumbers("s/", 3);
  Pass(3000);
  EXPECT_THAT(ReadAll("s"), SizeIs(3));
  PublishNumbers("s/", 1);
  EXPECT_EQ(state().FindQueue({2})->lost, 2U);
  EXPECT_THAT(Drain(Join("m", "$queue/q")), ElementsAre("2", "3"));
  Pass(3000);
  EXPECT_THAT(ReadAll("s"), IsEmpty());
}

TEST_F(QueueMember, RetriedDeadLettersDisplaceNoUnfinishedMessage) {
  ShareTheStream();
  stream().retention.max_bytes = 400;
  Define();
  Peer& member = Join("m", "$queue/q");
  for (int i = 0; i < 8; ++i) {
    PublishNumbers("s/", 1);
    Fail(member, "1", mqtt::Reason::kPayloadFormatInvalid);
  }
  PublishNumbers("s/", 1);
  CallLeader(streams::call::Retry{{2}, streams::kNever});
  EXPECT_THAT(Drain(member), ElementsAre("8", "0", "1"));
  EXPECT_EQ(state().FindQueue({2})->lost, 0U);
  EXPECT_THAT(ReadAll("q.dead"), SizeIs(6));
}

TEST_F(QueueMember, TakesItsPartOfAStreamFromItsStart) {
  ShareTheStream();
  queue().starts_at_latest = true;
  const streams::Definitions with_queue = defined;
  defined = {0, 1, {{1, stream()}}};
  Define();
  PublishNumbers("s/", 2, 2);
  defined = with_queue;
  Define();
  PublishNumbers("s/", 4, 2);
  EXPECT_THAT(Drain(Join("m", "$queue/q")), ElementsAre("2", "4"));
  EXPECT_THAT(ReadAll("s"), SizeIs(6));
}

}  // namespace
}  // namespace tern::session
