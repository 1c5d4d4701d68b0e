// The journal's writer on a disk that forgets: cut at every step, torn, damaged, full. What was
// reported durable is there, in order, and nothing that was never written.
#include <gtest/gtest.h>

#include <set>

#include "storage/journal/recovery.h"
#include "storage/journal/segment_supply.h"
#include "storage/journal/writer.h"
#include "tests/disk/memory_files.h"
#include "tests/journal/workload.h"

namespace tern::journal {
namespace {

using disk::MemoryFiles;
using Survivors = MemoryFiles::Survivors;
using Step = MemoryFiles::Step;

constexpr std::uint64_t kSmallSegmentBytes = 12 * 1024;
constexpr Identity kIdentity = {7};

EndMark MakeEndMark(MemoryFiles& files, const Identity& cluster = {9}) {
  return {files, {kIdentity, cluster}, std::chrono::milliseconds(0)};
}

Status RecoverUpToMark(MemoryFiles& files, const EndMark& mark, Recovery& recovery) {
  DurableEnd end;
  Status status = mark.Read(end);
  return status.ok() ? Recover(files, kIdentity, recovery, false, end) : status;
}

// One process: recovers, works until the hook stops it, and remembers what was durable.
struct Life {
  Recovery recovery;
  std::unique_ptr<Workload> work;
  std::size_t durable = 0;  // pictures up to here were reported
  Status recovered;
  Status ended;
  bool writes_end_mark = true;  // false: a release before 0.8.0
};

// Syncs after `frames_per_sync` frames, as the journal does in intervals.
void Live(MemoryFiles& files, std::uint64_t seed, std::size_t submissions,
          std::uint64_t frames_per_sync, Life& life) {
  EndMark mark = MakeEndMark(files);
  life.recovered = RecoverUpToMark(files, mark, life.recovery);
  if (!life.recovered.ok()) return;
  life.work = std::make_unique<Workload>(seed, life.recovery.groups);
  InlineSupply supply(
      SegmentMaker(files, kIdentity, kSmallSegmentBytes, life.recovery.spares, seed + 1));
  Writer writer(supply, life.recovery, 64 * 1024, life.writes_end_mark ? &mark : nullptr);
  life.ended = writer.Start({life.recovery.boot.number + 1, seed});
  if (!life.ended.ok()) return;
  std::mt19937_64 random(seed);
  std::size_t made = 0;
  std::uint64_t frames = 0;
  while (made < submissions) {
    std::vector<std::unique_ptr<Submission>> batch;
    for (std::uint64_t i = 0; i <= random() % 4; ++i) batch.push_back(life.work->Next());
    made += batch.size();
    std::vector<Submission*> pointers;
    for (auto& one : batch) pointers.push_back(one.get());
    for (std::size_t done = 0; done < pointers.size();) {
      std::size_t taken = 0;
      life.ended = writer.Write(std::span(pointers).subspan(done), taken);
      if (!life.ended.ok()) return;
      done += taken;
      if (++frames % frames_per_sync != 0) continue;
      life.ended = writer.Sync();
      if (!life.ended.ok()) return;
      life.durable = pointers[done - 1]->ticket.raw();
      writer.ReleaseUnused();
    }
  }
  life.ended = writer.Sync();
  if (life.ended.ok()) life.durable = made;
}

// Lets the first `steps` steps happen and none after it.
MemoryFiles::Hook CutAfter(std::uint64_t steps) {
  auto left = std::make_shared<std::uint64_t>(steps);
  return [left](Step, const std::string&) -> Status {
    if (*left == 0) return {Status::Kind::kIo, "cut"};
    --*left;
    return {};
  };
}

std::uint64_t CountSteps(std::uint64_t seed, std::size_t submissions, std::uint64_t per_sync) {
  MemoryFiles files;
  std::uint64_t steps = 0;
  files.SetHook([&steps](Step, const std::string&) {
    ++steps;
    return Status();
  });
  Life life;
  Live(files, seed, submissions, per_sync, life);
  EXPECT_TRUE(life.ended.ok()) << life.ended.sentence();
  return steps;
}

// What a new process finds is one of the pictures, none before the last one reported.
void ExpectNothingLost(MemoryFiles& files, const Life& life, const std::string& trace) {
  Recovery after;
  const Status status = RecoverUpToMark(files, MakeEndMark(files), after);
  ASSERT_TRUE(status.ok()) << trace << ": " << status.sentence();
  if (!life.work) return;
  const auto found = life.work->Find(after.groups, life.durable);
  ASSERT_TRUE(found.has_value()) << trace << ": reported " << life.durable << " of "
                                 << life.work->pictures().size() - 1;
  ASSERT_GE(after.boot.number, life.recovery.boot.number);
}

void CutEverywhere(std::uint64_t seed, std::size_t submissions, std::uint64_t per_sync) {
  const std::uint64_t steps = CountSteps(seed, submissions, per_sync);
  ASSERT_GT(steps, 50u);
  for (std::uint64_t cut = 0; cut <= steps; ++cut) {
    for (const Survivors survivors : {Survivors::kNone, Survivors::kRandom, Survivors::kAll}) {
      const std::string trace = "seed " + std::to_string(seed) + " cut " + std::to_string(cut) +
                                " survivors " + std::to_string(static_cast<int>(survivors));
      MemoryFiles files;
      files.SetHook(CutAfter(cut));
      Life first;
      Live(files, seed, submissions, per_sync, first);
      files.SetHook(nullptr);
      files.Crash(survivors, seed + cut);
      ExpectNothingLost(files, first, trace);
      if (testing::Test::HasFatalFailure()) return;
    }
  }
}

TEST(CrashOfTheJournal, AtEveryStepLosesNothingThatWasReported) {
  CutEverywhere(1, 40, 1);
}

TEST(CrashOfTheJournal, AtEveryStepLosesNothingReportedWhereManyFramesWaitForASync) {
  CutEverywhere(11, 50, 4);
}

// Many lives on one disk: recycled segments are full of frames that look like what is looked for.
TEST(CrashOfTheJournal, AgainAndAgainOnTheSameDiskLosesNothing) {
  for (std::uint64_t seed = 100; seed < 108; ++seed) {
    MemoryFiles files;
    std::mt19937_64 random(seed);
    std::uint64_t boots = 0;
    for (int turn = 0; turn < 12; ++turn) {
      const std::string trace = "seed " + std::to_string(seed) + " life " + std::to_string(turn);
      Life life;
      life.writes_end_mark = turn % 3 != 1;
      files.SetHook(random() % 8 == 0 ? MemoryFiles::Hook() : CutAfter(10 + random() % 200));
      Live(files, random(), 60, 1 + random() % 3, life);
      files.SetHook(nullptr);
      if (life.recovered.ok()) {
        EXPECT_GE(life.recovery.boot.number, boots) << trace;
        boots = life.recovery.boot.number;
      }
      files.Crash(random() % 4 == 0 ? Survivors::kAll : Survivors::kRandom, random());
      ExpectNothingLost(files, life, trace);
      if (testing::Test::HasFatalFailure()) return;
    }
  }
}

// The system's cache shows what a failed sync did not bring to the disk; whoever builds on it makes
// it durable first.
TEST(CrashOfTheJournal, WhatIsReadAfterAFailedSyncIsMadeDurable) {
  MemoryFiles files;
  Life first;
  std::uint64_t syncs = 0;
  files.SetHook([&syncs](Step step, const std::string& name) -> Status {
    if (step == Step::kSync && name != kEndMarkName && ++syncs == 12)
      return {Status::Kind::kIo, "cannot be synced"};
    return {};
  });
  Live(files, 5, 60, 1, first);
  ASSERT_EQ(first.ended.kind(), Status::Kind::kIo);
  files.SetHook(nullptr);
  // The process ends, the machine does not.
  Recovery second;
  ASSERT_TRUE(Recover(files, kIdentity, second).ok());
  files.Crash(Survivors::kNone, 1);
  Recovery third;
  ASSERT_TRUE(Recover(files, kIdentity, third).ok());
  EXPECT_TRUE(Same(second.groups, third.groups));
}

TEST(CrashOfTheJournal, SegmentsAreRecycledAndTheirOldFramesNeverCount) {
  MemoryFiles files;
  Life life;
  Live(files, 21, 800, 1, life);
  ASSERT_TRUE(life.ended.ok());
  std::size_t segments = 0;
  std::uint64_t highest = 0;
  for (const std::string& name : files.Names()) {
    const auto number = ParseSegmentName(name.substr(sizeof(kJournalFolder)));
    if (!number) continue;
    ++segments;
    highest = std::max(highest, number->raw());
  }
  EXPECT_GT(highest, segments + 5) << "nothing was recycled";
  ExpectNothingLost(files, life, "recycled");
}

// A journal of several segments, ended in order.
std::unique_ptr<Workload> MakeSealed(MemoryFiles& files, std::size_t submissions) {
  Recovery recovery;
  EXPECT_TRUE(Recover(files, kIdentity, recovery).ok());
  InlineSupply supply(SegmentMaker(files, kIdentity, kSmallSegmentBytes, {}, 1));
  Writer writer(supply, recovery, 64 * 1024);
  EXPECT_TRUE(writer.Start({1, 1}).ok());
  auto work = std::make_unique<Workload>(3, Picture());
  for (std::size_t i = 0; i < submissions; ++i) {
    const auto submission = work->Next();
    Submission* const pointers[] = {submission.get()};
    std::size_t taken = 0;
    EXPECT_TRUE(writer.Write(pointers, taken).ok());
    EXPECT_TRUE(writer.Sync().ok());
  }
  EXPECT_TRUE(writer.Seal().ok());
  return work;
}

std::string SegmentFile(std::uint64_t number) {
  return SegmentName(SegmentNumber(number));
}

TEST(DamageOfTheJournal, OfAnyByteIsRefusedOrChangesNothing) {
  MemoryFiles files;
  const auto work = MakeSealed(files, 60);
  ASSERT_TRUE(files.Names().size() >= 2) << "one segment only";
  std::set<Status::Kind> kinds;
  std::size_t refused = 0;
  for (const std::string& name : files.Names()) {
    const auto before = files.Contents(name);
    // Bytes of the header's block beyond the header mean nothing.
    for (std::uint64_t offset = 0; offset < before.size(); offset += offset < 64 ? 1 : 29) {
      files.Flip(name, offset);
      Recovery recovery;
      const Status status = Recover(files, kIdentity, recovery);
      if (status.ok()) {
        ASSERT_TRUE(Same(recovery.groups, work->pictures().back())) << name << " " << offset;
      } else {
        ASSERT_EQ(status.kind(), Status::Kind::kCorrupt) << status.sentence();
        ASSERT_NE(status.sentence().find("memory:journal/"), std::string::npos);
        ASSERT_NE(status.sentence().find("offset"), std::string::npos) << status.sentence();
        ASSERT_NE(status.sentence().find("restore a backup"), std::string::npos);
        ++refused;
      }
      files.SetContents(name, before);
    }
  }
  EXPECT_GT(refused, 300u);
}

TEST(DamageOfTheJournal, AMissingSegmentIsNamed) {
  MemoryFiles files;
  MakeSealed(files, 150);
  ASSERT_TRUE(files.Remove(SegmentFile(2)).ok());
  Recovery recovery;
  const Status status = Recover(files, kIdentity, recovery);
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_NE(status.sentence().find("0000000000000002.seg: is missing"), std::string::npos);
}

// After a power loss, so only the synced mark counts.
TEST(DamageOfTheJournal, TheLossOfTheNewestSegmentIsNamedAfterACrashAtAnyStep) {
  int refusals = 0;
  for (std::uint64_t cut = 0, steps = CountSteps(1, 40, 1); cut <= steps; ++cut) {
    MemoryFiles files;
    files.SetHook(CutAfter(cut));
    Life life;
    Live(files, 1, 40, 1, life);
    files.SetHook(nullptr);
    files.Crash(Survivors::kNone, cut);
    std::string newest;
    for (const std::string& name : files.Names()) {
      if (name.ends_with(".seg")) newest = name;
    }
    if (newest.empty()) continue;
    ASSERT_TRUE(files.Remove(newest).ok());
    Recovery after;
    const Status status = RecoverUpToMark(files, MakeEndMark(files), after);
    if (status.ok()) {
      ASSERT_TRUE(life.work->Find(after.groups, life.durable).has_value()) << "cut " << cut;
    } else {
      ASSERT_NE(status.sentence().find(newest + ": is missing"), std::string::npos)
          << status.sentence();
      ++refusals;
    }
  }
  EXPECT_GT(refusals, 20);
}

TEST(DamageOfTheJournal, AnOlderCopyOfTheNewestSegmentIsRefused) {
  MemoryFiles files;
  std::vector<std::uint8_t> older;
  files.SetHook([&](Step step, const std::string& name) {
    if (step == Step::kWrite && name == SegmentFile(1)) older = files.Contents(name);
    return Status();
  });
  Life life;
  Live(files, 1, 6, 1, life);
  files.SetHook(nullptr);
  ASSERT_FALSE(older.empty());
  files.SetContents(SegmentFile(1), older);
  Recovery recovery;
  const Status status = RecoverUpToMark(files, MakeEndMark(files), recovery);
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_NE(status.sentence().find("1.seg: is an older copy"), std::string::npos);
  Recovery forced;
  EXPECT_TRUE(RecoverUpToMark(files, MakeEndMark(files, {10}), forced).ok()) << "a new cluster";
}

TEST(EndMarkOfTheJournal, IsSyncedOncePerSegment) {
  MemoryFiles files;
  std::uint64_t syncs = 0;
  files.SetHook([&syncs](Step step, const std::string& name) {
    if (step == Step::kSync && name == kEndMarkName) ++syncs;
    return Status();
  });
  Life life;
  Live(files, 21, 200, 1, life);
  DurableEnd end;
  ASSERT_TRUE(MakeEndMark(files).Read(end).ok());
  EXPECT_GT(end.frame.raw(), 4 * end.segment.raw());
  EXPECT_EQ(syncs, end.segment.raw());
}

TEST(DamageOfTheJournal, AShortSegmentIsRefused) {
  MemoryFiles files;
  MakeSealed(files, 150);
  auto bytes = files.Contents(SegmentFile(1));
  bytes.resize(bytes.size() / 2);
  files.SetContents(SegmentFile(1), bytes);
  Recovery recovery;
  EXPECT_EQ(Recover(files, kIdentity, recovery).kind(), Status::Kind::kCorrupt);
}

TEST(DamageOfTheJournal, NothingIsChangedByARefusal) {
  MemoryFiles files;
  MakeSealed(files, 150);
  files.Flip(SegmentFile(1), kSegmentHeaderBytes + 60);
  std::uint64_t steps = 0;
  files.SetHook([&steps](Step step, const std::string& name) {
    if (step != Step::kSyncFolder || !name.empty()) ++steps;
    return Status();
  });
  Recovery recovery;
  EXPECT_EQ(Recover(files, kIdentity, recovery).kind(), Status::Kind::kCorrupt);
  EXPECT_EQ(steps, 0u);
}

TEST(ForeignJournal, OfAnotherDirectoryIsRefused) {
  MemoryFiles files;
  MakeSealed(files, 20);
  Recovery recovery;
  const Status status = Recover(files, Identity{8}, recovery);
  EXPECT_EQ(status.kind(), Status::Kind::kNotOurs);
  EXPECT_NE(status.sentence().find("belongs to another data directory"), std::string::npos);
}

TEST(FullDevice, RefusesTheNextSegmentAndGoesOnWhenThereIsRoom) {
  MemoryFiles files;
  Recovery recovery;
  ASSERT_TRUE(Recover(files, kIdentity, recovery).ok());
  InlineSupply supply(SegmentMaker(files, kIdentity, kSmallSegmentBytes, {}, 1));
  files.SetCapacity(2 * kSmallSegmentBytes + 100);
  Writer writer(supply, recovery, 64 * 1024);
  ASSERT_TRUE(writer.Start({1, 1}).ok());
  Workload work(9, Picture());
  std::size_t refusals = 0;
  for (int i = 0; i < 200; ++i) {
    const auto submission = work.Next();
    Submission* const pointers[] = {submission.get()};
    std::size_t taken = 0;
    Status status = writer.Write(pointers, taken);
    if (status.kind() == Status::Kind::kFull) {
      ++refusals;
      EXPECT_EQ(writer.Write(pointers, taken).kind(), Status::Kind::kFull);
      files.SetCapacity(UINT64_MAX);
      status = writer.Write(pointers, taken);
    }
    ASSERT_TRUE(status.ok()) << status.sentence();
    ASSERT_TRUE(writer.Sync().ok());
  }
  EXPECT_EQ(refusals, 1u);
  Recovery after;
  ASSERT_TRUE(Recover(files, kIdentity, after).ok());
  EXPECT_TRUE(Same(after.groups, work.pictures().back()));
}

}  // namespace
}  // namespace tern::journal
