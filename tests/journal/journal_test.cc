// The journal with its threads: order, push back, lazy and interval submissions, failing syncs,
// full devices, the end.
#include "storage/journal/journal.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <atomic>
#include <filesystem>

#include "storage/disk/real_files.h"
#include "storage/journal/group_log.h"
#include "storage/journal/segment_supply.h"
#include "tests/disk/memory_files.h"

namespace tern::journal {
namespace {

using disk::MemoryFiles;
using Step = MemoryFiles::Step;
constexpr std::chrono::seconds kPatience{60};

// Keeps what it was told, and waits for it.
class Listener : public Owner {
 public:
  void OnDurable(Ticket ticket) override {
    {
      const std::scoped_lock lock(mutex_);
      EXPECT_GT(ticket, durable_);
      durable_ = ticket;
    }
    changed_.notify_all();
  }
  void OnRoom() override {
    {
      const std::scoped_lock lock(mutex_);
      ++rooms_;
    }
    changed_.notify_all();
  }
  [[nodiscard]] Ticket durable() const {
    const std::scoped_lock lock(mutex_);
    return durable_;
  }
  bool WaitFor(Ticket ticket) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kPatience, [&] { return durable_ >= ticket; });
  }
  void WaitForRoom(std::uint64_t seen) {
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(changed_.wait_for(lock, kPatience, [&] { return rooms_ > seen; }));
  }
  [[nodiscard]] std::uint64_t rooms() const {
    const std::scoped_lock lock(mutex_);
    return rooms_;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  Ticket durable_;
  std::uint64_t rooms_ = 0;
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

Options SmallOptions() {
  Options options;
  options.segment_bytes = 128 * 1024;
  options.frame_bytes_max = 64 * 1024;
  options.random_seed = 5;
  options.on_fatal = [](const Status& status) { ADD_FAILURE() << status.sentence(); };
  return options;
}

std::unique_ptr<Journal> OpenJournal(disk::Files& files, const Options& options,
                                     Recovery& recovery) {
  std::unique_ptr<Journal> journal;
  const Status status = Journal::Open(files, options, recovery, journal);
  EXPECT_TRUE(status.ok()) << status.sentence();
  return journal;
}

// One group and its log, for one thread.
class Group {
 public:
  Group(std::uint32_t id, Journal& journal)
      : journal_(journal), log_(GroupLog::Create(GroupId(id), {1}, next_)) {}

  [[nodiscard]] std::size_t next_buffer_bytes() const { return next_.MemoryBytes(); }
  // The next entry in a submission of its own.
  Ticket Submit(std::size_t bytes, bool lazy = false, bool must_sync = false) {
    const std::vector<std::uint8_t> data(bytes, static_cast<std::uint8_t>(log_.Last().raw()));
    const Entry entry{Term(1), log_.Last().Next(), 2, SharedBytes::Copy(data)};
    log_.Append({&entry, 1}, next_);
    next_.ticket = ++ticket_;
    next_.lazy = lazy;
    next_.must_sync = must_sync;
    while (true) {
      const std::uint64_t seen = listener.rooms();
      if (journal_.TrySubmit(listener, next_)) return ticket_;
      ++refusals;
      listener.WaitForRoom(seen);
    }
  }
  void CompactAll() { log_.Compact({log_.Last(), Term(1), {1}}, log_.Last(), next_); }
  [[nodiscard]] const GroupLog& log() const { return log_; }

  Listener listener;
  std::uint64_t refusals = 0;

 private:
  Journal& journal_;
  Submission next_;
  GroupLog log_;
  Ticket ticket_;
};

class JournalOnRealFiles : public testing::Test {
 protected:
  JournalOnRealFiles() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-journal-XXXXXX").string();
    folder_ = mkdtemp(name.data());
    files_ = std::make_unique<disk::RealFiles>(folder_);
  }
  ~JournalOnRealFiles() override { std::filesystem::remove_all(folder_); }

  std::filesystem::path folder_;
  std::unique_ptr<disk::RealFiles> files_;
};

TEST_F(JournalOnRealFiles, KeepsWhatThreeOwnersSubmitAtOnce) {
  constexpr std::uint64_t kEach = 300;
  {
    Recovery nothing;
    const auto journal = OpenJournal(*files_, SmallOptions(), nothing);
    ASSERT_NE(journal, nullptr);
    EXPECT_EQ(journal->boot().number, 1u);
    std::vector<std::unique_ptr<Group>> groups;
    for (std::uint32_t i = 1; i <= 3; ++i) groups.push_back(std::make_unique<Group>(i, *journal));
    std::vector<std::thread> threads;
    for (auto& group : groups) {
      threads.emplace_back([&group] {
        for (std::uint64_t i = 0; i < kEach; ++i) {
          if (i % 50 == 49) group->CompactAll();
          group->Submit(200);
        }
        EXPECT_TRUE(group->listener.WaitFor(Ticket(kEach)));
      });
    }
    for (auto& thread : threads) thread.join();
    EXPECT_EQ(journal->counters().submissions.Value(), 3 * kEach);
    EXPECT_GE(journal->counters().syncs.Value(), 1u);
    journal->Stop();
    EXPECT_EQ(journal->GetState(), State::kStopped);
  }
  Recovery recovery;
  const auto journal = OpenJournal(*files_, SmallOptions(), recovery);
  ASSERT_NE(journal, nullptr);
  EXPECT_EQ(recovery.boot.number, 1u);
  EXPECT_EQ(journal->boot().number, 2u);
  EXPECT_FALSE(recovery.torn_tail);
  ASSERT_EQ(recovery.groups.size(), 3u);
  for (const auto& [id, group] : recovery.groups) {
    const GroupLog log(id, group);
    EXPECT_EQ(log.Last(), Index(kEach));
    EXPECT_EQ(log.At(Index(kEach)).data.size(), 200u);
  }
}

TEST(Journal, WhatArrivesDuringASyncIsTheNextFrame) {
  MemoryFiles files;
  Recovery recovery;
  const auto journal = OpenJournal(files, SmallOptions(), recovery);
  Group group(1, *journal);
  std::atomic<bool> hold{true};
  std::atomic<int> syncs{0};
  files.SetHook([&](Step step, const std::string& name) {
    if (step == Step::kSync && name.ends_with(".seg")) {
      ++syncs;
      while (hold) std::this_thread::yield();
    }
    return Status();
  });
  group.Submit(10);
  ASSERT_TRUE(Eventually([&] { return syncs == 1; }));
  Ticket last;
  for (int i = 0; i < 50; ++i) last = group.Submit(10);
  EXPECT_EQ(group.listener.durable(), Ticket(0));
  hold = false;
  EXPECT_TRUE(group.listener.WaitFor(last));
  EXPECT_EQ(syncs, 2);
  EXPECT_EQ(journal->counters().frames.Value(), 2u);
  files.SetHook(nullptr);
}

TEST(Journal, KeepsFewOfTheBuffersOfABurst) {
  MemoryFiles files;
  Options options = SmallOptions();
  options.segment_bytes = 16U << 20U;
  options.by_hand = true;
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  for (int i = 0; i < 60; ++i) group.Submit(100'000);
  journal->Turn();
  std::size_t reused_bytes = 0;
  for (int i = 0; i < 60; ++i) {
    group.Submit(10);
    reused_bytes += group.next_buffer_bytes();
  }
  EXPECT_GT(reused_bytes, 1U << 20U);
  EXPECT_LE(reused_bytes, 2U << 20U);
  journal->Stop();
}

TEST(Journal, AFullInboxPushesBackAndTellsWhenThereIsRoom) {
  MemoryFiles files;
  Options options = SmallOptions();
  options.inbox_bytes_max = 1000;
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  Ticket last;
  for (int i = 0; i < 200; ++i) last = group.Submit(400);
  EXPECT_TRUE(group.listener.WaitFor(last));
  EXPECT_GT(group.refusals, 0u);
}

TEST(GroupLog, ReleasedDataCountsUntilItIsCompacted) {
  Submission out;
  GroupLog log = GroupLog::Create(GroupId(1), {1}, out);
  const SharedBytes data = SharedBytes::Copy(std::vector<std::uint8_t>(100));
  const std::size_t charge = data.size() + GroupLog::kEntryOverheadBytes;
  const std::vector<Entry> entries = {{Term(1), Index(1), 2, data},
                                      {Term(1), Index(2), 3, data},
                                      {Term(1), Index(3), 2, data},
                                      {Term(1), Index(4), 2, data}};
  log.Append(entries, out);
  log.ReleaseData(Index(2), 2);
  EXPECT_EQ(log.At(Index(1)).data.size(), 0U);
  EXPECT_EQ(log.At(Index(2)).data.size(), data.size());
  EXPECT_EQ(log.Bytes(), 4 * charge);
  log.Compact({Index(1), Term(1), {1}}, Index(1), out);
  log.ReleaseData(Index(3), 2);
  EXPECT_EQ(log.At(Index(3)).data.size(), 0U);
  EXPECT_EQ(log.At(Index(4)).data.size(), data.size());
  EXPECT_EQ(log.Bytes(), 3 * charge);
  log.Compact({Index(4), Term(1), {1}}, Index(4), out);
  EXPECT_EQ(log.Bytes(), 0U);
}

TEST(Journal, LazySubmissionsGoWithTheNextOne) {
  MemoryFiles files;
  Recovery recovery;
  const auto journal = OpenJournal(files, SmallOptions(), recovery);
  Group group(1, *journal);
  group.Submit(10, true);
  group.Submit(10, true);
  const Ticket last = group.Submit(10);
  EXPECT_TRUE(group.listener.WaitFor(last));
  EXPECT_LE(journal->counters().frames.Value(), 2u);
  // Alone they do not wait for ever.
  EXPECT_TRUE(group.listener.WaitFor(group.Submit(10, true)));
}

TEST(Journal, IntervalReportsWhatIsWrittenButSyncsTermsAndVotes) {
  MemoryFiles files;
  Options options = SmallOptions();
  options.sync = SyncMode::kInterval;
  options.interval = std::chrono::hours(1);
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  Ticket last;
  for (int i = 0; i < 10; ++i) {
    last = group.Submit(10);
    ASSERT_TRUE(group.listener.WaitFor(last));
  }
  EXPECT_EQ(journal->counters().syncs.Value(), 0u);
  ASSERT_TRUE(group.listener.WaitFor(group.Submit(10, false, true)));
  EXPECT_EQ(journal->counters().syncs.Value(), 1u);
}

TEST(Journal, IntervalSyncsByItself) {
  MemoryFiles files;
  Options options = SmallOptions();
  options.sync = SyncMode::kInterval;
  options.interval = std::chrono::milliseconds(5);
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  group.Submit(10);
  EXPECT_TRUE(Eventually([&] { return journal->counters().syncs.Value() == 1; }));
}

TEST(Journal, AFailedSyncReportsNothingMoreAndTellsOnce) {
  MemoryFiles files;
  Options options = SmallOptions();
  std::atomic<int> fatal{0};
  options.on_fatal = [&fatal](const Status& status) {
    EXPECT_EQ(status.kind(), Status::Kind::kIo);
    ++fatal;
  };
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  const Ticket first = group.Submit(10);
  ASSERT_TRUE(group.listener.WaitFor(first));
  files.SetHook([](Step step, const std::string& name) -> Status {
    if (step == Step::kSync && name.ends_with(".seg")) return {Status::Kind::kIo, "broken"};
    return {};
  });
  group.Submit(10);
  ASSERT_TRUE(Eventually([&] { return fatal == 1; }));
  EXPECT_EQ(journal->GetState(), State::kFailed);
  group.Submit(10);
  journal->Stop();
  EXPECT_EQ(group.listener.durable(), first);
  EXPECT_EQ(fatal, 1);
  files.SetHook(nullptr);
  files.Crash(MemoryFiles::Survivors::kNone, 1);
  Recovery after;
  ASSERT_TRUE(Recover(files, options.identity, after).ok());
  EXPECT_GE(GroupLog(GroupId(1), after.groups[GroupId(1)]).Last(), Index(1));
}

// The device breaks where segments are made, not where they are written.
TEST(Journal, ASegmentThatCannotBeMadeEndsItWhenItIsNeeded) {
  MemoryFiles files;
  Options options = SmallOptions();
  std::atomic<int> fatal{0};
  options.on_fatal = [&fatal](const Status&) { ++fatal; };
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  files.SetHook([](Step step, const std::string&) -> Status {
    if (step == Step::kMake || step == Step::kRename) return {Status::Kind::kIo, "broken"};
    return {};
  });
  for (int i = 0; i < 1000; ++i) group.Submit(500);
  EXPECT_TRUE(Eventually([&] { return fatal == 1; }));
  journal->Stop();
  EXPECT_EQ(journal->GetState(), State::kFailed);
}

TEST(Journal, AFullDeviceMakesItWaitAndLosesNothing) {
  MemoryFiles files;
  files.SetCapacity(2 * 128 * 1024);
  Recovery recovery;
  const auto journal = OpenJournal(files, SmallOptions(), recovery);
  Group group(1, *journal);
  Ticket last;
  for (int i = 0; i < 600; ++i) last = group.Submit(500);
  ASSERT_TRUE(Eventually([&] { return journal->GetState() == State::kFull; }));
  const Ticket stuck = group.listener.durable();
  EXPECT_LT(stuck, last);
  EXPECT_GT(stuck, Ticket(0));
  files.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(group.listener.WaitFor(last));
  EXPECT_EQ(journal->GetState(), State::kRunning);
  journal->Stop();
  Recovery after;
  ASSERT_TRUE(Recover(files, {}, after).ok());
  EXPECT_EQ(GroupLog(GroupId(1), after.groups[GroupId(1)]).Last(), Index(600));
}

TEST(Journal, ALargeSubmissionWaitsForASegmentOfItsOwnWhichIsNotKept) {
  constexpr std::size_t kLarge = 400 * 1024;
  MemoryFiles files;
  files.SetCapacity(kLarge);
  Options options = SmallOptions();
  options.large_segment_bytes = 1024 * 1024;
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  const auto has_large_file = [&] {
    return std::ranges::any_of(files.Names(), [&](const std::string& name) {
      std::unique_ptr<disk::File> file;
      std::uint64_t bytes = 0;
      return files.Open(name, disk::OpenMode::kRead, file).ok() && file->Size(bytes).ok() &&
             bytes > kLarge;
    });
  };
  const Ticket large = group.Submit(kLarge);
  ASSERT_TRUE(Eventually([&] { return journal->GetState() == State::kFull; }));
  files.SetCapacity(UINT64_MAX);
  ASSERT_TRUE(group.listener.WaitFor(large));
  EXPECT_TRUE(has_large_file());
  EXPECT_GT(journal->counters().disk_bytes.Value(), std::int64_t{kLarge});
  group.Submit(8000);
  group.CompactAll();
  ASSERT_TRUE(group.listener.WaitFor(group.Submit(8000)));
  EXPECT_TRUE(Eventually([&] { return !has_large_file(); }));
  EXPECT_TRUE(
      Eventually([&] { return journal->counters().disk_bytes.Value() < std::int64_t{kLarge}; }));
}

TEST(Journal, APowerFailureWhileALargeSegmentIsMadeLosesNothing) {
  bool completed = false;
  for (std::uint64_t steps = 0; !completed; ++steps) {
    MemoryFiles files;
    std::atomic<bool> failed = false;
    Options options = SmallOptions();
    options.large_segment_bytes = 1024 * 1024;
    options.on_fatal = [&](const Status&) { failed = true; };
    {
      Recovery recovery;
      const auto journal = OpenJournal(files, options, recovery);
      Group group(1, *journal);
      ASSERT_TRUE(group.listener.WaitFor(group.Submit(10)));
      auto taken = std::make_shared<std::atomic<std::uint64_t>>(0);
      files.SetHook([taken, steps](Step, const std::string&) {
        return (*taken)++ < steps ? Status() : Status(Status::Kind::kIo, "cut");
      });
      const Ticket large = group.Submit(200 * 1024);
      ASSERT_TRUE(Eventually([&] { return failed || group.listener.durable() == large; }));
      completed = group.listener.durable() == large;
      journal->Stop();
    }
    files.SetHook({});
    files.Crash(MemoryFiles::Survivors::kRandom, steps);
    Recovery after;
    ASSERT_NE(OpenJournal(files, SmallOptions(), after), nullptr) << steps;
    EXPECT_GE(GroupLog(GroupId(1), after.groups[GroupId(1)]).Last(), Index(completed ? 2 : 1));
  }
}

TEST(Journal, StopsOnAFullDeviceWithoutReportingWhatIsNotThere) {
  MemoryFiles files;
  files.SetCapacity(2 * 128 * 1024);
  Recovery recovery;
  const auto journal = OpenJournal(files, SmallOptions(), recovery);
  Group group(1, *journal);
  for (int i = 0; i < 600; ++i) group.Submit(500);
  ASSERT_TRUE(Eventually([&] { return journal->GetState() == State::kFull; }));
  journal->Stop();
  files.Crash(MemoryFiles::Survivors::kNone, 1);
  Recovery after;
  ASSERT_TRUE(Recover(files, {}, after).ok());
  EXPECT_GE(GroupLog(GroupId(1), after.groups[GroupId(1)]).Last().raw(),
            group.listener.durable().raw());
}

TEST(Journal, ReleasesSegmentsThatNobodyNeeds) {
  constexpr std::size_t kSpares = 5;
  MemoryFiles files;
  Options options = SmallOptions();
  options.spare_bytes_max = kSpares * options.segment_bytes;
  Recovery recovery;
  const auto journal = OpenJournal(files, options, recovery);
  Group group(1, *journal);
  Ticket last;
  for (int i = 0; i < 2000; ++i) {
    if (i % 100 == 99) group.CompactAll();
    last = group.Submit(500);
    if (i % 16 == 0) {
      ASSERT_TRUE(group.listener.WaitFor(last));
    }
  }
  ASSERT_TRUE(group.listener.WaitFor(last));
  journal->Stop();
  EXPECT_GT(journal->counters().bytes.Value(), 8u * 128 * 1024);
  EXPECT_LE(journal->counters().segments.Value(), 3);
  // Those in use, one ahead, the spares, and what came back last.
  EXPECT_TRUE(Eventually([&] { return files.Names().size() <= 3u + 1 + kSpares + 1; }));
}

}  // namespace
}  // namespace tern::journal
