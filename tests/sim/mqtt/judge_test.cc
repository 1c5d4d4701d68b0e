// Is the judge awake? For each promise a story that keeps it and one that breaks it.
#include "tests/sim/mqtt/judge.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace tern::sim::mqtt {
namespace {

// Writes stories: a call for each thing that happens.
class Teller {
 public:
  Event& Tell(Kind kind, const std::string& client, std::uint32_t conn = 0,
              std::optional<Message> message = {}) {
    Event event;
    event.at = story.size() * kMillisecond + skipped;
    event.kind = kind;
    event.client = client;
    event.conn = conn;
    event.message = std::move(message);
    return story.Tell(std::move(event));
  }
  std::uint32_t Opens(const std::string& client, bool durable, bool present = false,
                      std::optional<Message> will = {}, std::uint32_t delay_s = 0) {
    Event& event = Tell(Kind::kConnect, client, ++conns_, std::move(will));
    event.durable = durable;
    event.clean = !durable;
    event.delay_s = delay_s;
    Tell(Kind::kConnack, client, conns_).present = present;
    return conns_;
  }
  void Subscribes(const std::string& client, std::uint32_t conn, const std::string& filter) {
    for (const Kind kind : {Kind::kSubscribe, Kind::kSuback}) {
      Event& event = Tell(kind, client, conn);
      event.filter = filter;
      event.qos = 2;
    }
  }
  void Publishes(std::uint32_t conn, const Message& message, bool retain = false,
                 bool empty = false) {
    Event& event = Tell(Kind::kSend, message.publisher, conn, message);
    event.retain = retain;
    event.empty = empty;
    if (message.qos > 0) Tell(Kind::kAcked, message.publisher, conn, message);
  }
  Event& Gets(const std::string& client, std::uint32_t conn, const Message& message) {
    Event& event = Tell(Kind::kGot, client, conn, message);
    event.qos = message.qos;
    event.filter = message.topic;
    return event;
  }
  void Gone(const std::string& client, std::uint32_t conn, bool by_broker = true) {
    Tell(Kind::kGone, client, conn).by_broker = by_broker;
  }
  [[nodiscard]] std::vector<std::string> Found() {
    Tell(Kind::kDrained, "run");
    std::vector<std::string> kinds;
    for (const Verdict& verdict : Judge(story)) kinds.push_back(verdict.kind);
    return kinds;
  }

  Story story;
  Micros skipped = 0;  // added to the time of later events

 private:
  std::uint32_t conns_ = 0;
};

using Kinds = std::vector<std::string>;

TEST(JudgeOfUnanswered, OwesWhatWasSentBeforeLeavingUnlessANodeFailed) {
  const auto found = [](bool delivered, bool crash) {
    Teller teller;
    const std::uint32_t reader = teller.Opens("s", true);
    teller.Subscribes("s", reader, "x/#");
    const std::uint32_t script = teller.Opens("f", false);
    const Message message{"f", "x/f", 1, 1};
    teller.Tell(Kind::kSend, "f", script, message).unanswered = true;
    teller.Gone("f", script, false);
    if (crash) teller.Tell(Kind::kCrash, "node");
    if (delivered) teller.Gets("s", reader, message);
    return teller.Found();
  };
  EXPECT_EQ(found(true, false), Kinds{});
  EXPECT_EQ(found(false, false), Kinds{"read and lost"});
  EXPECT_EQ(found(false, true), Kinds{});
}

TEST(JudgeOfUnanswered, OwesNothingWhileALastingFaultIsInForce) {
  const auto found = [](Micros lasts) {
    Teller teller;
    teller.Tell(Kind::kLeads, "node");
    teller.Subscribes("s", teller.Opens("s", true), "x/#");
    teller.Tell(Kind::kTrouble, "run").lasts = lasts;
    teller.skipped = 20 * kSecond;
    const std::uint32_t script = teller.Opens("f", false);
    teller.Tell(Kind::kSend, "f", script, Message{"f", "x/f", 1, 1}).unanswered = true;
    teller.Gone("f", script, false);
    return teller.Found();
  };
  EXPECT_EQ(found(0), Kinds{"read and lost"});
  EXPECT_EQ(found(42 * kSecond), Kinds{});
}

Message M(std::uint32_t number, int qos = 1, const std::string& topic = "n/1") {
  return {"p", topic, qos, number};
}

TEST(JudgeOfState, AnOldWillComesBeforeTheNextConnectionsMessages) {
  for (const bool is_in_order : {true, false}) {
    Teller teller;
    const std::uint32_t reader = teller.Opens("s", true);
    teller.Subscribes("s", reader, "#");
    const Message will = M(1, 1, "w/1");
    const Message birth = M(1, 0);
    teller.Gone("p", teller.Opens("p", false, false, will));
    teller.Publishes(teller.Opens("p", false), birth);
    teller.Gets("s", reader, is_in_order ? will : birth);
    teller.Gets("s", reader, is_in_order ? birth : will);
    EXPECT_EQ(teller.Found(), is_in_order ? Kinds{} : Kinds{"will overtaken"});
  }
}

TEST(JudgeOfState, NoOlderValueFollowsARetainedOne) {
  for (const bool is_in_order : {true, false}) {
    Teller teller;
    const std::uint32_t writer = teller.Opens("p", false);
    teller.Publishes(writer, M(1, 0), true);
    teller.Publishes(writer, M(2, 0), true);
    const std::uint32_t reader = teller.Opens("s", false);
    teller.Subscribes("s", reader, "#");
    teller.Gets("s", reader, M(is_in_order ? 1 : 2, 0)).retain = true;
    teller.Gets("s", reader, M(is_in_order ? 2 : 1, 0));
    EXPECT_EQ(teller.Found(), is_in_order ? Kinds{} : Kinds{"stepped back"});
  }
}

class JudgeDelivery : public ::testing::Test {
 protected:
  JudgeDelivery() {
    t_.Subscribes("s", s_, "n/#");
    t_.Subscribes("e", e_, "m/#");
  }

  Teller t_;
  const std::uint32_t p_ = t_.Opens("p", false);
  const std::uint32_t s_ = t_.Opens("s", true);
  const std::uint32_t e_ = t_.Opens("e", false);
};

TEST_F(JudgeDelivery, EverythingDeliveredIsClean) {
  for (int qos = 0; qos <= 2; ++qos) {
    t_.Publishes(p_, M(1, qos));
    t_.Gets("s", s_, M(1, qos));
  }
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeDelivery, AcknowledgedButNeverDeliveredIsLost) {
  t_.Publishes(p_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"lost"});
}

TEST_F(JudgeDelivery, NotAcknowledgedIsNotLost) {
  t_.Tell(Kind::kSend, "p", p_, M(1));
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeDelivery, SentAfterTheSubackIsMissedByAnOpenConnection) {
  t_.Publishes(p_, M(1, 1, "m/1"));
  EXPECT_EQ(t_.Found(), Kinds{"missed"});
}

TEST_F(JudgeDelivery, AnEndCutsOffWhatCameLastButMakesNoGap) {
  t_.Publishes(p_, M(1, 1, "m/1"));
  t_.Publishes(p_, M(2, 1, "m/1"));
  t_.Gets("e", e_, M(2, 1, "m/1"));
  t_.Publishes(p_, M(3, 1, "m/1"));
  t_.Gone("e", e_);
  EXPECT_EQ(t_.Found(), Kinds{"missed"});
}

TEST_F(JudgeDelivery, Qos2TwiceIsDuplicatedEvenWithDup) {
  t_.Publishes(p_, M(1, 2));
  t_.Gets("s", s_, M(1, 2));
  t_.Gets("s", s_, M(1, 2)).dup = true;
  EXPECT_EQ(t_.Found(), Kinds{"duplicated"});
}

TEST_F(JudgeDelivery, Qos1TwiceNeedsDup) {
  t_.Publishes(p_, M(1));
  t_.Gets("s", s_, M(1));
  t_.Gets("s", s_, M(1)).dup = true;
  EXPECT_EQ(t_.Found(), Kinds());
  t_.Gets("s", s_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"unmarked"});
}

TEST_F(JudgeDelivery, TheNextLeaderOfAStoreRepeatsNothing) {
  t_.Publishes(p_, M(1));
  t_.Gets("s", s_, M(1));
  t_.Tell(Kind::kLeads, "tern-1");
  t_.Gets("s", s_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"unmarked"});
}

TEST_F(JudgeDelivery, FirstCopiesDoNotOvertake) {
  for (const std::uint32_t number : {1, 2}) t_.Publishes(p_, M(number));
  for (const std::uint32_t number : {2, 1}) t_.Gets("s", s_, M(number));
  EXPECT_EQ(t_.Found(), Kinds{"overtaken"});
}

TEST_F(JudgeDelivery, WhatAnUnsubscribeCrossedMayComeLateWhenItIsSentAgain) {
  t_.Tell(Kind::kSend, "p", p_, M(1));
  for (const Kind kind : {Kind::kUnsubscribe, Kind::kUnsuback})
    t_.Tell(kind, "s", s_).filter = "n/#";
  t_.Subscribes("s", s_, "n/#");
  for (const std::uint32_t number : {2, 1}) {
    t_.Publishes(p_, M(number));
    t_.Gets("s", s_, M(number));
  }
  EXPECT_EQ(t_.Found(), Kinds{});
}

TEST_F(JudgeDelivery, WhatWasSentBeforeTheSubackMayComeLate) {
  t_.Tell(Kind::kSend, "p", p_, M(1, 1, "o/1"));
  t_.Subscribes("s", s_, "o/#");
  t_.Publishes(p_, M(2, 1, "o/1"));
  t_.Publishes(p_, M(1, 1, "o/1"));
  t_.Gets("s", s_, M(2, 1, "o/1"));
  t_.Gets("s", s_, M(1, 1, "o/1"));
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeDelivery, NobodyGetsWhatNobodySent) {
  t_.Gets("s", s_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"stranger"});
}

TEST_F(JudgeDelivery, NothingIsDeliveredThatWasSentAfterTheUnsuback) {
  t_.Tell(Kind::kUnsubscribe, "s", s_).filter = "n/#";
  t_.Tell(Kind::kUnsuback, "s", s_).filter = "n/#";
  t_.Publishes(p_, M(1));
  t_.Gets("s", s_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"stranger"});
}

TEST_F(JudgeDelivery, ASessionIsThereAgain) {
  t_.Gone("s", s_);
  t_.Opens("s", true, false);
  EXPECT_EQ(t_.Found(), Kinds{"session lost"});
}

TEST_F(JudgeDelivery, FaultsThatClientsFoundCount) {
  t_.Tell(Kind::kFault, "p", p_).filter = "something";
  EXPECT_EQ(t_.Found(), Kinds{"fault"});
}

TEST(JudgeGroups, EachMessageToOneMemberOnce) {
  Teller t;
  const std::uint32_t p = t.Opens("p", false);
  const std::uint32_t a = t.Opens("a", true);
  const std::uint32_t b = t.Opens("b", true);
  t.Subscribes("a", a, "$share/g/n/#");
  t.Subscribes("b", b, "$share/g/n/#");
  for (const std::uint32_t number : {1, 2, 3}) t.Publishes(p, M(number, 2));
  t.Gets("a", a, M(2, 2));
  t.Gets("b", b, M(1, 2));
  t.Gets("a", a, M(1, 2));
  EXPECT_EQ(t.Found(), (Kinds{"lost", "duplicated"}));
}

class JudgeOwners : public ::testing::Test {
 protected:
  JudgeOwners() {
    t_.Subscribes("x", old_, "n/#");
    new_ = t_.Opens("x", true, true);
  }

  Teller t_;
  const std::uint32_t p_ = t_.Opens("p", false);
  const std::uint32_t old_ = t_.Opens("x", true);
  std::uint32_t new_ = 0;
};

TEST_F(JudgeOwners, TheOldOneIsSentNothingNewer) {
  t_.Publishes(p_, M(1));
  t_.Tell(Kind::kOverheard, "x", old_, M(1));
  t_.Gets("x", new_, M(1));
  EXPECT_EQ(t_.Found(), Kinds{"double owner"});
}

TEST_F(JudgeOwners, WhatTheOldOneSaysHasNoEffect) {
  t_.Tell(Kind::kSend, "x", old_, Message{"x", "x/late", 1, 1});
  EXPECT_EQ(t_.Found(), Kinds());
  t_.Tell(Kind::kAcked, "x", old_, Message{"x", "x/late", 1, 1});
  EXPECT_EQ(t_.Found(), Kinds{"double owner"});
}

class JudgeWills : public ::testing::Test {
 protected:
  JudgeWills() { t_.Subscribes("s", s_, "w/#"); }

  Teller t_;
  const std::uint32_t s_ = t_.Opens("s", true);
  const Message will_{"m", "w/1", 2, 1};
};

TEST_F(JudgeWills, FireOnce) {
  t_.Gone("m", t_.Opens("m", false, false, will_), false);
  Teller missing = t_;
  EXPECT_EQ(missing.Found(), Kinds{"will missing"});
  t_.Gets("s", s_, will_);
  Teller once = t_;
  EXPECT_EQ(once.Found(), Kinds());
  t_.Gets("s", s_, will_).dup = true;
  EXPECT_EQ(t_.Found(), Kinds{"will double"});
}

TEST_F(JudgeWills, DoNotFireAfterACleanEnd) {
  const std::uint32_t m = t_.Opens("m", false, false, will_);
  t_.Tell(Kind::kDisconnect, "m", m);
  t_.Gone("m", m);
  t_.Gets("s", s_, will_);
  EXPECT_EQ(t_.Found(), Kinds{"will unwanted"});
}

TEST_F(JudgeWills, MayFireWhenACrashCutTheDisconnectOff) {
  const std::uint32_t m = t_.Opens("m", false, false, will_);
  t_.Tell(Kind::kDisconnect, "m", m);
  t_.Tell(Kind::kCrash, "node");
  t_.Gone("m", m);
  t_.Gets("s", s_, will_);
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeWills, MayFireWhenTheDisconnectCrossedTheCloseOfANodeThatIsDown) {
  for (const Micros later : {Micros{0}, kSecond}) {
    Teller t = t_;
    const std::uint32_t m = t.Opens("m", false, false, will_);
    t.Tell(Kind::kCrash, "node");
    t.skipped = later;
    t.Tell(Kind::kDisconnect, "m", m);
    t.Gone("m", m);
    t.Gets("s", s_, will_);
    EXPECT_EQ(t.Found(), later == 0 ? Kinds() : Kinds{"will unwanted"});
  }
}

TEST_F(JudgeWills, DoNotFireAfterAResumeInTime) {
  t_.Gone("m", t_.Opens("m", true, false, will_, 5), false);
  t_.Opens("m", true, true);
  t_.Gets("s", s_, will_);
  EXPECT_EQ(t_.Found(), Kinds{"will unwanted"});
}

TEST_F(JudgeWills, HaveTheirDelayCountedFromThePauseOfANode) {
  for (const Micros paused : {kSecond, 6 * kSecond}) {
    Teller t = t_;
    const std::uint32_t m = t.Opens("m", true, false, will_, 5);
    t.Tell(Kind::kTrouble, "node");
    t.skipped = paused;
    t.Gets("s", s_, will_);
    t.Gone("m", m, false);
    t.Opens("m", true, true);
    EXPECT_EQ(t.Found(), paused == kSecond ? Kinds{"will unwanted"} : Kinds());
  }
}

class JudgeRetained : public ::testing::Test {
 protected:
  void Sets(std::uint32_t number, bool empty = false) { t_.Publishes(w_, R(number), true, empty); }
  void Reads(std::vector<std::uint32_t> numbers) {
    const std::uint32_t r = t_.Opens("r", false);
    t_.Subscribes("r", r, "r/1");
    for (const std::uint32_t number : numbers) t_.Gets("r", r, R(number)).retain = true;
    t_.Tell(Kind::kRead, "r", r).filter = "r/1";
    t_.Gone("r", r, false);
  }
  static Message R(std::uint32_t number) { return {"w", "r/1", 1, number}; }

  Teller t_;
  const std::uint32_t w_ = t_.Opens("w", false);
};

TEST_F(JudgeRetained, TheNewestAcknowledgedValueIsRead) {
  Sets(1);
  Sets(2);
  Reads({2});
  Sets(3, true);
  Reads({});
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeRetained, AnOlderOneIsStale) {
  Sets(1);
  Sets(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeRetained, TheOldValueDoesNotComeLast) {
  Sets(1);
  Sets(2);
  Reads({2, 1});
  EXPECT_EQ(t_.Found(), (Kinds{"stepped back", "stale retained"}));
}

TEST_F(JudgeRetained, NothingIsStaleWhereSomethingWasSet) {
  Sets(1);
  Reads({});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeRetained, AWriteUnderWayMayBeSeenOrNotButNotGoBack) {
  Sets(1);
  t_.Tell(Kind::kSend, "w", w_, R(2)).retain = true;
  Reads({1});
  Reads({2});
  Teller clean = t_;
  EXPECT_EQ(clean.Found(), Kinds());
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

// Value 1 is acknowledged, and value 2 is sent.
class JudgeUnconfirmed : public JudgeRetained {
 protected:
  JudgeUnconfirmed() {
    Sets(1);
    Sends(2);
  }
  void Sends(std::uint32_t number) { t_.Tell(Kind::kSend, "w", w_, R(number)).retain = true; }
  Event& GivesUp(std::uint32_t number, std::uint32_t waited_s) {
    Event& event = t_.Tell(Kind::kUnconfirmed, "w", 0, R(number));
    event.delay_s = waited_s;
    return event;
  }
  void ReadsLive(std::uint32_t number) {
    const std::uint32_t live = t_.Opens("live", false);
    t_.Subscribes("live", live, "r/1");
    t_.Gets("live", live, R(number));
    t_.Tell(Kind::kRead, "live", live).filter = "r/1";
    t_.Gone("live", live, false);
  }
};

TEST_F(JudgeUnconfirmed, AWriteGivenUpAfterTenSecondsMayNotBeStored) {
  GivesUp(2, 10);
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeUnconfirmed, AWriteGivenUpAtShutdownMayNotBeStored) {
  GivesUp(2, 2).stopping = true;
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds());
}

TEST_F(JudgeUnconfirmed, AStopAndAStallAloneExcuseNothing) {
  t_.Tell(Kind::kTrouble, "node");
  t_.Tell(Kind::kCrash, "node is stopped");
  t_.skipped = 10 * kSecond;
  t_.Gone("w", w_);
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, GivingUpEarlyIsNoExcuse) {
  GivesUp(2, 9);
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, GivingUpEarlyAtShutdownIsNoExcuse) {
  GivesUp(2, 1).stopping = true;
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, GivingUpAnotherWriteIsNoExcuse) {
  Sends(3);
  GivesUp(3, 10);
  ReadsLive(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, GivingUpAfterTheDeliveryIsNoExcuse) {
  ReadsLive(2);
  GivesUp(2, 10);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, ACopyFromTheStoreStillProvesStorage) {
  GivesUp(2, 10);
  Reads({2});
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, AnAcknowledgementStillProvesStorage) {
  GivesUp(2, 10);
  ReadsLive(2);
  Sets(2);
  Reads({1});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST_F(JudgeUnconfirmed, ThePreviousValueIsStillOwed) {
  GivesUp(2, 10);
  ReadsLive(2);
  Reads({});
  EXPECT_EQ(t_.Found(), Kinds{"stale retained"});
}

TEST(JudgeFilters, Match) {
  EXPECT_TRUE(Matches("a/b", "a/b"));
  EXPECT_FALSE(Matches("a/b", "a/b/c"));
  EXPECT_TRUE(Matches("a/+", "a/b"));
  EXPECT_FALSE(Matches("a/+", "a"));
  EXPECT_TRUE(Matches("a/#", "a"));
  EXPECT_TRUE(Matches("a/#", "a/b/c"));
  EXPECT_TRUE(Matches("$share/g/a/+", "a/b"));
  EXPECT_FALSE(Matches("a/+/c", "a/b/d"));
}

}  // namespace
}  // namespace tern::sim::mqtt
