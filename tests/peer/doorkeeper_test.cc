// Introductions: what is said, and who is let in. The sentences are what an operator reads.
#include "cluster/peer/doorkeeper.h"

#include <gtest/gtest.h>

#include "cluster/peer/board.h"

namespace tern::peer {
namespace {

Identity NodeNamed(const std::string& name, std::uint64_t incarnation = 5, std::uint64_t boot = 5) {
  return {"a", name, Incarnation(incarnation), {boot, 77}};
}

class DoorkeeperTest : public testing::Test {
 protected:
  DoorkeeperTest() {
    const Peer peers[] = {{"tern-2", "h:1", Incarnation(4)}, {"tern-3", "h:2", {}}};
    door_.SetPeers(peers);
  }

  Hello From(const Identity& identity, const std::string& address = {}) const {
    return Doorkeeper(identity, limits_, address).Introduce("tern-1", {LaneClass::kAppend});
  }
  // What is said to it; empty if it is let in.
  std::string Said(const Hello& hello) {
    const Answer answer = door_.Judge(hello);
    const auto* refusal = std::get_if<Refusal>(&answer);
    return refusal == nullptr ? "" : refusal->sentence;
  }

  Limits limits_;
  Doorkeeper door_{NodeNamed("tern-1"), limits_};
};

TEST_F(DoorkeeperTest, APeerIsWelcomeAndToldItsCredit) {
  const Answer answer = door_.Judge(From(NodeNamed("tern-2")));
  const auto& welcome = std::get<Welcome>(answer);
  EXPECT_EQ(welcome.version, 3u);
  EXPECT_EQ(welcome.from, NodeNamed("tern-1"));
  EXPECT_EQ(welcome.credit.frames, limits_.Of(LaneClass::kAppend).window_frames);
  EXPECT_EQ(welcome.frame_bytes_max, limits_.frame_bytes);
}

TEST(RefusalLog, LogsEachRefusalOncePerIntervalAndRemembersABoundedNumber) {
  ChannelOptions options;
  options.self = NodeNamed("tern-1");
  Board board(std::move(options), nullptr);
  const auto now = std::chrono::steady_clock::now();
  for (int number = 0; number < 64; ++number) {
    const std::string refusal = std::to_string(number);
    ASSERT_TRUE(board.ShouldLog(refusal));
    board.logged.at(refusal) = now + std::chrono::hours(1);  // however slow the test is
    EXPECT_FALSE(board.ShouldLog(refusal));
  }
  EXPECT_FALSE(board.ShouldLog("one too many"));
  board.logged.at("0") = now - std::chrono::seconds(10);
  EXPECT_TRUE(board.ShouldLog("0"));
}

TEST_F(DoorkeeperTest, RefusalsNameBothSides) {
  Hello other_cluster = From(NodeNamed("tern-2"));
  other_cluster.from.cluster = "b";
  EXPECT_EQ(Said(other_cluster),
            "node tern-1 of cluster a refused tern-2: it belongs to cluster b");
  EXPECT_EQ(Said(From(NodeNamed("tern-9"))),
            "node tern-1 of cluster a refused tern-9: it is not a known cluster member");
  EXPECT_EQ(Said(From(NodeNamed("tern-1"))),
            "node tern-1 of cluster a refused tern-1: it has the same name as this node");
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 3))),
            "node tern-1 of cluster a refused tern-2: its incarnation 3 has ended; it must "
            "register again");
  Hello lost = From(NodeNamed("tern-2"));
  lost.to = "tern-3";
  EXPECT_EQ(Said(lost),
            "node tern-1 of cluster a refused tern-2: it was trying to reach node tern-3");
}

TEST_F(DoorkeeperTest, AnOlderReleaseLosesItsLinkWhenANewerOneIsRequired) {
  Hello older = From(NodeNamed("tern-2"));
  older.version_min = older.version_max = 1;
  EXPECT_TRUE(Said(older).ends_with(kOlderReleaseAdvice));
  older.version_max = 2;
  EXPECT_EQ(Said(older), "");
  EXPECT_TRUE(door_.StillWelcome(older.from));
  door_.SetPeers(std::vector<Peer>{{"tern-2", "h:1", Incarnation(4), std::nullopt, 3}});
  EXPECT_FALSE(door_.StillWelcome(older.from));
  EXPECT_TRUE(Said(older).ends_with(kOlderReleaseAdvice));
  EXPECT_EQ(Said(From(NodeNamed("tern-2"))), "");
}

TEST_F(DoorkeeperTest, VersionsMustMeet) {
  Hello hello = From(NodeNamed("tern-2"));
  hello.version_min = 4;
  hello.version_max = 5;
  EXPECT_EQ(Said(hello),
            "node tern-1 of cluster a refused tern-2: it supports link protocol versions 4 to 5, "
            "but this node supports 2 to 3");
  hello.version_min = 1;
  EXPECT_EQ(Said(hello), "");
  hello.version_min = hello.version_max = 0;
  EXPECT_NE(Said(hello), "");
  hello.version_min = 3;
  hello.version_max = 2;
  EXPECT_NE(Said(hello), "");
}

TEST_F(DoorkeeperTest, LanesMustBeThere) {
  Hello hello = From(NodeNamed("tern-2"));
  hello.lane = {LaneClass::kMessages, 1};
  EXPECT_NE(Said(hello), "");
  hello.lane = {static_cast<LaneClass>(9), 0};
  EXPECT_NE(Said(hello), "");
  hello.lane = {LaneClass::kAppend, 1};
  EXPECT_NE(Said(hello), "");
  hello.lane = {LaneClass::kMessages, 0};
  EXPECT_EQ(Said(hello), "");
}

// ATTACKS.md 35: a volume that was put back in time, and copies of one disk.
TEST_F(DoorkeeperTest, ADiskThatWentBackInTimeIsNoticed) {
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 5, 8))), "");
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 5, 7))),
            "node tern-1 of cluster a refused tern-2: its boot number 7 is lower than the "
            "previously seen 8; its data directory was rolled back");
  Hello copy = From(NodeNamed("tern-2", 5, 8));
  copy.from.boot.nonce = 78;
  EXPECT_EQ(Said(copy),
            "node tern-1 of cluster a refused tern-2: another process has the same boot number 8; "
            "they run on copies of one data directory");
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 6, 9))), "");
  EXPECT_FALSE(door_.StillWelcome(NodeNamed("tern-2", 5, 8)));
  EXPECT_TRUE(door_.StillWelcome(NodeNamed("tern-2", 6, 9)));
}

TEST_F(DoorkeeperTest, KnowsTheRegisteredBootOfAPeerThatItHasNotMet) {
  const Peer peers[] = {{"tern-2", "h:1", {}, RegisteredBoot{Incarnation(5), {8, 76}}},
                        {"tern-3", "h:2", {}, RegisteredBoot{Incarnation(3), {8, 77}}}};
  door_.SetPeers(peers);
  EXPECT_TRUE(Said(From(NodeNamed("tern-2", 5, 7))).ends_with("was rolled back"));
  EXPECT_TRUE(Said(From(NodeNamed("tern-2", 5, 8))).ends_with("copies of one data directory"));
  // A replacement that this node's directory has not heard of yet.
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 6, 1))), "");
  EXPECT_EQ(Said(From(NodeNamed("tern-3", 1, 8))), "");
  EXPECT_EQ(Said(From(NodeNamed("tern-3", 1, 9))), "");
}

TEST_F(DoorkeeperTest, WhoIsRefusedIsNotRemembered) {
  Hello hello = From(NodeNamed("tern-2", 5, 100));
  hello.from.cluster = "b";
  EXPECT_NE(Said(hello), "");
  EXPECT_EQ(Said(From(NodeNamed("tern-2", 5, 5))), "");
}

TEST_F(DoorkeeperTest, TheAnswerIsJudgedToo) {
  Welcome welcome;
  welcome.from = NodeNamed("tern-2");
  EXPECT_FALSE(door_.JudgeWelcome("tern-2", welcome));
  EXPECT_EQ(door_.JudgeWelcome("tern-3", welcome)->reason, RefusalReason::kWrongNode);
  welcome.version = 4;
  EXPECT_EQ(door_.JudgeWelcome("tern-2", welcome)->reason, RefusalReason::kVersion);
  welcome.version = 2;
  welcome.from.cluster = "b";
  EXPECT_EQ(door_.JudgeWelcome("tern-2", welcome)->reason, RefusalReason::kCluster);
}

TEST_F(DoorkeeperTest, APeerKnowsBestWhereItIs) {
  EXPECT_EQ(Said(From(NodeNamed("tern-2"))), "");
  EXPECT_EQ(door_.AddressOf("tern-2"), "h:1") << "an older version does not say";
  EXPECT_EQ(Said(From(NodeNamed("tern-2"), "new:1")), "");
  EXPECT_EQ(door_.AddressOf("tern-2"), "new:1");
  // A directory that is catching up goes through the addresses of the past.
  const Peer earlier[] = {{"tern-2", "between:1", Incarnation(5)}};
  door_.SetPeers(earlier);
  EXPECT_EQ(door_.AddressOf("tern-2"), "new:1");
  const Peer replaced[] = {{"tern-2", "successor:1", Incarnation(6)}};
  door_.SetPeers(replaced);
  EXPECT_EQ(door_.AddressOf("tern-2"), "successor:1");
}

TEST_F(DoorkeeperTest, OnlyWhoWouldBeLetInIsBelievedAnAddress) {
  door_.TakeNotice(From(NodeNamed("tern-2"), "new:1"));
  Identity foreign = NodeNamed("tern-2");
  foreign.cluster = "b";
  for (const Identity& stranger : {foreign, NodeNamed("tern-2", 3), NodeNamed("tern-2", 5, 4),
                                   NodeNamed("tern-1"), NodeNamed("tern-9")}) {
    door_.TakeNotice(From(stranger, "wrong:1"));
    EXPECT_NE(Said(From(stranger, "wrong:1")), "");
    EXPECT_NE(door_.AddressOf(stranger.node), "wrong:1");
  }
  EXPECT_EQ(door_.AddressOf("tern-2"), "new:1");
}

TEST(Hello, ComesBack) {
  Hello hello;
  hello.version_min = 1;
  hello.version_max = 3;
  hello.from = {"cluster", "tern-1", Incarnation(UINT64_MAX), {UINT64_MAX, 1}};
  hello.address = "[::1]:7883";
  hello.to = "tern-2";
  hello.lane = {LaneClass::kMessages, 7};
  const std::optional<Hello> back = DecodeHello(EncodeHello(hello).bytes());
  ASSERT_TRUE(back);
  EXPECT_EQ(back->version_max, 3u);
  EXPECT_EQ(back->from, hello.from);
  EXPECT_EQ(back->to, "tern-2");
  EXPECT_EQ(back->lane, hello.lane);
  EXPECT_EQ(back->address, hello.address);
  hello.address = "a\nlevel=error:1";
  EXPECT_FALSE(DecodeHello(EncodeHello(hello).bytes()));
}

TEST(Hello, AnswersComeBack) {
  Welcome welcome;
  welcome.from = {"a", "tern-2", Incarnation(3), {4, 5}};
  welcome.credit = {6, 7};
  welcome.frame_bytes_max = 8;
  const auto back = DecodeAnswer(EncodeAnswer(welcome).bytes());
  ASSERT_TRUE(back);
  EXPECT_EQ(std::get<Welcome>(*back).credit, welcome.credit);
  EXPECT_EQ(std::get<Welcome>(*back).from, welcome.from);
  const auto refused = DecodeAnswer(EncodeAnswer(Refusal{RefusalReason::kCluster, "why"}).bytes());
  ASSERT_TRUE(refused);
  EXPECT_EQ(std::get<Refusal>(*refused).sentence, "why");
}

TEST(Hello, WhatIsNoNameIsNotTaken) {
  const auto taken = [](const std::string& name) {
    Hello hello;
    hello.from = {"a", name, {}, {}};
    hello.to = "tern-2";
    return DecodeHello(EncodeHello(hello).bytes()).has_value();
  };
  EXPECT_TRUE(taken("tern-0.tern_x"));
  EXPECT_TRUE(taken(std::string(64, 'x')));
  EXPECT_FALSE(taken(std::string(65, 'x')));
  EXPECT_FALSE(taken(""));
  EXPECT_FALSE(taken("a b"));
  EXPECT_FALSE(taken("a\nlevel=error"));
  EXPECT_FALSE(DecodeHello({}));
  EXPECT_FALSE(DecodeAnswer({}));
}

// Nothing of a stranger's sentence reaches the log but readable text.
TEST(Hello, ASentenceThatIsNotReadableIsDropped) {
  const auto read = [](const std::string& sentence) {
    const auto answer =
        DecodeAnswer(EncodeAnswer(Refusal{RefusalReason::kCluster, sentence}).bytes());
    return answer ? std::get<Refusal>(*answer).sentence : "not taken";
  };
  EXPECT_EQ(read("it belongs to cluster b"), "it belongs to cluster b");
  EXPECT_EQ(read("two\nlines"), "");
  EXPECT_EQ(read(std::string(2000, 'x')), "");
}

}  // namespace
}  // namespace tern::peer
