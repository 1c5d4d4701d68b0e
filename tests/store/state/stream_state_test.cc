// A shard's streams against a list of their records, through checkpoints and restarts.

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>

#include "broker/store/state/shard.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

class StreamModel : public testing::Test {
 protected:
  static constexpr streams::PartitionKey kKey{1, 2};
  static constexpr table::ShardId kShardId{1};

  struct Kept {
    streams::Position position;
    std::string topic;
    std::string payload;

    bool operator==(const Kept&) const = default;
  };

  bool Apply(const EntryFields& fields) {
    Applied applied;
    EXPECT_TRUE(shard->Apply(EncodeEntry({now_ms, fields}), applied).ok());
    return applied.outcome == Applied::Outcome::kDone;
  }
  static AppendEntry MakeAppend(std::string_view topic, std::string_view payload) {
    AppendEntry entry{.targets = {kKey}};
    entry.message.topic = topic;
    entry.message.payload = AsBytes(payload);
    return entry;
  }
  void Append() {
    now_ms += random() % 2;
    const std::size_t size = random() % 300 == 0 ? 600'000 : random() % 3000;
    // The leader's clock may go back.
    const std::uint64_t clock_us = now_ms * 1000 - random() % 3000;
    const Kept& kept =
        model.emplace_back(Kept{{end.offset, end.bytes, std::max(clock_us, end.time_us), now_ms},
                                random() % 2 == 0 ? "a" : "b",
                                std::string(size, static_cast<char>(random()))});
    end = {end.offset + 1, end.bytes + 52 + size, kept.position.time_us + 1, now_ms};
    AppendEntry entry = MakeAppend(kept.topic, kept.payload);
    entry.time_us = clock_us;
    Apply(entry);
  }
  void BeginCheckpoint(bool commits = true) {
    table::Batch batch = tables.engine().NewBatch(kShardId);
    shard->Checkpoint(batch);
    EXPECT_TRUE(!commits || tables.engine().Commit(std::move(batch)).ok());
  }
  void Restart() {
    BeginCheckpoint();
    shard->CheckpointDone(true);
    EXPECT_EQ(shard->streams().dirty_bytes(), 0U);
    const std::uint64_t hash = shard->Hash();
    shard = std::make_unique<Shard>(ShardLimits());
    ASSERT_TRUE(shard->Load(tables.engine(), kShardId).ok());
    EXPECT_EQ(shard->Hash(), hash);
  }
  Status RunScan(StreamScan& scan) {
    const StreamLog& log = shard->streams().GetLog(kKey);
    Status status;
    for (std::uint64_t stored_end = 0; status.ok() && (stored_end = log.Scan(scan)) != 0;) {
      status = ReadStoredBlocks(tables.engine(), kShardId, stored_end, scan);
    }
    return status;
  }
  std::map<std::uint64_t, std::string> ReadEncoded(std::vector<std::uint64_t> offsets = {}) {
    std::map<std::uint64_t, std::string> records;
    const bool is_listed = !offsets.empty();
    for (streams::Position from; from.offset < end.offset && (!is_listed || !offsets.empty());) {
      StreamScan scan({.key = kKey, .from = {from.offset}, .includes_hidden = true}, offsets, 0);
      EXPECT_TRUE(RunScan(scan).ok());
      streams::Record record;
      for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
        records[record.position.offset] = AsText(record.encoded);
      }
      from = scan.next();
      std::erase_if(offsets, [&from](std::uint64_t offset) { return offset < from.offset; });
    }
    return records;
  }
  bool Keep(const std::string& encoded) {
    AppendEntry entry = MakeAppend("a", encoded);
    entry.cause = AppendEntry::Cause::kKeep;
    return Apply(entry);
  }
  std::size_t CountBlockRows() {
    std::size_t rows = 0;
    const auto count = [&rows](auto, auto) {
      ++rows;
      return Status();
    };
    EXPECT_TRUE(tables.engine().Scan(kShardId, table::Table::kStreamBlocks, count).ok());
    return rows;
  }
  void CheckRead() {
    const streams::Position at = model[random() % model.size()].position;
    const std::array<streams::Position, 5> bounds = {{{},
                                                      {.offset = at.offset},
                                                      {.bytes = at.bytes / 2 * 2},
                                                      {.time_us = at.time_us},
                                                      {.shard_ms = at.shard_ms}}};
    streams::call::Read read{kKey, bounds[random() % 5], at.offset + random() % 40, "a", 8};
    std::vector<std::uint64_t> offsets;
    if (random() % 4 == 0) {
      read = {kKey};
      offsets = {at.offset / 2, at.offset + 1, at.offset + 2, at.offset + 70};
    }
    StreamScan scan(read, offsets, 0);
    ASSERT_TRUE(RunScan(scan).ok());
    std::vector<Kept> got;
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
      got.push_back({record.position, std::string(record.message.topic),
                     std::string(AsText(record.message.payload))});
    }
    // A large record ends a page.
    const std::uint64_t before =
        scan.scanned_bytes() > 500'000 ? scan.next().offset : read.before_offset;
    std::vector<Kept> expected;
    for (const Kept& kept : model) {
      const bool is_wanted = offsets.empty()
                                 ? kept.position.Reaches(read.from) && kept.topic == "a"
                                 : std::ranges::count(offsets, kept.position.offset) != 0;
      if (is_wanted && kept.position.offset < before && expected.size() < 8)
        expected.push_back(kept);
    }
    ASSERT_TRUE(got == expected) << got.size() << " and " << expected.size() << " at " << at.offset;
  }

  TableRig tables;
  std::unique_ptr<Shard> shard = std::make_unique<Shard>(ShardLimits());
  std::deque<Kept> model;
  streams::Position end;
  std::mt19937_64 random{1};
  std::uint64_t now_ms = 1000;
};

TEST_F(StreamModel, ReadsFindEachPosition) {
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    const bool is_durable = random() % 3 != 0;
    BeginCheckpoint(is_durable || random() % 2 == 0);
    for (std::uint64_t left = 1 + random() % 80; left > 0; --left) Append();
    if (random() % 8 == 0) {
      for (std::uint64_t left = random() % model.size(); left > 0; --left) model.pop_front();
      Apply(TrimStreamEntry{kKey, model.front().position});
    }
    shard->CheckpointDone(is_durable);
    if (random() % 6 == 0) Restart();
    for (int read = 0; read < 15; ++read) CheckRead();
  }
  Apply(DropStreamEntry{kKey.id});
  Restart();
  EXPECT_EQ(CountBlockRows(), 0U);
}

TEST_F(StreamModel, KeptRecordsLastAsLongAsTheirJobs) {
  constexpr streams::PartitionKey kQueue{2, 2};
  Apply(StartQueueEntry{kQueue, kKey.id});
  std::map<std::uint64_t, std::string> jobs;
  for (int round = 0; round < 40 && !HasFailure(); ++round) {
    const bool is_durable = random() % 3 != 0;
    BeginCheckpoint(is_durable || random() % 2 == 0);
    SettleEntry settle{kQueue};
    for (std::uint64_t left = 1 + random() % 20; left > 0; --left) {
      settle.opened.push_back(end.offset);
      Append();
    }
    settle.next_offset = end.offset;
    jobs.merge(ReadEncoded(settle.opened));
    for (const auto& [offset, encoded] : jobs) {
      if (random() % 3 == 0) settle.finished.push_back(offset);
    }
    for (const std::uint64_t offset : settle.finished) jobs.erase(offset);
    Apply(settle);
    const std::uint64_t first = shard->streams().GetLog(kKey).first().offset;
    if (random() % 2 == 0 && std::distance(jobs.lower_bound(first), jobs.end()) > 1) {
      EXPECT_FALSE(Keep(jobs.rbegin()->second)) << "it would trim an open job";
      for (const auto& [offset, encoded] : jobs) EXPECT_EQ(Keep(encoded), offset >= first);
      EXPECT_EQ(ReadEncoded().size(), jobs.size() + end.offset - 1 - jobs.rbegin()->first);
    }
    shard->CheckpointDone(is_durable);
    if (random() % 5 == 0) Restart();
    const std::map<std::uint64_t, std::string> all = ReadEncoded();
    EXPECT_TRUE(std::ranges::includes(all, jobs));
  }
  ASSERT_FALSE(shard->streams().GetLog(kKey).kept().empty());
  Apply(StartQueueEntry{kQueue, kKey.id, streams::kNever});
  Apply(TrimStreamEntry{kKey, end});
  Restart();
  EXPECT_EQ(CountBlockRows(), 0U);
}

TEST_F(StreamModel, RemovedRecordsSurviveARestartUntilTheyAreTrimmed) {
  for (int i = 0; i < 200; ++i) Append();
  RemoveRecordsEntry entry{kKey, {150, 150, 200}};
  for (std::uint64_t offset = 0; offset < 130; ++offset) entry.offsets.push_back(offset);
  Apply(entry);
  Restart();
  const StreamLog& log = shard->streams().GetLog(kKey);
  EXPECT_EQ(log.removed_count(), 131U);
  EXPECT_EQ(log.SkipRemoved(), 130U);
  Apply(TrimStreamEntry{kKey, model[129].position});
  EXPECT_EQ(log.removed_count(), 2U);
  EXPECT_TRUE(log.IsRemoved(129) && log.IsRemoved(150));
}

TEST_F(StreamModel, AnUpgradeFreesTheTimesAndCountsOnlyLaterDowntime) {
  const auto append_at = [this](std::uint64_t time_us) {
    AppendEntry entry = MakeAppend("a", "x");
    entry.time_us = time_us;
    Apply(entry);
    end = shard->streams().GetLog(kKey).end();
    const std::string encoded = ReadEncoded().rbegin()->second;
    streams::Record record;
    auto bytes = AsBytes(encoded);
    EXPECT_TRUE(streams::TakeRecord(bytes, record));
    return std::pair(record.GetTimeUs(), record.position.shard_ms);
  };
  Apply(ClockEntry{0, 7000});
  append_at(900'000'000);
  EXPECT_EQ(append_at(5), std::pair(std::uint64_t{900'000'001}, now_ms));
  Apply(UpgradeStreamsEntry{});
  Apply(ClockEntry{0, 7500});
  Apply(UpgradeStreamsEntry{});
  EXPECT_EQ(append_at(6), std::pair(std::uint64_t{6}, now_ms + 500));
  Restart();
  EXPECT_EQ(append_at(6), std::pair(std::uint64_t{7}, now_ms + 500));
  EXPECT_EQ(end.time_us, 900'000'004U);
}

TEST_F(StreamModel, AMissingBlockIsAnErrorAndNoGap) {
  for (int i = 0; i < 100; ++i) Append();
  Restart();
  table::Batch batch = tables.engine().NewBatch(kShardId);
  batch.DeleteRange(table::Table::kStreamBlocks, {},
                    table::NumberKey(1) + table::NumberKey(2) + table::NumberKey(50));
  ASSERT_TRUE(tables.engine().Commit(std::move(batch)).ok());
  StreamScan scan({kKey}, {}, 0);
  EXPECT_EQ(RunScan(scan).kind(), Status::Kind::kCorrupt);
}

TEST_F(StreamModel, NoRepeatedEntryAppendsTwice) {
  const auto apply_twice = [this](const AppendEntry& entry) {
    EXPECT_TRUE(Apply(entry));
    Restart();
    EXPECT_FALSE(Apply(entry));
  };
  AppendEntry publish = MakeAppend("a", "x");
  publish.source = {SourceId(1), 7, 1};
  apply_twice(publish);
  AppendEntry entry = MakeAppend("a", "x");
  entry.cause = AppendEntry::Cause::kImport;
  entry.time_us = 5;
  apply_twice(entry);
  Apply(StartQueueEntry{{2, 2}, 1});
  Apply(SettleEntry{{2, 2}, 2, {0, 1}, {{1, 4}}});
  apply_twice({entry.message, {{3, 2}}, {}, 0, 9, AppendEntry::Cause::kDeadLetter, 2, {1}});
  apply_twice({entry.message, {kKey}, {}, 0, 9, AppendEntry::Cause::kRetry, 3, {1}, 2});
  EXPECT_EQ(shard->streams().GetLog(kKey).end().offset, 3U);
  EXPECT_EQ(shard->streams().FindQueue({2, 2})->ListJobs(), (std::vector<streams::Job>{{1, 4}}));
}

}  // namespace
}  // namespace tern::replica
