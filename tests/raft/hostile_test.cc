// Whatever a peer says, in whatever order: the core judges it and goes on. Messages with every
// field drawn at random (small numbers, so that many of them nearly fit) are thrown at replicas in
// every role; no assertion may fail, and term, commit index and applied state never go back.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>

#include "tests/raft/harness.h"
#include "tests/raft/messages.h"
#include "tests/support/seed.h"

namespace tern::raft {
namespace {

class Liar {
 public:
  explicit Liar(std::uint64_t seed) : random_(seed) {}

  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  bool OneIn(std::uint64_t n) { return Below(n) == 0; }

  Message Draw(const Status& status) {
    Message message;
    message.type = static_cast<MessageType>(1 + Below(OneIn(50) ? 20 : 10));
    message.group = GroupId(OneIn(50) ? 2 : 1);
    message.version = static_cast<std::uint16_t>(OneIn(50) ? 2 : 1);
    message.from = ReplicaId(OneIn(20) ? Below(7) : 2 + Below(2));
    message.to = ReplicaId(1);
    message.boot = {BootNumber(OneIn(20) ? Below(4) : 1), OneIn(20) ? 9 : message.from.raw()};
    message.term = Term(Near(status.term.raw()));
    message.index = LogIndex(Number(status.last.raw()));
    message.log_term = Term(Near(status.term.raw()));
    message.commit = LogIndex(Number(status.committed.raw()));
    // A heartbeat that names more than we have ends the run: rarely.
    if (message.type == MessageType::kHeartbeat && !OneIn(20)) {
      message.commit = std::min(message.commit, LogIndex(status.last));
    }
    message.hint = LogIndex(Number(status.last.raw()));
    message.round = Round(Number(3));
    message.refused = OneIn(2);
    message.transfer = OneIn(4);
    message.quiet = OneIn(4);
    if (message.type == MessageType::kAppend || OneIn(50)) AddEntries(message);
    if (message.type == MessageType::kSnapshot && !OneIn(20)) AddSnapshot(message);
    return message;
  }

 private:
  std::uint64_t Near(std::uint64_t number) {
    if (OneIn(100)) return random_();
    const std::uint64_t offset = Below(5);
    return number + offset < 2 ? 0 : number + offset - 2;
  }
  std::uint64_t Number(std::uint64_t limit) {
    return OneIn(100) ? random_() : OneIn(100) ? ~0ULL : Below(limit + 4);
  }
  void AddEntries(Message& message) {
    const std::uint64_t count = Below(4);
    for (std::uint64_t i = 1; i <= count; ++i) {
      Entry entry;
      entry.index = LogIndex(message.index.raw() + (OneIn(30) ? Below(4) : i));
      entry.term = OneIn(3) ? message.term : message.log_term;
      entry.kind = static_cast<EntryKind>(OneIn(30) ? Below(6) : 1 + Below(2));
      if (OneIn(8)) {
        entry.kind = EntryKind::kMembership;
        entry.data = EncodeMembership(DrawMembership());
      }
      message.entries.push_back(std::move(entry));
    }
  }
  void AddSnapshot(Message& message) {
    message.snapshot = std::make_shared<const SnapshotMeta>(
        SnapshotMeta{message.index, message.log_term, DrawMembership()});
  }
  Membership DrawMembership() {
    std::set<ReplicaId> voters;
    for (std::uint64_t i = 0; i < 3; ++i) voters.insert(ReplicaId(1 + Below(5)));
    return FoundingMembership(std::vector<ReplicaId>(voters.begin(), voters.end()));
  }

  std::mt19937_64 random_;
};

// A host's own moves between the lies, all of them allowed.
void SomethingElse(Harness& group, Liar& liar) {
  Core& core = group.core(1);
  switch (liar.Below(9)) {
    case 0:
      return group.Tick(1, static_cast<std::uint32_t>(1 + liar.Below(12)));
    case 1:
      return core.Campaign();
    case 2:
      (void)group.Propose(1, "x");
      return;
    case 3:
      (void)core.Read(ReadId(liar.Below(100)));
      return;
    case 4:
      (void)core.Transfer(ReplicaId(liar.Below(5)));
      return;
    case 5:
      (void)core.Change(
          {static_cast<MembershipChange::Kind>(1 + liar.Below(4)), ReplicaId(1 + liar.Below(6))});
      return;
    case 6:
      return core.ReportSnapshot(ReplicaId(liar.Below(4)),
                                 static_cast<SnapshotReport>(liar.Below(3)));
    case 7:
      return core.PeerDown(ReplicaId(liar.Below(4)));
    default:
      return core.Unreachable(ReplicaId(liar.Below(4)));
  }
}

struct Seen {
  std::uint64_t led = 0;
  std::uint64_t halted = 0;
  std::uint64_t refused = 0;
  std::uint64_t accepted = 0;
};

void LieTo(std::uint64_t seed, Seen& seen) {
  SCOPED_TRACE(::testing::Message() << "seed " << seed);
  Liar liar(seed);
  Harness group(3, [&](Config& config) { config.quiet_ticks = liar.OneIn(2) ? 2 : 0; });
  if (liar.OneIn(2)) group.Elect(1);
  Status before = Of(group, 1);
  for (int step = 0; step < 300 && !before.halted; ++step) {
    const bool lie = !liar.OneIn(4);
    if (lie) {
      const Refusal refusal = group.core(1).Step(liar.Draw(before));
      ++(refusal == Refusal::kNone ? seen.accepted : seen.refused);
    } else {
      SomethingElse(group, liar);
    }
    group.at(1).hold_sync = liar.OneIn(3);
    if (!liar.OneIn(3)) group.Process(1);
    if (!group.at(1).hold_sync) group.Sync(1);
    group.net().clear();
    const Status now = Of(group, 1);
    ASSERT_GE(now.term, before.term);
    ASSERT_GE(now.committed, before.committed);
    ASSERT_GE(now.applied, before.applied);
    ASSERT_TRUE(now.term > before.term || before.vote == kNoReplica || now.vote == before.vote)
        << "one vote a term";
    before = now;
    seen.led += now.role == Role::kLeader ? 1 : 0;
  }
  seen.halted += before.halted ? 1 : 0;
}

TEST(RaftHostile, NoMessageBreaksAPromise) {
  const std::uint64_t offset = TestSeed();
  Seen seen;
  for (std::uint64_t run = 0; run < 300; ++run) {
    LieTo(run < 200 ? run : offset + run, seen);
    if (HasFatalFailure()) return;
  }
  EXPECT_GT(seen.accepted, 1000u) << "many lies are good enough to be listened to";
  EXPECT_GT(seen.refused, 1000u);
  EXPECT_GT(seen.led, 100u) << "in every role";
}

}  // namespace
}  // namespace tern::raft
