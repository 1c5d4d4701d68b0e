// Every refusal by its name: it is counted, and nothing else changes. ("a refused call changed
// nothing": tested for each input a peer or a host can get wrong)
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "cluster/raft/describe.h"
#include "tests/raft/harness.h"
#include "tests/raft/messages.h"

namespace tern::raft {
namespace {

using Kind = MembershipChange::Kind;

// What a refusal must leave alone, in words.
std::string Everything(Harness& group, std::uint64_t id) {
  const Core& core = group.core(id);
  std::string all = Describe(core.GetStatus()) + "; " + Describe(core.LatestMembership());
  for (const Progress& member : core.tracker().members()) all += "; " + Describe(member);
  all += core.HasReady() ? "; has something to hand out" : "; has nothing to hand out";
  return all;
}

struct RefusalCase {
  std::string_view name;
  Refusal refusal;
  std::uint64_t replica;                  // who refuses; 1 leads, 2 follows
  std::function<Refusal(Harness&)> call;  // what it refuses
  bool answers = false;                   // beside the count, the sender is told
  std::function<void(Harness&)> before = nullptr;
};

void PrintTo(const RefusalCase& c, std::ostream* out) {
  *out << c.name;
}

Message To(std::uint64_t to, Message message) {
  message.to = ReplicaId(to);
  return message;
}

Refusal Give(Harness& group, const Message& message) {
  return group.core(message.to.raw()).Step(message);
}

Refusal GiveFrom3(Harness& group, std::uint64_t to, MessageType type, std::uint64_t term) {
  return Give(group, To(to, From(3, type, term)));
}

class RaftRefusals : public ::testing::TestWithParam<RefusalCase> {};

TEST_P(RaftRefusals, IsCountedAndChangesNothing) {
  const RefusalCase& c = GetParam();
  Harness group(3, [](Config& config) {
    config.limits.pending_reads = 1;
    config.limits.proposed_bytes = 100;
  });
  group.Elect(1);
  group.Run(2);
  if (c.before) c.before(group);
  const std::string before = Everything(group, c.replica);
  const std::uint64_t counted = group.core(c.replica).counters().Refused(c.refusal);
  EXPECT_EQ(c.call(group), c.refusal);
  EXPECT_EQ(group.core(c.replica).counters().Refused(c.refusal), counted + 1);
  if (c.answers) {
    EXPECT_TRUE(group.core(c.replica).HasReady());
  } else {
    EXPECT_EQ(Everything(group, c.replica), before);
  }
}

std::vector<RefusalCase> Messages() {
  const auto with = [](std::function<void(Message&)> change) {
    return [change](Harness& group) {
      Message message = From(2, MessageType::kHeartbeat, 9);
      change(message);
      return Give(group, message);
    };
  };
  return {
      {"WrongGroup", Refusal::kWrongGroup, 1, with([](Message& m) { m.group = GroupId(2); })},
      {"NewerVersion", Refusal::kNewerVersion, 1,
       with([](Message& m) { m.version = kProtocolVersion + 1; })},
      {"NotForUs", Refusal::kNotForUs, 1,
       [](Harness& group) {
         return group.core(1).Step(To(3, From(2, MessageType::kHeartbeat, 9)));
       }},
      {"FromNobody", Refusal::kUnknownSender, 1, with([](Message& m) { m.from = kNoReplica; })},
      {"FromOurselves", Refusal::kUnknownSender, 1,
       with([](Message& m) { m.from = ReplicaId(1); })},
      {"WithoutATerm", Refusal::kMalformed, 1, with([](Message& m) { m.term = Term(0); })},
      {"OfNoKnownKind", Refusal::kMalformed, 1,
       with([](Message& m) { m.type = static_cast<MessageType>(77); })},
      {"HeartbeatWithEntries", Refusal::kMalformed, 1, with([](Message& m) {
         m.entries.push_back({Term(1), LogIndex(1), EntryKind::kNoop, {}});
       })},
      {"AnswerAboutEntriesThatDoNotExist", Refusal::kMalformed, 1,
       [](Harness& group) {
         Message answer = From(2, MessageType::kAppendAnswer, 1);
         answer.index = LogIndex(99);
         return Give(group, answer);
       }},
      {"SecondProcessUnderOneBootNumber", Refusal::kOlderBoot, 1,
       with([](Message& m) { m.boot.nonce = 99; })},
      {"AnswerOfAStranger", Refusal::kUnknownSender, 1,
       [](Harness& group) { return Give(group, From(8, MessageType::kHeartbeatAnswer, 1)); }, false,
       [](Harness& group) {
         // Its boot is news, once.
         Reply(group, From(8, MessageType::kHeartbeatAnswer, 1));
       }},
      {"VoteWhileALeaderIsHeard", Refusal::kLeaderAlive, 2,
       [](Harness& group) { return GiveFrom3(group, 2, MessageType::kVote, 9); }, false,
       [](Harness& group) {
         GiveFrom3(group, 2, MessageType::kVote, 9);
         group.Process(2);
       }},
      {"VoteOfAnOlderTerm", Refusal::kStaleTerm, 1,
       [](Harness& group) { return Give(group, VoteFor(2, 1, 9, 1)); }, false,
       [](Harness& group) { Reply(group, From(2, MessageType::kHeartbeat, 5)); }},
      {"AppendOfAnOlderTerm", Refusal::kStaleTerm, 1,
       [](Harness& group) { return Give(group, From(2, MessageType::kAppend, 1)); }, true,
       [](Harness& group) { Reply(group, From(2, MessageType::kHeartbeat, 5)); }},
      {"PreVoteOfAnOlderTerm", Refusal::kStaleTerm, 1,
       [](Harness& group) { return Give(group, From(2, MessageType::kPreVote, 1)); }, true,
       [](Harness& group) { Reply(group, From(2, MessageType::kHeartbeat, 5)); }},
  };
}

std::vector<RefusalCase> Requests() {
  const auto propose = [](Harness& group) { return group.Propose(1, "x").refusal; };
  const auto change = [](std::uint64_t by, Kind kind, std::uint64_t id) {
    return [=](Harness& group) { return group.core(by).Change({kind, ReplicaId(id)}).refusal; };
  };
  const auto transfer = [](std::uint64_t by, std::uint64_t to) {
    return [=](Harness& group) { return group.core(by).Transfer(ReplicaId(to)); };
  };
  const auto transferring = [](Harness& group) {
    group.Isolate(3);
    ASSERT_EQ(group.core(1).Transfer(ReplicaId(3)), Refusal::kNone);
    group.Process(1);
  };
  return {
      {"ProposalToAFollower", Refusal::kNotLeader, 2,
       [](Harness& group) { return group.Propose(2, "x").refusal; }},
      {"ProposalDuringATransfer", Refusal::kTransferring, 1, propose, false, transferring},
      {"ProposalTooLarge", Refusal::kTooLarge, 1,
       [](Harness& group) { return group.Propose(1, std::string(200, 'x')).refusal; }},
      {"ProposalToAFullQueue", Refusal::kQueueFull, 1,
       [](Harness& group) { return group.Propose(1, std::string(60, 'x')).refusal; }, false,
       [](Harness& group) { ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone); }},
      {"ChangeByAFollower", Refusal::kNotLeader, 2, change(2, Kind::kRemove, 3)},
      {"ChangeDuringATransfer", Refusal::kTransferring, 1, change(1, Kind::kRemove, 3), false,
       transferring},
      {"SecondChange", Refusal::kChangePending, 1, change(1, Kind::kRemove, 3), false,
       [](Harness& group) {
         ASSERT_EQ(group.core(1).Change({Kind::kAddLearner, ReplicaId(4)}).refusal, Refusal::kNone);
       }},
      {"ChangeThatMakesNoSense", Refusal::kInvalidChange, 1, change(1, Kind::kPromote, 2)},
      {"ReadOfAFollower", Refusal::kNotLeader, 2,
       [](Harness& group) { return group.core(2).Read(ReadId(1)); }},
      {"ReadInAFullQueue", Refusal::kQueueFull, 1,
       [](Harness& group) { return group.core(1).Read(ReadId(2)); }, false,
       [](Harness& group) { ASSERT_EQ(group.core(1).Read(ReadId(1)), Refusal::kNone); }},
      {"TransferByAFollower", Refusal::kNotLeader, 2, transfer(2, 3)},
      {"TransferToItself", Refusal::kInvalidTarget, 1, transfer(1, 1)},
      {"TransferToAStranger", Refusal::kInvalidTarget, 1, transfer(1, 7)},
      {"SecondTransfer", Refusal::kTransferring, 1, transfer(1, 2), false, transferring},
  };
}

std::string RefusalName(const ::testing::TestParamInfo<RefusalCase>& info) {
  return std::string(info.param.name);
}
INSTANTIATE_TEST_SUITE_P(Messages, RaftRefusals, ::testing::ValuesIn(Messages()), RefusalName);
INSTANTIATE_TEST_SUITE_P(Requests, RaftRefusals, ::testing::ValuesIn(Requests()), RefusalName);

TEST(RaftBoots, AnOlderProcessIsRefusedAlsoAfterOurOwnRestart) {
  Harness group(3);
  group.Elect(1);
  group.Crash(2);
  group.Restart(2);
  group.Run(2);
  Message late = From(2, MessageType::kVoteAnswer, 9);
  EXPECT_EQ(group.core(1).Step(late), Refusal::kOlderBoot);
  group.Process(1);
  group.Crash(1);
  group.Restart(1);
  EXPECT_EQ(group.core(1).Step(late), Refusal::kOlderBoot) << "it was stored";
  late.boot.number = BootNumber(2);
  EXPECT_EQ(group.core(1).Step(late), Refusal::kNone);
}

TEST(RaftBoots, AnAnswerNeverLeavesBeforeTheBootItBelievesInIsDurable) {
  Harness group(2);
  group.at(1).hold_sync = true;
  group.core(1).Step(VoteFor(2, 1, 0, 0));
  group.Process(1);
  EXPECT_TRUE(group.net().empty());
  group.Crash(1);
  group.Restart(1);
  Message older = VoteFor(2, 1, 0, 0);
  EXPECT_EQ(group.core(1).Step(older), Refusal::kNone) << "nothing was promised to anybody";
}

TEST(RaftRemoved, OnlyACommittedRemovalCounts) {
  Harness group(3);
  group.Elect(1);
  group.Crash(2);
  ASSERT_EQ(group.core(1).Change({Kind::kRemove, ReplicaId(3)}).refusal, Refusal::kNone);
  group.Process(1);
  group.net().clear();
  EXPECT_EQ(group.core(1).Step(From(3, MessageType::kHeartbeatAnswer, 1)), Refusal::kUnknownSender)
      << "no member any more, but not refused as removed";
  group.Restart(2);
  group.Run(3);
  EXPECT_EQ(group.core(1).Step(From(3, MessageType::kHeartbeatAnswer, 1)), Refusal::kRemovedSender);
}

TEST(RaftHalted, AHaltedReplicaRefusesEverythingAndSaysWhyOnEveryBundle) {
  Harness group(3);
  group.Elect(2);
  group.Run(2);
  Message lost = From(2, MessageType::kHeartbeat, 1);
  lost.commit = LogIndex(9);
  group.core(1).Step(lost);
  ASSERT_TRUE(Of(group, 1).halted);
  EXPECT_TRUE(group.core(1).HasReady());
  EXPECT_EQ(group.core(1).TakeReady().halt, Halt::kLogLost);
  EXPECT_FALSE(group.core(1).HasReady());
  EXPECT_EQ(group.core(1).TakeReady().halt, Halt::kLogLost) << "however often it is asked";
  EXPECT_EQ(group.core(1).Step(From(2, MessageType::kHeartbeat, 1)), Refusal::kHalted);
  EXPECT_EQ(group.Propose(1, "x").refusal, Refusal::kHalted);
  EXPECT_EQ(group.core(1).Change({Kind::kRemove, ReplicaId(3)}).refusal, Refusal::kHalted);
  EXPECT_EQ(group.core(1).Read(ReadId(1)), Refusal::kHalted);
  EXPECT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kHalted);
  const std::string before = Everything(group, 1);
  group.core(1).Campaign();
  group.core(1).PeerDown(ReplicaId(2));
  group.core(1).Applied(LogIndex(1));
  group.core(1).Durable(StoreNumber(1));
  group.Tick(1, 100);
  EXPECT_EQ(Everything(group, 1), before);
}

}  // namespace
}  // namespace tern::raft
