// Groups on a host: a cluster of one over real threads, journal and tables; and what is left of it
// when the process ends without a word.
#include "cluster/group/host.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <future>
#include <map>
#include <set>

#include "storage/disk/io_pool.h"
#include "tests/base/text.h"
#include "tests/disk/memory_files.h"
#include "tests/group/host_thread.h"

namespace tern::group {
namespace {

using raft::GroupId;
using raft::ReplicaId;
constexpr std::chrono::seconds kPatience{60};
constexpr std::size_t kSegmentBytes = 1U << 20U;

// What a machine tells the test, which reads it from another thread.
struct Board {
  mutable std::mutex mutex;
  std::vector<std::string> applied;  // with those that were loaded from the tables
  std::set<std::uint64_t> answered;
  std::size_t replayed = 0;  // applied and not loaded
  std::size_t dropped = 0;
  bool leads = false;
  std::size_t checkpoints = 0;
  std::size_t stored = 0;  // of applied: in the tables

  template <typename Function>
  auto With(Function function) {
    const std::scoped_lock lock(mutex);
    return function(*this);
  }
};

// A list of texts: one row for each, the young ones in memory.
class ListMachine : public Machine {
 public:
  explicit ListMachine(Board& board) : board_(board) {}

  void Load(const table::Engine& engine, table::ShardId shard, const table::ShardState&) override {
    table::PageRequest request;
    request.table = table::Table::kQueues;
    do {
      std::vector<table::Row> rows;
      std::string next;
      EXPECT_TRUE(engine.ReadPage(shard, request, rows, next).ok());
      for (const table::Row& row : rows) board_.applied.push_back(row.value);
      request.from = next;
    } while (!request.from.empty());
    stored_ = board_.applied.size();
  }

  void Apply(const raft::Entry& command, Tag tag) override {
    const auto bytes = command.data.bytes();
    const std::scoped_lock lock(board_.mutex);
    board_.applied.emplace_back(bytes.begin(), bytes.end());
    ++board_.replayed;
    young_bytes_ += bytes.size();
    if (tag != Tag(0)) board_.answered.insert(tag.raw());
  }

  void Dropped(Tag) override {
    const std::scoped_lock lock(board_.mutex);
    ++board_.dropped;
  }

  void Checkpoint(table::Batch& batch) override {
    const std::scoped_lock lock(board_.mutex);
    for (std::size_t i = stored_; i < board_.applied.size(); ++i) {
      batch.Put(table::Table::kQueues, table::NumberKey(i), board_.applied[i]);
    }
    offered_ = board_.applied.size();
    offered_bytes_ = young_bytes_;
  }

  void CheckpointDone(bool durable) override {
    if (!durable) return;
    stored_ = offered_;
    young_bytes_ -= offered_bytes_;
    const std::scoped_lock lock(board_.mutex);
    ++board_.checkpoints;
    board_.stored = stored_;
  }

  std::uint64_t YoungBytes() const override { return young_bytes_; }

  void LeadershipGained(raft::Term) override {
    const std::scoped_lock lock(board_.mutex);
    board_.leads = true;
  }
  void LeadershipLost() override {
    const std::scoped_lock lock(board_.mutex);
    board_.leads = false;
  }

 private:
  Board& board_;
  std::size_t stored_ = 0;
  std::size_t offered_ = 0;
  std::uint64_t offered_bytes_ = 0;
  std::uint64_t young_bytes_ = 0;
};

template <typename Condition>
bool Eventually(Condition condition) {
  const auto until = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

class ClusterOfOne : public testing::Test {
 protected:
  ClusterOfOne() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-group-XXXXXX").string();
    folder_ = mkdtemp(name.data());
    options_.checkpoints.log_bytes_max = UINT64_MAX;
    options_.checkpoints.young_bytes_max = UINT64_MAX;
    options_.tick_ms = 20;
    options_.lazy_ms = 50;
    options_.on_fatal = [](const Status& status) { ADD_FAILURE() << status.sentence(); };
  }
  ~ClusterOfOne() override {
    End();
    std::filesystem::remove_all(folder_);
  }

  void OpenStorage(bool by_hand) {
    table::Options tables;
    tables.folder = folder_ / "tables";
    tables.memory_bytes = 8ULL << 20U;
    tables.free_bytes_min = 1;
    tables.free_bytes = [this] { return open_ ? free_bytes_.load() : UINT64_MAX; };
    open_ = false;
    Status status = table::Engine::Open(tables, engine_);
    ASSERT_TRUE(status.ok()) << status.sentence();
    open_ = true;
    journal::Options journal;
    journal.segment_bytes = kSegmentBytes;
    journal.inbox_bytes_max = 64 * 1024;
    journal.by_hand = by_hand;
    journal.on_fatal = [this](const Status& error) { journal_error_ = error.kind(); };
    recovery_ = {};
    status = journal::Journal::Open(files_, journal, recovery_, journal_);
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void Begin(std::uint32_t groups) {
    ASSERT_NO_FATAL_FAILURE(OpenStorage(/*by_hand=*/false));
    thread_ = std::make_unique<HostThread>();
    options_.wake = [thread = thread_.get()] { thread->Wake(); };
    options_.run_io = [this](std::function<void()> task) {
      if (io_refused_ > 0 && io_refused_-- > 0) return false;
      io_.emplace_back(std::move(task));
      return true;
    };
    host_ = std::make_unique<Host>(*journal_, *engine_, no_peers_, options_);
    boards_.clear();
    for (std::uint32_t id = 1; id <= groups; ++id) {
      const Status status = AddGroup(id);
      ASSERT_TRUE(status.ok()) << status.sentence();
    }
    thread_->Start(*host_);
  }

  Status AddGroup(std::uint32_t id) {
    GroupSetup setup;
    setup.config.group = GroupId(id);
    setup.config.self = ReplicaId(1);
    setup.config.boot = {raft::BootNumber(journal_->boot().number), journal_->boot().nonce};
    setup.config.limits.proposed_bytes = proposed_bytes_;
    setup.config.limits.unstored_bytes = kSegmentBytes / 6;
    const ReplicaId members[] = {ReplicaId(1)};
    setup.founding = raft::FoundingMembership(members);
    const auto known = recovery_.groups.find(journal::GroupId(id));
    if (known != recovery_.groups.end()) setup.recovered = &known->second;
    setup.machine = std::make_unique<ListMachine>(boards_[id]);
    setup.may_stall = id == 1;
    return host_->Add(std::move(setup));
  }

  // As a process does that was asked to end.
  void End() {
    if (thread_) thread_->Stop();
    Drop();
  }
  // As a process that is killed: nothing more is submitted, nothing put into the tables.
  void Kill() {
    thread_->Cut();
    Drop();
  }
  void Drop() {
    for (std::thread& thread : io_) thread.join();
    io_.clear();
    if (journal_) journal_->Stop();
    host_.reset();
    thread_.reset();
    journal_.reset();
    engine_.reset();
  }

  // The power goes at this moment: what the disk has now is all that is left.
  void PowerLoss(std::uint64_t seed) {
    files_.SetHook([](disk::MemoryFiles::Step, const std::string&) -> Status {
      return {Status::Kind::kIo, "no power"};
    });
    Kill();
    files_.SetHook(nullptr);
    files_.Crash(disk::MemoryFiles::Survivors::kRandom, seed);
  }

  void Propose(std::uint32_t group, std::uint64_t tag, Urgency urgency = Urgency::kNow) {
    thread_->Post([=](Host& host) {
      const SharedBytes command[] = {Text(std::to_string(tag))};
      EXPECT_EQ(host.Propose(GroupId(group), command, Tag(tag), urgency), raft::Refusal::kNone);
    });
  }
  bool WaitForAnswers(std::uint32_t group, std::size_t count) {
    return Eventually([&] {
      return boards_[group].With([&](Board& board) { return board.answered.size() >= count; });
    });
  }
  bool WaitForLeadership(std::uint32_t group) {
    return Eventually(
        [&] { return boards_[group].With([](Board& board) { return board.leads; }); });
  }
  std::vector<std::string> Applied(std::uint32_t group) {
    return boards_[group].With([](Board& board) { return board.applied; });
  }

  std::filesystem::path folder_;
  HostOptions options_;
  std::size_t proposed_bytes_ = kSegmentBytes / 6;
  disk::MemoryFiles files_;
  NoPeers no_peers_;
  std::unique_ptr<table::Engine> engine_;
  journal::Recovery recovery_;
  std::unique_ptr<journal::Journal> journal_;
  std::map<std::uint32_t, Board> boards_;
  std::unique_ptr<Host> host_;
  std::unique_ptr<HostThread> thread_;
  std::atomic<Status::Kind> journal_error_{Status::Kind::kOk};
  std::vector<std::thread> io_;
  std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};  // on the tables' device
  bool open_ = false;
  std::atomic<int> io_refused_{0};  // so many tasks are not taken at first
};

std::vector<std::string> Numbers(std::uint64_t first, std::uint64_t last) {
  std::vector<std::string> numbers;
  for (std::uint64_t i = first; i <= last; ++i) numbers.push_back(std::to_string(i));
  return numbers;
}

TEST_F(ClusterOfOne, LeadsAtOnceAndAnswersInOrder) {
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 500; ++i) Propose(1, i);
  ASSERT_TRUE(WaitForAnswers(1, 500));
  EXPECT_EQ(Applied(1), Numbers(1, 500));
}

// Together the groups write more than a segment holds, and more than the journal takes at once.
TEST_F(ClusterOfOne, WhatManyGroupsAnswerSurvivesAPowerLoss) {
  constexpr std::uint32_t kGroups = 12;
  Begin(kGroups);
  for (std::uint32_t id = 1; id <= kGroups; ++id) ASSERT_TRUE(WaitForLeadership(id));
  const std::string text(kSegmentBytes / 7, 'x');
  thread_->Post([&text](Host& host) {
    const SharedBytes command[] = {Text(text)};
    for (std::uint32_t id = 1; id <= kGroups; ++id) {
      EXPECT_EQ(host.Propose(GroupId(id), command, Tag(1)), raft::Refusal::kNone);
    }
  });
  for (std::uint32_t id = 1; id <= kGroups; ++id) ASSERT_TRUE(WaitForAnswers(id, 1));
  PowerLoss(1);
  Begin(kGroups);
  for (std::uint32_t id = 1; id <= kGroups; ++id) {
    ASSERT_TRUE(WaitForLeadership(id));
    EXPECT_TRUE(Applied(id) == std::vector{text}) << "group " << id;
  }
}

// A segment has room for the large command of one group, not for those of two.
TEST_F(ClusterOfOne, ARefusedSubmissionDoesNotOutgrowASegment) {
  constexpr std::uint32_t kGroups = 4;
  proposed_bytes_ = kSegmentBytes / 3;
  Begin(kGroups);
  for (std::uint32_t group = 1; group <= kGroups; ++group) ASSERT_TRUE(WaitForLeadership(group));
  struct Gate {
    std::atomic<int> arrived{0};
    std::atomic<int> admitted{0};
  };
  const auto gate = std::make_shared<Gate>();
  files_.SetHook([gate](disk::MemoryFiles::Step step, const std::string&) {
    if (step != disk::MemoryFiles::Step::kSync) return Status();
    const int number = ++gate->arrived;
    Eventually([&] { return gate->admitted >= number; });
    return Status();
  });
  const auto finish_turn = [this] {
    for (int turn = 0; turn < 2; ++turn) {
      const auto done = std::make_shared<std::atomic<bool>>(false);
      thread_->Post([done](Host&) { *done = true; });
      EXPECT_TRUE(Eventually([&] { return done->load(); }));
    }
  };
  // While the journal syncs a small command, it takes one large command and refuses the next.
  Propose(1, 1);
  EXPECT_TRUE(Eventually([&] { return gate->arrived > 0; }));
  thread_->Post([](Host& host) {
    const SharedBytes command[] = {Text(std::string(kSegmentBytes * 3 / 10, 'x'))};
    for (std::uint32_t group = 1; group <= kGroups; ++group) {
      EXPECT_EQ(host.Propose(GroupId(group), command, Tag(2)), raft::Refusal::kNone);
    }
  });
  finish_turn();
  // Now it has room again, and further groups wait with their commands.
  gate->admitted = 1;
  EXPECT_TRUE(Eventually([&] { return gate->arrived > 1; }));
  finish_turn();
  gate->admitted = INT32_MAX;
  for (std::uint32_t group = 1; group <= kGroups; ++group) {
    EXPECT_TRUE(WaitForAnswers(group, group == 1 ? 2 : 1));
  }
}

TEST_F(ClusterOfOne, WhatWasAnsweredIsThereAfterAPowerLoss) {
  std::uint64_t proposed = 0;
  std::vector<std::string> before;
  for (std::uint64_t life = 1; life <= 5; ++life) {
    Begin(3);
    for (std::uint32_t group = 1; group <= 3; ++group) ASSERT_TRUE(WaitForLeadership(group));
    EXPECT_EQ(journal_->boot().number, life);
    const auto found = Applied(2);
    ASSERT_GE(found.size(), before.size());
    EXPECT_TRUE(std::equal(before.begin(), before.end(), found.begin()));
    for (int i = 0; i < 200; ++i) Propose(2, ++proposed);
    ASSERT_TRUE(WaitForAnswers(2, 100));
    // Answered, so it must outlive what comes now; later ones may or may not.
    before = Applied(2);
    PowerLoss(life);
  }
}

TEST_F(ClusterOfOne, ManyGroupsShareTheSyncs) {
  constexpr std::uint32_t kGroups = 40;
  Begin(kGroups);
  for (std::uint32_t group = 1; group <= kGroups; ++group) ASSERT_TRUE(WaitForLeadership(group));
  for (std::uint64_t i = 1; i <= 50; ++i) {
    for (std::uint32_t group = 1; group <= kGroups; ++group) Propose(group, i);
  }
  for (std::uint32_t group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(WaitForAnswers(group, 50));
    EXPECT_EQ(Applied(group), Numbers(1, 50));
  }
  EXPECT_GE(journal_->counters().records.Value(), kGroups * 50u);
}

TEST_F(ClusterOfOne, ACheckpointShortensTheReplayAndFreesTheJournal) {
  options_.checkpoints.young_bytes_max = 300;
  Begin(2);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 400; ++i) {
    Propose(1, i);
    if (i % 50 == 0) {
      ASSERT_TRUE(WaitForAnswers(1, i));
    }
  }
  ASSERT_TRUE(WaitForAnswers(1, 400));
  EXPECT_TRUE(Eventually(
      [&] { return boards_[1].With([](Board& board) { return board.checkpoints >= 1; }); }));
  End();
  Begin(2);
  ASSERT_TRUE(WaitForLeadership(1));
  EXPECT_EQ(Applied(1), Numbers(1, 400));
  EXPECT_LT(boards_[1].With([](Board& board) { return board.replayed; }), 400u);
  Propose(1, 401);
  ASSERT_TRUE(WaitForAnswers(1, 1));
  EXPECT_EQ(Applied(1), Numbers(1, 401));
}

TEST_F(ClusterOfOne, ReclaimingCheckpointsAtOnce) {
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 20; ++i) Propose(1, i);
  ASSERT_TRUE(WaitForAnswers(1, 20));
  thread_->Post([](Host& host) { host.SetReclaimBytes(10); });
  EXPECT_TRUE(
      Eventually([&] { return boards_[1].With([](Board& board) { return board.stored == 20; }); }));
}

TEST_F(ClusterOfOne, WritesWaitForARunningCheckpointWhileTheLogIsTooLarge) {
  options_.checkpoints.young_bytes_max = 10'000;
  options_.checkpoints.stall_bytes = 10'000;
  io_refused_ = INT32_MAX;  // The checkpoint begins, and does not end.
  Begin(2);
  ASSERT_TRUE(WaitForLeadership(1) && WaitForLeadership(2));
  std::uint64_t tag = 0;
  const auto propose = [&](std::uint32_t group, std::size_t bytes) {
    const auto answer = std::make_shared<std::atomic<int>>(-1);
    thread_->Post([answer, group, bytes, own_tag = Tag(++tag)](Host& host) {
      const SharedBytes command[] = {Text(std::string(bytes, 'x'))};
      *answer = host.Propose(GroupId(group), command, own_tag) == raft::Refusal::kNone ? 1 : 0;
    });
    return Eventually([&] { return *answer >= 0; }) && *answer == 1;
  };
  EXPECT_TRUE(propose(1, 11'000));
  EXPECT_TRUE(Eventually([&] { return io_refused_ < INT32_MAX; }));
  EXPECT_FALSE(propose(1, 5000));
  EXPECT_TRUE(propose(1, 10));
  EXPECT_TRUE(propose(2, 5000)) << "a group that may not stall";
  EXPECT_TRUE(WaitForAnswers(2, 1));
  EXPECT_FALSE(propose(1, 10));
  io_refused_ = 0;
  EXPECT_TRUE(Eventually([&] { return propose(1, 5000); }));
  EXPECT_EQ(host_->write_stalls().Value(), 1U);
}

TEST_F(ClusterOfOne, AGroupWithManyDirtyRowsStartsACheckpointAndThenWaitsForIt) {
  options_.checkpoints.group_dirty_bytes = 10'000;
  io_refused_ = INT32_MAX;  // The checkpoint begins, and does not end.
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  std::uint64_t tag = 0;
  const auto propose = [&](std::uint32_t group, std::size_t bytes) {
    const auto answer = std::make_shared<std::atomic<int>>(-1);
    thread_->Post([answer, group, bytes, own_tag = Tag(++tag)](Host& host) {
      const SharedBytes command[] = {Text(std::string(bytes, 'x'))};
      *answer = host.Propose(GroupId(group), command, own_tag) == raft::Refusal::kNone ? 1 : 0;
    });
    return Eventually([&] { return *answer >= 0; }) && *answer == 1;
  };
  EXPECT_TRUE(propose(1, 11'000));
  EXPECT_TRUE(Eventually([&] { return io_refused_ < INT32_MAX; }));
  EXPECT_TRUE(propose(1, 11'000));
  EXPECT_TRUE(Eventually([&] { return host_->young_bytes().Value() >= 22'000; }));
  EXPECT_FALSE(propose(1, 5000));
  EXPECT_TRUE(propose(1, 10));
  io_refused_ = 0;
  EXPECT_TRUE(Eventually([&] { return propose(1, 5000); }));
}

TEST_F(ClusterOfOne, TablesThatAreOlderThanTheJournalAreRefused) {
  options_.checkpoints.young_bytes_max = 1;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 20; ++i) Propose(1, i);
  ASSERT_TRUE(WaitForAnswers(1, 20));
  ASSERT_TRUE(Eventually(
      [&] { return boards_[1].With([](Board& board) { return board.checkpoints >= 1; }); }));
  End();
  std::filesystem::remove_all(folder_ / "tables");
  Begin(0);
  const Status status = AddGroup(1);
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_NE(status.sentence().find("restore a backup"), std::string::npos) << status.sentence();
}

TEST_F(ClusterOfOne, AJournalThatIsLostIsNoticed) {
  options_.checkpoints.young_bytes_max = 1;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  Propose(1, 1);
  ASSERT_TRUE(Eventually(
      [&] { return boards_[1].With([](Board& board) { return board.checkpoints >= 1; }); }));
  End();
  for (const std::string& name : files_.Names()) ASSERT_TRUE(files_.Remove(name).ok());
  Begin(0);
  const Status status = AddGroup(1);
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_NE(status.sentence().find("but not in the journal"), std::string::npos);
}

TEST_F(ClusterOfOne, LeadsBeforeItsFirstTick) {
  options_.tick_ms = 3'600'000;
  Begin(16);
  for (std::uint32_t group = 1; group <= 16; ++group) ASSERT_TRUE(WaitForLeadership(group));
}

TEST_F(ClusterOfOne, AnOrderlyEndLeavesNothingToReplay) {
  Begin(3);
  for (std::uint32_t group = 1; group <= 3; ++group) ASSERT_TRUE(WaitForLeadership(group));
  for (std::uint64_t i = 1; i <= 100; ++i) Propose(1, i);
  for (std::uint64_t i = 1; i <= 100; ++i) Propose(2, i, Urgency::kLazy);
  End();  // what was proposed is done first, lazy or not
  Begin(3);
  for (std::uint32_t group = 1; group <= 3; ++group) ASSERT_TRUE(WaitForLeadership(group));
  EXPECT_EQ(Applied(1), Numbers(1, 100));
  EXPECT_EQ(Applied(2), Numbers(1, 100));
  for (std::uint32_t group = 1; group <= 3; ++group) {
    EXPECT_EQ(boards_[group].With([](Board& board) { return board.replayed; }), 0u);
  }
}

TEST_F(ClusterOfOne, AKilledProcessReplaysTheJournal) {
  Begin(2);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 100; ++i) Propose(1, i);
  ASSERT_TRUE(WaitForAnswers(1, 100));
  Kill();
  Begin(2);
  ASSERT_TRUE(WaitForLeadership(1));
  EXPECT_EQ(Applied(1), Numbers(1, 100));
  EXPECT_EQ(boards_[1].With([](Board& board) { return board.replayed; }), 100u);
}

TEST_F(ClusterOfOne, WhatIsLazyRidesBeforeTheNextUrgentOne) {
  options_.lazy_ms = 3'600'000;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  Propose(1, 1, Urgency::kLazy);
  Propose(1, 2, Urgency::kLazy);
  Propose(1, 3);
  ASSERT_TRUE(WaitForAnswers(1, 3));
  EXPECT_EQ(Applied(1), Numbers(1, 3));
}

TEST_F(ClusterOfOne, WhatIsLazyAloneGoesAfterItsTime) {
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  Propose(1, 1, Urgency::kLazy);
  ASSERT_TRUE(WaitForAnswers(1, 1));
}

TEST_F(ClusterOfOne, ManyLazyOnesAreNotHeldBack) {
  options_.lazy_ms = 3'600'000;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  const std::size_t each = kSegmentBytes / 6 / 16;
  for (std::uint64_t tag = 1; tag <= 4; ++tag) {
    thread_->Post([=](Host& host) {
      const SharedBytes command[] = {Text(std::string(each, 'x'))};
      EXPECT_EQ(host.Propose(GroupId(1), command, Tag(tag), Urgency::kLazy), raft::Refusal::kNone);
    });
  }
  ASSERT_TRUE(WaitForAnswers(1, 3));
}

TEST_F(ClusterOfOne, AnOversizedLazyProposalIsRefusedAndBlocksNoOther) {
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  thread_->Post([this](Host& host) {
    const std::vector<SharedBytes> commands(4, Text(std::string(proposed_bytes_ / 3, 'x')));
    EXPECT_EQ(host.Propose(GroupId(1), commands, Tag(1), Urgency::kLazy), raft::Refusal::kTooLarge);
  });
  Propose(1, 1);
  ASSERT_TRUE(WaitForAnswers(1, 1));
  EXPECT_EQ(Applied(1), Numbers(1, 1));
}

TEST_F(ClusterOfOne, ACheckpointComesByTimeAlone) {
  options_.checkpoints.interval_ms = 50;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  Propose(1, 1);
  ASSERT_TRUE(WaitForAnswers(1, 1));
  // The first one may have come before the entry.
  EXPECT_TRUE(Eventually([&] {
    return boards_[1].With(
        [](Board& board) { return board.checkpoints >= 1 && board.stored == 1; });
  }));
  Kill();
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  EXPECT_EQ(boards_[1].With([](Board& board) { return board.replayed; }), 0u);
}

// With a minute of entries in each log, all of them in one turn took longer than a lease.
TEST_F(ClusterOfOne, ACheckpointLetsGoOfOneLogInATurn) {
  constexpr std::uint32_t kGroups = 4;
  options_.checkpoints.interval_ms = 0;
  Begin(kGroups);
  for (std::uint32_t group = 1; group <= kGroups; ++group) {
    ASSERT_TRUE(WaitForLeadership(group));
    Propose(group, 1);
    ASSERT_TRUE(WaitForAnswers(group, 1));
  }
  std::set<std::uint64_t> seen;
  std::promise<void> over;
  HostThread::Task look = [&](Host& host) {
    seen.insert(host.checkpoint_counters().groups.Value());
    if (host.checkpoint_counters().rounds.Value() != 0) return over.set_value();
    thread_->Post(look);
  };
  thread_->Post(look);
  thread_->Post([](Host& host) { host.HastenCheckpoint(); });
  over.get_future().wait();
  End();
  EXPECT_EQ(seen, (std::set<std::uint64_t>{0, 1, 2, 3, 4}));
}

TEST_F(ClusterOfOne, APoolWithoutAPlaceIsAskedAgain) {
  options_.checkpoints.young_bytes_max = 1;
  io_refused_ = 3;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  Propose(1, 1);
  EXPECT_TRUE(Eventually(
      [&] { return boards_[1].With([](Board& board) { return board.checkpoints >= 1; }); }));
}

TEST_F(ClusterOfOne, ACheckpointWithoutRoomIsMadeWhenThereIsRoom) {
  options_.checkpoints.young_bytes_max = 1;
  options_.checkpoints.retry_ms = 20;
  free_bytes_ = 0;
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  for (std::uint64_t i = 1; i <= 10; ++i) Propose(1, i);
  ASSERT_TRUE(WaitForAnswers(1, 10));
  EXPECT_TRUE(Eventually([&] { return host_->checkpoint_counters().without_room.Value() >= 2; }));
  EXPECT_EQ(host_->checkpoint_counters().blocked.Value(), 1);
  EXPECT_EQ(boards_[1].With([](Board& board) { return board.checkpoints; }), 0u);
  free_bytes_ = UINT64_MAX;
  EXPECT_TRUE(
      Eventually([&] { return boards_[1].With([](Board& board) { return board.stored == 10; }); }));
  EXPECT_TRUE(Eventually([&] { return host_->checkpoint_counters().blocked.Value() == 0; }));
  End();
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  EXPECT_EQ(Applied(1), Numbers(1, 10));
}

TEST_F(ClusterOfOne, AfterBeginStopNothingIsProposed) {
  Begin(1);
  ASSERT_TRUE(WaitForLeadership(1));
  thread_->Post([](Host& host) {
    host.BeginStop();
    const SharedBytes command[] = {Text("late")};
    EXPECT_EQ(host.Propose(GroupId(1), command, Tag(1)), raft::Refusal::kNotLeader);
  });
  End();
}

// Host n has group n + 1. As on a loop, a host gets a turn only if it has asked for one.
class SharedRounds : public ClusterOfOne {
 protected:
  static constexpr std::size_t kLimitBytes = 10'000;

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(OpenStorage(/*by_hand=*/true));
    options_.checkpoints.young_bytes_max = kLimitBytes;
    options_.checkpoints.stall_bytes = 2 * kLimitBytes;
    options_.run_io = [this](std::function<void()> task) { return pool_.TryRun(task); };
    for (std::uint32_t number = 0; number < hosts_.size(); ++number) {
      options_.wake = [this, number] { is_woken_[number] = true; };
      host_ = std::make_unique<Host>(*journal_, *engine_, no_peers_, options_);
      ASSERT_TRUE(AddGroup(number + 1).ok());
      hosts_[number] = std::move(host_);
    }
    for (const auto& host : hosts_) host->ShareCheckpoints({hosts_[0].get(), hosts_[1].get()});
    RunTurns();
    PassInterval();
    FinishIo();
  }
  void TearDown() override { FinishIo(); }

  void RunTurns() {
    for (int round = 0; round < 100; ++round) {
      journal_->Turn();
      bool has_turned = false;
      for (std::size_t number = 0; number < hosts_.size(); ++number) {
        const bool is_due = hosts_[number]->NextTurn().value_or(UINT64_MAX) <= now_ms_;
        if (!std::exchange(is_woken_[number], false) && !is_due) continue;
        hosts_[number]->Turn(now_ms_);
        has_turned = true;
      }
      if (!has_turned) return;
    }
    ADD_FAILURE() << "the hosts spin";
  }
  void FinishIo() {
    while (pool_.RunOne()) RunTurns();
  }
  void PassInterval() {
    now_ms_ += options_.checkpoints.interval_ms;
    RunTurns();
  }
  bool Write(std::uint32_t host, std::size_t bytes) {
    const SharedBytes command[] = {Text(std::string(bytes, 'x'))};
    const raft::Refusal refusal = hosts_[host]->Propose(GroupId(host + 1), command, Tag(0));
    RunTurns();
    return refusal == raft::Refusal::kNone;
  }
  [[nodiscard]] std::size_t CountIoTasks() const { return pool_.queued(); }
  std::vector<std::size_t> CountStored() {
    FinishIo();
    return {boards_[1].stored, boards_[2].stored};
  }

 private:
  disk::IoPool pool_{0};
  std::array<bool, 2> is_woken_{true, true};
  std::array<std::unique_ptr<Host>, 2> hosts_;
  std::uint64_t now_ms_ = 1;
};

TEST_F(SharedRounds, HostsReachALimitTogetherAndTheIdleOneJoins_G9) {
  ASSERT_TRUE(Write(0, kLimitBytes / 2));
  EXPECT_EQ(CountStored(), (std::vector<std::size_t>{0, 0}));
  ASSERT_TRUE(Write(1, kLimitBytes / 2));
  EXPECT_EQ(CountIoTasks(), 1U) << "the hosts take turns";
  EXPECT_EQ(CountStored(), (std::vector<std::size_t>{1, 1}));
}

TEST_F(SharedRounds, AHostWithNothingToWriteStallsWithoutSpinningUntilTheRoundEnds_G9) {
  ASSERT_TRUE(Write(1, 4 * kLimitBytes));
  PassInterval();
  EXPECT_FALSE(Write(0, kLimitBytes));
  EXPECT_EQ(CountStored(), (std::vector<std::size_t>{0, 1}));
  EXPECT_TRUE(Write(0, kLimitBytes));
  EXPECT_EQ(CountStored(), (std::vector<std::size_t>{1, 1}));
  PassInterval();
}

}  // namespace
}  // namespace tern::group
