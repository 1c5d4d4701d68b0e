// Followers that are too far behind and replicas that join: they get the state and go on, whatever
// breaks on the way. (promise G1: nothing that was answered is lost, nobody has a state of his own)
#include "cluster/snapshot/transfers.h"

#include <gtest/gtest.h>

#include "cluster/wire/raft_message.h"
#include "tests/group/nodes.h"

namespace tern::snapshot {
namespace {

using disk::MemoryFiles;
using group::Cluster;
using group::ClusterOptions;
using group::Node;
using raft::GroupId;
using raft::ReplicaId;

// Checkpoints come often and keep nothing, so whoever is away needs the state.
ClusterOptions Options(std::uint32_t groups = 1) {
  ClusterOptions options;
  options.groups = groups;
  options.host.tick_ms = 20;
  options.host.checkpoints.interval_ms = 200;
  options.host.checkpoints.keep_bytes_max = 0;
  options.sender.frame_bytes = 2048;
  options.sender.retry_ms = 20;
  return options;
}

class SnapshotTransfers : public testing::Test {
 protected:
  void Begin(const ClusterOptions& options) {
    cluster_ = std::make_unique<Cluster>(options);
    cluster_->StartAll();
  }
  // Rows that come, change and go, so that a mix of two states would show.
  void Change(std::uint32_t group, int from, int to, std::size_t value_bytes = 20) {
    ASSERT_TRUE(cluster_->CommitMany(group, "k", from, to, value_bytes));
    for (int i = from; i < to; i += 7) {
      ASSERT_TRUE(cluster_->Commit(group, "k" + std::to_string(i)));
    }
  }
  void WaitForCompaction(std::uint32_t group) {
    Node* const leader = cluster_->Leader(group);
    ASSERT_NE(leader, nullptr);
    const raft::LogIndex last = Log(*leader, group).last;
    ASSERT_TRUE(cluster_->Until([&] { return Log(*leader, group).first > last; }));
  }
  static raft::Status Log(Node& node, std::uint32_t group) {
    return node.host().Find(GroupId(group))->core().GetStatus();
  }
  // One that does not lead `group`, away while the log that it lacks is compacted away.
  Node& LeaveBehind(std::uint32_t group = 1, std::size_t value_bytes = 20) {
    Change(group, 0, 100);
    Node& absent = cluster_->node(cluster_->Leader(group)->number() % 3 + 1);
    WaitForCompaction(group);
    absent.Crash(MemoryFiles::Survivors::kAll, 1);
    Change(group, 50, 300, value_bytes);
    WaitForCompaction(group);
    return absent;
  }
  std::unique_ptr<Cluster> cluster_;
};

TEST_F(SnapshotTransfers, AFollowerThatIsTooFarBehindGetsTheState) {
  Begin(Options());
  Node& absent = LeaveBehind();
  absent.Start(cluster_->Founders());
  ASSERT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent.host().installed().Value(), 1u);
  Change(1, 250, 400);
  ASSERT_TRUE(cluster_->Agree(1));
  // And it can lead with it.
  ASSERT_TRUE(cluster_->Until([&] {
    Node* const leader = cluster_->Leader(1);
    if (leader == nullptr || leader == &absent) return leader == &absent;
    static_cast<void>(leader->host().Core(GroupId(1))->Transfer(ReplicaId(absent.number())));
    return false;
  }));
  Change(1, 350, 450);
  EXPECT_TRUE(cluster_->Agree(1));
  // What it has now is what a restart finds.
  absent.Crash(MemoryFiles::Survivors::kNone, 1);
  absent.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Agree(1));
}

TEST_F(SnapshotTransfers, AReplicaWithAnEmptyDiskJoinsAndIsPromoted) {
  Begin(Options());
  Change(1, 0, 300);
  WaitForCompaction(1);
  Node& joined = cluster_->Join();
  const auto change = [&](raft::MembershipChange::Kind kind) {
    return cluster_->Until([&] {
      Node* const leader = cluster_->Leader(1);
      return leader != nullptr &&
             leader->host().Core(GroupId(1))->Change({kind, ReplicaId(joined.number())}).refusal ==
                 raft::Refusal::kNone;
    });
  };
  ASSERT_TRUE(change(raft::MembershipChange::Kind::kAddLearner));
  ASSERT_TRUE(cluster_->Until([&] { return joined.host().installed().Value() == 1; }));
  ASSERT_TRUE(change(raft::MembershipChange::Kind::kPromote));
  ASSERT_TRUE(cluster_->Agree(1));
  // Two of four are not enough without it, so its vote counts.
  cluster_->Leader(1)->Crash(MemoryFiles::Survivors::kAll, 1);
  Change(1, 200, 350);
  EXPECT_TRUE(cluster_->Agree(1));
  joined.Crash(MemoryFiles::Survivors::kNone, 1);
  joined.Start({});
  cluster_->StartMissing();
  EXPECT_TRUE(cluster_->Agree(1));
}

// A follower that has a part of a state, which is far more than a lane holds.
class BrokenTransfers : public SnapshotTransfers {
 protected:
  void BeginTransfer(const ClusterOptions& options = Options()) {
    Begin(options);
    absent_ = &LeaveBehind(1, 900);
    // These go in pieces, so that a break may fall within a chunk.
    ASSERT_TRUE(cluster_->CommitMany(1, "large", 0, 10, 9000));
    WaitForCompaction(1);
    leader_ = cluster_->Leader(1);
    absent_->Start(cluster_->Founders());
    GetFurther();
    failed_before_ = leader_->transfers().sent().failed.Value();
  }
  void GetFurther() {
    const std::uint64_t before = received().bytes.Value();
    ASSERT_TRUE(
        cluster_->Until([&] { return received().bytes.Value() > before + 10'000 || Installed(); }));
  }
  // The lane and the follower's window are full when it breaks.
  void BreakFullLane() {
    absent_->SetIoGate([] { return false; });
    cluster_->Pass(500);
    cluster_->net().Break(leader_->name(), absent_->name());
    cluster_->Pass(20);
    absent_->SetIoGate(nullptr);
  }
  void CutFor(std::uint64_t ms) {
    cluster_->net().Cut(leader_->name(), absent_->name());
    cluster_->Pass(ms);
    cluster_->net().Heal(leader_->name(), absent_->name());
  }
  [[nodiscard]] const ReceiverCounters& received() const { return absent_->transfers().received(); }
  [[nodiscard]] bool Installed() const { return absent_->host().installed().Value() > 0; }
  [[nodiscard]] bool BegunAnew() const {
    return leader_->transfers().sent().failed.Value() > failed_before_ ||
           received().refused.Value() > 0;
  }

  Node* absent_ = nullptr;
  Node* leader_ = nullptr;
  std::uint64_t failed_before_ = 0;
};

// Begun anew each time, it would never end.
TEST_F(BrokenTransfers, GoOnWhereTheyWereHoweverOftenTheLanesBreak) {
  BeginTransfer();
  for (int breaks = 0; !Installed(); ++breaks) {
    ASSERT_FALSE(BegunAnew()) << breaks;
    if (breaks % 3 == 0) BreakFullLane();
    if (breaks % 3 == 1) cluster_->net().Break(leader_->name(), absent_->name());
    if (breaks % 3 == 2) cluster_->net().Break(absent_->name(), leader_->name());
    GetFurther();
  }
  EXPECT_GT(received().resumed.Value(), 10u);
  EXPECT_TRUE(cluster_->Agree(1));
}

TEST_F(BrokenTransfers, WaitForTheirLane) {
  BeginTransfer();
  CutFor(kResumeWithinMs - 500);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(received().resumed.Value(), 1u);
  EXPECT_FALSE(BegunAnew());
}

// The core alone would wait for 100 ticks.
TEST_F(BrokenTransfers, EndSoonAfterTheFollowersLastWordWasLost) {
  ClusterOptions options = Options();
  options.sender.silence_ms = 100;
  BeginTransfer(options);
  cluster_->net().Cut(absent_->name(), leader_->name());
  ASSERT_TRUE(cluster_->Until([&] { return Installed(); }));
  cluster_->Pass(200);
  ASSERT_EQ(leader_->transfers().sent().wanted.Value(), 1);
  cluster_->net().Heal(absent_->name(), leader_->name());
  cluster_->Pass(500);
  EXPECT_EQ(leader_->transfers().sent().wanted.Value(), 0);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent_->host().installed().Value(), 1U);
  EXPECT_EQ(leader_->transfers().sent().failed.Value(), failed_before_);
}

TEST_F(BrokenTransfers, AreGivenUpByBothEndsWhenItStaysBroken) {
  BeginTransfer();
  CutFor(kResumeWithinMs + 500);
  EXPECT_EQ(received().under_way.Value(), 0);
  EXPECT_EQ(leader_->transfers().sent().wanted.Value(), 0);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(received().resumed.Value(), 0u);
}

TEST_F(BrokenTransfers, BeginAnewWhenMoreIsLostThanWasKept) {
  ClusterOptions options = Options();
  options.sender.pieces_kept = 4;
  BeginTransfer(options);
  BreakFullLane();
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_TRUE(BegunAnew());
  EXPECT_EQ(received().resumed.Value(), 0u);
}

// As from the leader's next process, whose offer was lost: two states must not become one.
TEST_F(BrokenTransfers, AreNotResumedInAnotherTerm) {
  BeginTransfer();
  cluster_->net().SetTamper([](const peer::Identity&, peer::Lane lane, peer::Frame& frame) {
    const auto word = lane == kLane ? DecodeFrame(frame.bytes) : std::nullopt;
    if (!word || word->type != FrameType::kResume) return;
    const ResumePoint point = ResumePointOf(*word);
    frame.bytes = EncodeResume(word->group, word->transfer, {point.term.Next(), point.pieces});
  });
  BreakFullLane();
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_TRUE(BegunAnew());
  EXPECT_EQ(received().resumed.Value(), 0u);
}

// An older version passes over a frame that it does not know.
TEST_F(BrokenTransfers, BeginAnewForAFollowerThatCannotResume) {
  BeginTransfer();
  cluster_->net().SetTamper([](const peer::Identity&, peer::Lane lane, peer::Frame& frame) {
    const auto word = lane == kLane ? DecodeFrame(frame.bytes) : std::nullopt;
    if (word && word->type == FrameType::kResume) frame.bytes = frame.bytes.Slice(0, 1);
  });
  BreakFullLane();
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_TRUE(BegunAnew());
}

TEST_F(SnapshotTransfers, ADamagedFrameIsNeverTaken) {
  Begin(Options());
  Node& absent = LeaveBehind();
  int frames = 0;
  cluster_->net().SetTamper([&](const peer::Identity&, peer::Lane lane, peer::Frame& frame) {
    // Each frame of the first transfers once, each time in another place.
    if (lane != kLane || frame.bytes.size() < 200 || ++frames > 40 || frames % 4 != 0) return;
    std::vector<std::uint8_t> bytes(frame.bytes.bytes().begin(), frame.bytes.bytes().end());
    bytes[static_cast<std::size_t>(frames * 131) % bytes.size()] ^= 0x20;
    frame.bytes = SharedBytes::Copy(bytes);
  });
  absent.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_GT(frames, 40);
  EXPECT_GT(absent.transfers().received().refused.Value(), 0u);
  EXPECT_EQ(absent.host().installed().Value(), 1u);
}

TEST_F(SnapshotTransfers, AnotherLeaderSendsItsOwn) {
  Begin(Options());
  Node& absent = LeaveBehind();
  absent.Start(cluster_->Founders());
  Node& first = *cluster_->Leader(1);
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().bytes.Value() > 4000; }));
  const std::uint64_t third = 6 - first.number() - absent.number();
  ASSERT_TRUE(cluster_->Until([&] {
    if (!first.host().Find(GroupId(1))->Leads()) return true;
    static_cast<void>(first.host().Core(GroupId(1))->Transfer(ReplicaId(third)));
    return false;
  }));
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_NE(cluster_->Leader(1), &first);
}

TEST_F(SnapshotTransfers, ALeaderThatCrashesIsReplaced) {
  ClusterOptions options = Options();
  options.voters = 5;
  Begin(options);
  Node& absent = LeaveBehind();
  absent.Start(cluster_->Founders());
  Node& first = *cluster_->Leader(1);
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().bytes.Value() > 4000; }));
  first.Crash(MemoryFiles::Survivors::kRandom, 3);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent.host().installed().Value(), 1u);
  first.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Agree(1));
}

// Wherever the follower's process ends, its next one finds the old state or the new one.
TEST_F(SnapshotTransfers, ACrashAtAnyStepLeavesTheOldStateOrTheNew) {
  ClusterOptions options = Options();
  options.sender.frame_bytes = 3000;
  options.sender.retry_ms = 1;
  Begin(options);
  int old_ones = 0;
  int new_ones = 0;
  Node* absent = &LeaveBehind();
  for (std::uint64_t round = 0; round < 45; ++round) {
    absent->Start(cluster_->Founders());
    const auto before = absent->board(1).rows;
    const auto after = cluster_->Leader(1)->board(1).rows;
    ASSERT_NE(before, after);
    // Between two tasks of the I/O pool, with what the journal was given meanwhile or without.
    const std::size_t tasks = round / 3;
    absent->SetIoGate([&] { return absent->io_done() < tasks; });
    ASSERT_TRUE(cluster_->Until(
        [&] { return absent->io_done() >= tasks || absent->host().installed().Value() > 0; }));
    for (std::uint64_t turn = 0; turn < round % 3 * 10; ++turn) cluster_->Turn();
    absent->Crash(MemoryFiles::Survivors::kRandom, round, round % 2 == 0);
    absent->Start(cluster_->Founders());
    const auto& found = absent->board(1).rows;
    EXPECT_TRUE(found == before || found == after) << "round " << round;
    ++(found == before ? old_ones : new_ones);
    ASSERT_TRUE(cluster_->Agree(1)) << "round " << round;
    absent->Crash(MemoryFiles::Survivors::kAll, round);
    const int from = static_cast<int>(round) * 10 + 100;
    Change(1, from, from + 40);
    WaitForCompaction(1);
  }
  EXPECT_GT(old_ones, 5);
  EXPECT_GT(new_ones, 5);
}

TEST_F(SnapshotTransfers, ManyGroupsTakeTurns) {
  ClusterOptions options = Options(6);
  options.sender.at_once = 2;
  Begin(options);
  for (std::uint32_t group = 1; group <= 6; ++group) Change(group, 0, 50);
  Node& absent = cluster_->node(cluster_->Leader(1)->number() % 3 + 1);
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  for (std::uint32_t group = 1; group <= 6; ++group) {
    Change(group, 25, 200 + static_cast<int>(group));
    WaitForCompaction(group);
  }
  absent.Start(cluster_->Founders());
  for (std::uint32_t group = 1; group <= 6; ++group) EXPECT_TRUE(cluster_->Agree(group)) << group;
  EXPECT_EQ(absent.host().installed().Value(), 6u);
}

TEST_F(SnapshotTransfers, AFollowerWithAHungDiskHoldsUpNoOther) {
  ClusterOptions options = Options();
  options.voters = 5;
  options.sender.at_once = 1;
  Begin(options);
  Change(1, 0, 100);
  Node& hung = cluster_->node(cluster_->Leader(1)->number() % 5 + 1);
  Node& healthy = cluster_->node(hung.number() % 5 + 1);
  for (Node* const node : {&hung, &healthy}) node->Crash(MemoryFiles::Survivors::kAll, 1);
  Change(1, 50, 300);
  WaitForCompaction(1);

  hung.Start(cluster_->Founders());
  hung.SetIoGate([] { return false; });
  ASSERT_TRUE(cluster_->Until([&] { return hung.transfers().received().under_way.Value() == 1; }));
  healthy.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Until([&] { return healthy.host().installed().Value() == 1; }));
  EXPECT_EQ(hung.host().installed().Value(), 0U);

  hung.SetIoGate(nullptr);
  EXPECT_TRUE(cluster_->Agree(1));
}

TEST_F(SnapshotTransfers, AnEmptyStateIsOneToo) {
  Begin(Options());
  Change(1, 0, 20);
  Node& absent = cluster_->node(cluster_->Leader(1)->number() % 3 + 1);
  WaitForCompaction(1);
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(cluster_->Commit(1, "k" + std::to_string(i)));
  WaitForCompaction(1);
  absent.Start(cluster_->Founders());
  EXPECT_FALSE(absent.board(1).rows.empty());
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_TRUE(absent.board(1).rows.empty());
  EXPECT_EQ(absent.host().installed().Value(), 1u);
}

// Both the whole state and one of its rows.
TEST_F(SnapshotTransfers, AStateMayBeLargerThanTheWindow) {
  ClusterOptions options = Options();
  options.lanes.lanes[static_cast<std::size_t>(peer::LaneClass::kSnapshot) - 1] = {3, 4000, 3,
                                                                                   4000};
  Begin(options);
  Node& absent = LeaveBehind(1, 900);
  ASSERT_TRUE(cluster_->CommitMany(1, "large", 0, 3, 40'000));
  WaitForCompaction(1);
  absent.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent.host().installed().Value(), 1u);
  EXPECT_GT(absent.transfers().received().bytes.Value(), 200'000u);
}

// The state is that of the checkpoint with which the transfer began, and the log after it is still
// there when it has arrived.
TEST_F(SnapshotTransfers, NewCheckpointsMeanwhileDoNotDisturb) {
  ClusterOptions options = Options();
  options.host.checkpoints.interval_ms = 20;
  options.host.checkpoints.keep_bytes_max = 1U << 20U;
  options.sender.frame_bytes = 300;
  Begin(options);
  ASSERT_TRUE(cluster_->CommitMany(1, "k", 0, 2000));
  Node& joined = cluster_->Join();
  Node& leader = *cluster_->Leader(1);
  WaitForCompaction(1);
  ASSERT_TRUE(cluster_->Until([&] {
    return leader.host()
               .Core(GroupId(1))
               ->Change({raft::MembershipChange::Kind::kAddLearner, ReplicaId(joined.number())})
               .refusal == raft::Refusal::kNone;
  }));
  ASSERT_TRUE(cluster_->Until([&] { return joined.transfers().received().bytes.Value() > 0; }));
  const std::uint64_t checkpoints = leader.board(1).checkpoints;
  joined.SetIoGate([&] { return leader.board(1).checkpoints >= checkpoints + 3; });
  for (int i = 0; joined.host().installed().Value() == 0; ++i) {
    ASSERT_TRUE(cluster_->Commit(1, "k" + std::to_string(i % 200) + "=new"));
  }
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(joined.host().installed().Value(), 1u);
  EXPECT_EQ(leader.transfers().sent().sent.Value(), 1u);
}

TEST_F(SnapshotTransfers, AHotGroupKeepsMoreThanItsShareOfTheLogDuringASnapshot) {
  ClusterOptions options = Options(8);
  options.host.checkpoints.keep_bytes_max = 200'000;
  options.receiver.word_ms = 50;
  Begin(options);
  Change(1, 0, 10);
  Node& leader = *cluster_->Leader(1);
  Node& absent = cluster_->node(leader.number() % 3 + 1);
  const auto write_and_checkpoint = [&](int rows) {
    ASSERT_TRUE(cluster_->CommitMany(1, "k", rows, 2 * rows, 1000));
    const raft::LogIndex last = Log(leader, 1).last;
    ASSERT_TRUE(
        cluster_->Until([&] { return leader.host().Find(GroupId(1))->Checkpointed() >= last; }));
  };
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  write_and_checkpoint(300);
  absent.Start(cluster_->Founders());
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().bytes.Value() > 0; }));
  absent.SetIoGate([] { return false; });
  write_and_checkpoint(100);
  absent.SetIoGate(nullptr);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent.host().installed().Value(), 1U);
  EXPECT_EQ(leader.transfers().sent().sent.Value(), 1U);
}

TEST_F(SnapshotTransfers, AFollowerWithoutRoomTakesItWhenThereIsSome) {
  Begin(Options());
  Node& absent = LeaveBehind();
  absent.Start(cluster_->Founders());
  absent.SetRoom(false);
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().refused.Value() > 2; }));
  EXPECT_EQ(absent.transfers().received().stalled.Value(), 1);
  absent.SetRoom(true);
  // All of it is there, and then there is no room to put it in its place.
  absent.SetIoGate([&] { return !absent.host().Installing(GroupId(1)); });
  ASSERT_TRUE(cluster_->Until([&] { return absent.host().Installing(GroupId(1)); }));
  absent.SetRoom(false);
  absent.SetIoGate(nullptr);
  cluster_->Pass(3000);
  EXPECT_EQ(absent.host().installed().Value(), 0u);
  absent.SetRoom(true);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_EQ(absent.host().installed().Value(), 1u);
}

TEST_F(SnapshotTransfers, RefusalsRenewTheSnapshotWithABackoff) {
  ClusterOptions options = Options();
  options.host.checkpoints.interval_ms = 0;
  options.sender.checkpoint_backoff_max_ms = 320;
  Begin(options);
  Change(1, 0, 10);
  Node& leader = *cluster_->Leader(1);
  Node& absent = cluster_->node(leader.number() % 3 + 1);
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  ASSERT_TRUE(cluster_->CommitMany(1, "large", 0, 20, 1000));
  leader.host().HastenCheckpoint();
  WaitForCompaction(1);
  absent.Start(cluster_->Founders());
  absent.SetRoom(false);
  const ReceiverCounters* const received = &absent.transfers().received();

  // Without new entries there would be nothing to checkpoint.
  const std::uint64_t before = leader.board(1).checkpoints;
  for (int i = 0; received->unstored.Value() < 60; ++i) {
    ASSERT_LT(i, 10'000);
    ASSERT_TRUE(cluster_->Commit(1, "k=" + std::to_string(i)));
  }
  EXPECT_GE(leader.board(1).checkpoints - before, 3U);
  EXPECT_LE(leader.board(1).checkpoints - before, 20U);

  for (int i = 0; i < 20; ++i) ASSERT_TRUE(cluster_->Commit(1, "large" + std::to_string(i)));
  cluster_->Pass(2 * options.sender.checkpoint_backoff_max_ms);
  const std::uint64_t bytes = received->bytes.Value();
  absent.SetRoom(true);
  EXPECT_TRUE(cluster_->Agree(1));
  EXPECT_LT(received->bytes.Value() - bytes, 5000U) << "the deleted rows were sent";
  EXPECT_TRUE(cluster_->Until([&] { return received->stalled.Value() == 0; }));
}

TEST_F(SnapshotTransfers, BothSidesCanStopInTheMiddle) {
  Begin(Options());
  Node& absent = LeaveBehind();
  absent.Start(cluster_->Founders());
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().bytes.Value() > 4000; }));
  absent.Stop();
  absent.Start(cluster_->Founders());
  ASSERT_TRUE(cluster_->Until([&] { return absent.transfers().received().bytes.Value() > 4000; }));
  Node& leader = *cluster_->Leader(1);
  leader.Stop();
  EXPECT_TRUE(cluster_->Agree(1));
  leader.Start(cluster_->Founders());
  EXPECT_TRUE(cluster_->Agree(1));
}

// Whoever else sends frames on these lanes changes nothing.
TEST_F(SnapshotTransfers, OffersOfStrangersAreRefused) {
  Begin(Options(2));
  Change(1, 0, 20);
  Node& leader = *cluster_->Leader(1);
  Node& target = cluster_->node(leader.number() % 3 + 1);
  Node& stranger = cluster_->node(6 - leader.number() - target.number());
  raft::Message offer;
  offer.type = raft::MessageType::kSnapshot;
  offer.group = GroupId(1);
  offer.from = ReplicaId(leader.number());
  offer.to = ReplicaId(target.number());
  offer.boot = {raft::BootNumber(9), 9};
  offer.term = raft::Term(1000);
  offer.snapshot = std::make_shared<const raft::SnapshotMeta>(raft::SnapshotMeta{
      raft::LogIndex(100'000), raft::Term(999), raft::FoundingMembership(cluster_->Founders())});
  std::uint64_t refused = target.transfers().received().refused.Value();
  const auto send = [&](raft::GroupId group, const raft::Message& message) {
    const auto link = stranger.channel().Find(target.name());
    const SharedBytes body = wire::EncodeMessage(message);
    for (const SharedBytes& frame :
         {EncodeFrame(FrameType::kOffer, group, TransferId(77), body.bytes()),
          EncodeFrame(FrameType::kEnd, group, TransferId(77), body.bytes()),
          EncodeFrame(FrameType::kTaken, group, TransferId(1)),
          SharedBytes::Copy(body.bytes().first(20))}) {
      ASSERT_EQ(link->Send(kLane, kSnapshotFrame, frame), peer::SendResult::kQueued);
    }
    ++refused;
    EXPECT_TRUE(
        cluster_->Until([&] { return target.transfers().received().refused.Value() == refused; }));
  };
  send(GroupId(1), offer);  // the replica that it names is on another node
  send(GroupId(2), offer);  // the frame says another group
  offer.from = ReplicaId(stranger.number());
  offer.to = offer.from;
  send(GroupId(1), offer);  // for another replica
  offer.group = GroupId(9);
  send(GroupId(9), offer);  // no such group
  EXPECT_EQ(target.transfers().received().under_way.Value(), 0);
  Change(1, 10, 30);
  EXPECT_TRUE(cluster_->Agree(1));
}

}  // namespace
}  // namespace tern::snapshot
