#include "cluster/raft/log.h"

#include <gtest/gtest.h>

#include <random>

#include "tests/raft/log_contract.h"
#include "tests/raft/memory_log.h"
#include "tests/support/seed.h"

namespace tern::raft {
namespace {

// A log on a disk, with the host's part of the work.
class LogTest : public ::testing::Test {
 protected:
  explicit LogTest(Limits limits = {}) : limits_(limits) { Open(LogIndex(0), LogIndex(0)); }

  void Open(LogIndex commit, LogIndex applied) {
    log_ = std::make_unique<Log>(disk_, limits_, commit, applied);
  }
  void Append(std::uint64_t term, std::uint64_t first, std::uint64_t last) {
    std::vector<Entry> entries;
    for (std::uint64_t i = first; i <= last; ++i) entries.push_back(MakeEntry(term, i, "d"));
    log_->Append(entries);
  }
  // Hands over what is new, writes and syncs it.
  void Store() {
    StoreBatch batch;
    batch.number = StoreNumber(++number_);
    batch.entries = log_->TakeUnhanded();
    const auto [index, term] = log_->HandedEnd();
    disk_.Write(batch);
    disk_.Sync();
    log_->StoredThrough(index, term);
  }
  std::vector<std::uint64_t> Terms() {
    std::vector<std::uint64_t> terms;
    for (LogIndex i = log_->First(); i <= log_->Last(); ++i) {
      terms.push_back(log_->TermAt(i)->raw());
    }
    return terms;
  }

  Limits limits_;
  MemoryLog disk_;
  std::unique_ptr<Log> log_;
  std::uint64_t number_ = 0;
};

TEST_F(LogTest, EntriesAreStableOnlyWhenTheyAreStored) {
  Append(1, 1, 3);
  EXPECT_EQ(log_->Last(), LogIndex(3));
  EXPECT_EQ(log_->Stable(), LogIndex(0));
  EXPECT_GT(log_->UnstoredBytes(), 0u);
  Store();
  EXPECT_EQ(log_->Stable(), LogIndex(3));
  EXPECT_EQ(log_->UnstoredBytes(), 0u);
  EXPECT_FALSE(log_->HasUnhanded());
}

TEST_F(LogTest, AReportAboutReplacedEntriesIsIgnored) {
  Append(1, 1, 4);
  (void)log_->TakeUnhanded();
  const auto [index, term] = log_->HandedEnd();
  const Entry other = MakeEntry(2, 3, "x");
  EXPECT_EQ(log_->Merge(LogIndex(2), {&other, 1}), LogIndex(3));
  log_->StoredThrough(index, term);
  EXPECT_EQ(log_->Stable(), LogIndex(0));
  Append(2, 4, 4);
  log_->StoredThrough(index, term);  // index 4 exists again, in another term
  EXPECT_EQ(log_->Stable(), LogIndex(0));
}

// Paper 5.3: "if an existing entry conflicts with a new one, delete it and all that follow it".
TEST_F(LogTest, MergeCutsOnlyAtAConflict) {
  Append(1, 1, 5);
  Store();
  const std::vector<Entry> known{MakeEntry(1, 2), MakeEntry(1, 3)};
  EXPECT_EQ(log_->Merge(LogIndex(1), known), std::nullopt);
  EXPECT_EQ(log_->Last(), LogIndex(5)) << "a late append takes nothing away";
  const std::vector<Entry> other{MakeEntry(1, 3), MakeEntry(2, 4)};
  EXPECT_EQ(log_->Merge(LogIndex(2), other), LogIndex(4));
  EXPECT_EQ(Terms(), (std::vector<std::uint64_t>{1, 1, 1, 2}));
  EXPECT_EQ(log_->Stable(), LogIndex(3)) << "what was cut off is durable no more";
}

TEST_F(LogTest, CommittedEntriesAreNeverReplaced) {
  Append(1, 1, 5);
  log_->CommitTo(LogIndex(4));
  const Entry other = MakeEntry(2, 4);
  EXPECT_DEATH((void)log_->Merge(LogIndex(3), {&other, 1}), "never replaced");
}

TEST_F(LogTest, CommitNeverGoesBackOrBeyondTheEnd) {
  Append(1, 1, 5);
  EXPECT_TRUE(log_->CommitTo(LogIndex(4)));
  EXPECT_FALSE(log_->CommitTo(LogIndex(2)));
  EXPECT_EQ(log_->Committed(), LogIndex(4));
  EXPECT_DEATH((void)log_->CommitTo(LogIndex(6)), "only entries that are here");
}

// ATTACKS 39: only what is durable here is applied here.
TEST_F(LogTest, OnlyDurableEntriesAreHandedOutToBeApplied) {
  Append(1, 1, 5);
  log_->CommitTo(LogIndex(5));
  EXPECT_FALSE(log_->HasToApply());
  Store();
  ASSERT_TRUE(log_->HasToApply());
  std::vector<Entry> out;
  EXPECT_EQ(log_->TakeToApply(out), ReadStatus::kOk);
  EXPECT_EQ(out.size(), 5u);
  EXPECT_FALSE(log_->HasToApply()) << "each entry once";
}

TEST_F(LogTest, ReportsAboutApplyingKeepTheOrder) {
  Append(1, 1, 5);
  log_->CommitTo(LogIndex(5));
  Store();
  std::vector<Entry> out;
  (void)log_->TakeToApply(out);
  log_->AppliedThrough(LogIndex(3));
  EXPECT_DEATH(log_->AppliedThrough(LogIndex(2)), "never goes back");
  EXPECT_DEATH(log_->AppliedThrough(LogIndex(6)), "only what was handed out");
}

TEST_F(LogTest, UpToDateMeansNewerTermOrNotShorter) {
  Append(1, 1, 2);
  Append(3, 3, 4);
  EXPECT_TRUE(log_->IsUpToDate(LogIndex(4), Term(3)));
  EXPECT_TRUE(log_->IsUpToDate(LogIndex(1), Term(4)));
  EXPECT_FALSE(log_->IsUpToDate(LogIndex(3), Term(3)));
  EXPECT_FALSE(log_->IsUpToDate(LogIndex(99), Term(2)));
}

TEST_F(LogTest, TheLastPossibleMatchSkipsWholeTerms) {
  Append(1, 1, 3);
  Append(4, 4, 6);
  EXPECT_EQ(log_->LastPossibleMatch(LogIndex(6), Term(2)), LogIndex(3));
  EXPECT_EQ(log_->LastPossibleMatch(LogIndex(5), Term(4)), LogIndex(5));
  EXPECT_EQ(log_->LastPossibleMatch(LogIndex(90), Term(9)), LogIndex(6));
  EXPECT_EQ(log_->LastPossibleMatch(LogIndex(6), Term(0)), LogIndex(0));
}

TEST_F(LogTest, ASnapshotReplacesEverything) {
  Append(1, 1, 5);
  Store();
  log_->Restore(LogIndex(20), Term(3));
  EXPECT_EQ(log_->First(), LogIndex(21));
  EXPECT_EQ(log_->Last(), LogIndex(20));
  EXPECT_EQ(log_->LastTerm(), Term(3));
  EXPECT_EQ(log_->Committed(), LogIndex(20));
  EXPECT_EQ(log_->TermAt(LogIndex(5)), std::nullopt) << "the disk still shows the old log";
  Append(3, 21, 22);
  log_->CommitTo(LogIndex(22));
  StoreBatch batch;
  batch.number = StoreNumber(9);
  batch.snapshot = SnapshotMeta{LogIndex(20), Term(3), {}};
  batch.entries = log_->TakeUnhanded();
  disk_.Write(batch);
  disk_.Sync();
  log_->StoredThrough(LogIndex(22), Term(3));
  EXPECT_EQ(log_->Stable(), LogIndex(22));
  EXPECT_FALSE(log_->HasToApply()) << "the state machine has not restored yet";
  log_->AppliedThrough(LogIndex(20));
  EXPECT_TRUE(log_->HasToApply());
  EXPECT_DEATH(log_->Restore(LogIndex(22), Term(3)), "newer committed");
}

// The state machine gets the state of a place further on while the log stays as it is.
TEST_F(LogTest, WhereApplyIsHeldItGoesOnBehindTheStateThatIsReported) {
  Append(1, 1, 6);
  Store();
  log_->CommitTo(LogIndex(5));
  std::vector<Entry> out;
  EXPECT_EQ(log_->TakeToApply(out), ReadStatus::kOk);
  EXPECT_DEATH(log_->HoldApply(), "between two entries");
  log_->AppliedThrough(LogIndex(5));
  Open(LogIndex(5), LogIndex(2));
  log_->HoldApply();
  EXPECT_FALSE(log_->HasToApply());
  EXPECT_DEATH(log_->AppliedThrough(LogIndex(6)), "committed entries");
  log_->AppliedThrough(LogIndex(4));
  EXPECT_FALSE(log_->ApplyHeld());
  EXPECT_EQ(log_->Applied(), LogIndex(4));
  ASSERT_TRUE(log_->HasToApply());
  out.clear();
  EXPECT_EQ(log_->TakeToApply(out), ReadStatus::kOk);
  ASSERT_EQ(out.size(), 1u);
  EXPECT_EQ(out[0].index, LogIndex(5));
  log_->AppliedThrough(LogIndex(5));
  // A snapshot is another state already.
  log_->HoldApply();
  log_->Restore(LogIndex(20), Term(3));
  EXPECT_FALSE(log_->ApplyHeld());
}

TEST_F(LogTest, ReadStopsAtTheLimits) {
  Append(1, 1, 9);
  std::vector<Entry> out;
  EXPECT_EQ(log_->Read(LogIndex(2), LogIndex(9), 1, 100, out), ReadStatus::kOk);
  EXPECT_EQ(out.size(), 1u) << "at least one";
  out.clear();
  EXPECT_EQ(log_->Read(LogIndex(2), LogIndex(9), 1 << 20, 3, out), ReadStatus::kOk);
  EXPECT_EQ(out.size(), 3u);
}

TEST_F(LogTest, ReadSaysWhatIsCompactedOrPending) {
  Append(1, 1, 6);
  log_->CommitTo(LogIndex(6));
  Store();
  std::vector<Entry> out;
  (void)log_->TakeToApply(out);
  log_->AppliedThrough(LogIndex(6));
  disk_.Compact({LogIndex(5), Term(1), {}}, LogIndex(3));
  out.clear();
  EXPECT_EQ(log_->Read(LogIndex(3), LogIndex(6), 1 << 20, 9, out), ReadStatus::kCompacted);
  log_->DropCache();
  EXPECT_EQ(log_->WindowBytes(), 0u);
  disk_.SetPending(true);
  EXPECT_EQ(log_->Read(LogIndex(4), LogIndex(6), 1 << 20, 9, out), ReadStatus::kPending);
  EXPECT_TRUE(out.empty());
  disk_.SetPending(false);
  EXPECT_EQ(log_->Read(LogIndex(4), LogIndex(6), 1 << 20, 9, out), ReadStatus::kOk);
  EXPECT_EQ(out.size(), 3u);
}

class SmallLogTest : public LogTest {
 protected:
  static Limits Small() {
    Limits limits;
    limits.cache_bytes = 3 * MakeEntry(1, 1, "d").Bytes();
    limits.apply_bytes = 2 * MakeEntry(1, 1, "d").Bytes();
    return limits;
  }
  SmallLogTest() : LogTest(Small()) {}
};

TEST_F(SmallLogTest, TheWindowKeepsNoMoreDurableEntriesThanItsLimit) {
  Append(1, 1, 10);
  Store();
  EXPECT_EQ(log_->WindowBytes(), limits_.cache_bytes);
  Append(1, 11, 12);
  EXPECT_EQ(log_->WindowBytes() - log_->UnstoredBytes(), limits_.cache_bytes);
  EXPECT_EQ(log_->TermAt(LogIndex(1)), Term(1)) << "the rest is read from the disk";
}

TEST_F(SmallLogTest, WhatIsBeingAppliedIsBounded) {
  Append(1, 1, 9);
  log_->CommitTo(LogIndex(9));
  Store();
  std::vector<Entry> out;
  (void)log_->TakeToApply(out);
  EXPECT_EQ(out.size(), 2u);
  EXPECT_FALSE(log_->HasToApply()) << "the state machine must report first";
  log_->AppliedThrough(LogIndex(2));
  (void)log_->TakeToApply(out);
  EXPECT_EQ(out.size(), 4u);
}

TEST_F(SmallLogTest, AFetchFromDiskIsWaitedFor) {
  Append(1, 1, 9);
  log_->CommitTo(LogIndex(9));
  Store();
  disk_.SetPending(true);
  std::vector<Entry> out;
  EXPECT_EQ(log_->TakeToApply(out), ReadStatus::kPending);
  EXPECT_FALSE(log_->HasToApply()) << "no busy waiting";
  disk_.SetPending(false);
  log_->Readable();
  EXPECT_EQ(log_->TakeToApply(out), ReadStatus::kOk);
  EXPECT_EQ(out.front().index, LogIndex(1));
}

// Random appends, merges, stores and cuts against a plain vector of terms.
TEST_F(SmallLogTest, AgreesWithAVector) {
  const unsigned seed = TestSeed();
  SCOPED_TRACE(::testing::Message() << "seed " << seed);
  std::mt19937 random(seed);
  std::vector<std::uint64_t> model;  // term of index i+1
  std::uint64_t term = 1;
  std::uint64_t committed = 0;
  std::uint64_t handed_out = 0;
  for (int step = 0; step < 4000; ++step) {
    switch (random() % 6) {
      case 0: {
        const std::uint64_t count = 1 + random() % 4;
        Append(term, model.size() + 1, model.size() + count);
        model.insert(model.end(), count, term);
        break;
      }
      case 1: {  // a new leader replaces an uncommitted tail
        ++term;
        const std::uint64_t at = committed + random() % (model.size() - committed + 1);
        std::vector<Entry> entries;
        for (std::uint64_t i = 1; i <= 1 + random() % 3; ++i) {
          entries.push_back(MakeEntry(term, at + i, "d"));
        }
        (void)log_->Merge(LogIndex(at), entries);
        model.resize(at);
        model.insert(model.end(), entries.size(), term);
        break;
      }
      case 2:
        Store();
        break;
      case 3:
        if (committed < model.size()) ++committed;
        (void)log_->CommitTo(LogIndex(committed));
        break;
      case 4: {
        if (!log_->HasToApply()) break;
        std::vector<Entry> out;
        ASSERT_EQ(log_->TakeToApply(out), ReadStatus::kOk);
        for (const Entry& entry : out) {
          ASSERT_EQ(entry.index.raw(), ++handed_out);
          ASSERT_EQ(entry.term.raw(), model[entry.index.raw() - 1]);
          ASSERT_LE(handed_out, committed);
        }
        log_->AppliedThrough(LogIndex(handed_out));
        break;
      }
      case 5: {
        if (handed_out < 3 || random() % 4 != 0) break;
        const LogIndex at(handed_out);
        disk_.Compact({at, *log_->TermAt(at), {}}, LogIndex(handed_out - 2));
        break;
      }
      default:
        break;
    }
    ASSERT_EQ(log_->Last().raw(), model.size());
    for (LogIndex i = log_->First(); i <= log_->Last(); ++i) {
      ASSERT_EQ(log_->TermAt(i)->raw(), model[i.raw() - 1]);
    }
    ASSERT_LE(log_->Stable(), log_->Last());
  }
}

}  // namespace
}  // namespace tern::raft
