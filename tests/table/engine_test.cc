// The engine on real files: batches, pages, crashes, exports and imports, refusals.
#include "storage/table/engine.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <stdlib.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>

namespace tern::table {
namespace {

using Kind = Status::Kind;
constexpr ShardId kShard(3);

std::string Numbered(int i) {
  return NumberKey(static_cast<std::uint64_t>(i));
}

class Tables : public testing::Test {
 protected:
  Tables() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-tables-XXXXXX").string();
    folder_ = mkdtemp(name.data());
    options_.folder = folder_ / "tables";
    options_.identity = {7};
    options_.memory_bytes = 8ULL << 20U;
    options_.free_bytes_min = 0;
  }
  ~Tables() override {
    engine_.reset();
    std::filesystem::remove_all(folder_);
  }

  Status TryOpen() {
    engine_.reset();
    return Engine::Open(options_, engine_);
  }
  void Open() {
    const Status status = TryOpen();
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  // Rows [from, to) of the queue table of session 1 of a shard, with its applied index.
  void Fill(ShardId shard, int from, int to, std::uint64_t applied) {
    Batch batch = engine_->NewBatch(shard);
    for (int i = from; i < to; ++i) {
      batch.Put(Table::kQueues, Numbered(i), "value " + std::to_string(i));
    }
    batch.SetState({applied, 1, {9, 9}});
    const Status status = engine_->Commit(std::move(batch));
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  std::vector<Row> All(ShardId shard, Table table, std::size_t rows_max = 7) const {
    std::vector<Row> all;
    PageRequest request;
    request.table = table;
    request.rows_max = rows_max;
    do {
      std::vector<Row> page;
      std::string next;
      const Status status = engine_->ReadPage(shard, request, page, next);
      EXPECT_TRUE(status.ok()) << status.sentence();
      EXPECT_LE(page.size(), rows_max);
      all.insert(all.end(), page.begin(), page.end());
      request.from = next;
    } while (!request.from.empty());
    return all;
  }

  std::vector<std::vector<std::uint8_t>> Chunks(ShardId shard, std::size_t bytes) const {
    const auto out = engine_->NewExport(shard);
    std::vector<std::vector<std::uint8_t>> chunks;
    bool done = false;
    while (!done) {
      chunks.emplace_back();
      const Status status = out->Next(bytes, chunks.back(), done);
      EXPECT_TRUE(status.ok()) << status.sentence();
    }
    return chunks;
  }

  std::vector<std::filesystem::path> FilesEndingWith(const std::string& suffix) const {
    std::vector<std::filesystem::path> found;
    for (const auto& item : std::filesystem::directory_iterator(options_.folder)) {
      if (item.path().string().ends_with(suffix)) found.push_back(item.path());
    }
    return found;
  }

  // Of all shards and generations, whoever uses them.
  static std::size_t RowsIn(const std::filesystem::path& folder) {
    rocksdb::DB* db = nullptr;
    EXPECT_TRUE(rocksdb::DB::OpenForReadOnly(rocksdb::Options(), folder.string(), &db).ok());
    const std::unique_ptr<rocksdb::DB> closer(db);
    const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator(rocksdb::ReadOptions()));
    std::size_t rows = 0;
    for (it->Seek("\x02"); it->Valid(); it->Next()) ++rows;
    return rows;
  }

  std::filesystem::path folder_;
  Options options_;
  std::unique_ptr<Engine> engine_;
};

TEST_F(Tables, PagesComeInOrderAndEndWhereTheyShould) {
  Open();
  Fill(kShard, 0, 100, 5);
  Fill(ShardId(2), 50, 60, 1);
  Fill(ShardId(4), 50, 60, 1);
  const auto all = All(kShard, Table::kQueues);
  ASSERT_EQ(all.size(), 100u);
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(all[static_cast<std::size_t>(i)].key, Numbered(i));
    EXPECT_EQ(all[static_cast<std::size_t>(i)].value, "value " + std::to_string(i));
  }
  EXPECT_TRUE(All(kShard, Table::kSessions).empty());
  EXPECT_TRUE(All(kShard, Table::kReceived).empty());

  PageRequest request{Table::kQueues, Numbered(10), Numbered(13), 100, 1};
  std::vector<Row> rows;
  std::string next;
  ASSERT_TRUE(engine_->ReadPage(kShard, request, rows, next).ok());
  EXPECT_EQ(rows.size(), 1u) << "at least one row, whatever its size";
  EXPECT_EQ(next, Numbered(11));
  request.bytes_max = 1000;
  request.from = next;
  ASSERT_TRUE(engine_->ReadPage(kShard, request, rows, next).ok());
  EXPECT_EQ(rows.size(), 2u);
  EXPECT_EQ(next, "");
}

TEST_F(Tables, DeletesRowsAndRangesOfOneTable) {
  Open();
  Fill(kShard, 0, 10, 1);
  Batch batch = engine_->NewBatch(kShard);
  batch.Put(Table::kOutbox, Numbered(5), "stays");
  batch.Delete(Table::kQueues, Numbered(0));
  batch.DeleteRange(Table::kQueues, Numbered(3), Numbered(5));
  batch.DeleteRange(Table::kQueues, Numbered(8), "");
  ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
  std::vector<std::string> left;
  for (const Row& row : All(kShard, Table::kQueues)) left.push_back(row.key);
  EXPECT_EQ(left, (std::vector<std::string>{Numbered(1), Numbered(2), Numbered(5), Numbered(6),
                                            Numbered(7)}));
  EXPECT_EQ(All(kShard, Table::kOutbox).size(), 1u);
  std::string value;
  EXPECT_EQ(engine_->Get(kShard, Table::kQueues, Numbered(3), value).kind(), Kind::kNotFound);
  EXPECT_TRUE(engine_->Get(kShard, Table::kOutbox, Numbered(5), value).ok());
  EXPECT_EQ(value, "stays");
}

TEST_F(Tables, AreThereAgainWithTheirStates) {
  Open();
  Fill(kShard, 0, 10, 17);
  Fill(ShardId(0), 0, 3, 4);
  ASSERT_TRUE(engine_->Flush().ok());
  Open();
  const auto shards = engine_->Shards();
  ASSERT_EQ(shards.size(), 2u);
  EXPECT_EQ(shards.at(kShard), (ShardState{17, 1, {9, 9}}));
  EXPECT_EQ(shards.at(ShardId(0)).applied_index, 4u);
  EXPECT_EQ(All(kShard, Table::kQueues).size(), 10u);
}

// A process that is killed leaves the state after some commit, at or after the last flush.
TEST_F(Tables, AKilledProcessLeavesNoHalfOfACheckpoint) {
  for (int round = 0; round < 3; ++round) {
    const std::string command = std::string(CHECKPOINT_CHILD) + " " + options_.folder.string() +
                                " > " + (folder_ / "child").string() + " 2>&1";
    std::filesystem::remove(folder_ / "flushed");
    static_cast<void>(system(command.c_str()));
    std::uint64_t flushed = 0;
    std::ifstream(folder_ / "flushed") >> flushed;
    ASSERT_GT(flushed, 0u) << std::ifstream(folder_ / "child").rdbuf();
    Open();
    const std::uint64_t applied = engine_->Shards().at(kShard).applied_index;
    EXPECT_GE(applied, flushed);
    const auto rows = All(kShard, Table::kQueues);
    EXPECT_EQ(rows.size(), 20u);
    for (const Row& row : rows) EXPECT_EQ(row.value, std::to_string(applied));
    engine_.reset();
  }
}

TEST_F(Tables, AnExportIsOfOneMomentAndComesBackAsANewGeneration) {
  Open();
  Fill(kShard, 0, 500, 20);
  auto out = engine_->NewExport(kShard);
  Fill(kShard, 500, 600, 21);
  EXPECT_EQ(out->state().applied_index, 20u);
  const auto rows = All(kShard, Table::kQueues);
  std::vector<std::vector<std::uint8_t>> chunks;
  for (bool done = false; !done;) {
    chunks.emplace_back();
    ASSERT_TRUE(out->Next(1000, chunks.back(), done).ok());
    EXPECT_LE(chunks.back().size(), 1000u);
  }
  EXPECT_GT(chunks.size(), 5u);

  const ShardId other(8);
  Fill(other, 1000, 1100, 2);
  std::unique_ptr<Import> in;
  ASSERT_TRUE(engine_->NewImport(other, in).ok());
  for (const auto& chunk : chunks) ASSERT_TRUE(in->Add(chunk).ok());
  EXPECT_EQ(All(other, Table::kQueues).size(), 100u) << "nothing counts before the end";
  ASSERT_TRUE(in->Finish(out->state()).ok());
  const auto imported = All(other, Table::kQueues);
  EXPECT_EQ(imported, std::vector<Row>(rows.begin(), rows.begin() + 500));
  EXPECT_EQ(engine_->Shards().at(other), (ShardState{20, 1, {9, 9}}));
  out.reset();
  in.reset();
  Open();
  EXPECT_EQ(All(other, Table::kQueues), imported);
  Fill(other, 2000, 2001, 22);
  EXPECT_EQ(All(other, Table::kQueues).size(), 501u);
}

TEST_F(Tables, AnImportThatEndsEarlyLeavesNothing) {
  Open();
  Fill(kShard, 0, 500, 20);
  const ShardId other(8);
  const auto chunks = Chunks(kShard, 1000);
  {
    std::unique_ptr<Import> in;
    ASSERT_TRUE(engine_->NewImport(other, in).ok());
    ASSERT_TRUE(in->Add(chunks[0]).ok());
    ASSERT_TRUE(in->Add(chunks[1]).ok());
    EXPECT_EQ(in->Finish({}).kind(), Kind::kCorrupt);
  }
  ASSERT_TRUE(engine_->Flush().ok());
  Open();
  EXPECT_FALSE(engine_->Shards().contains(other));
  // The same generation once more, with less in it.
  Batch batch = engine_->NewBatch(kShard);
  batch.DeleteRange(Table::kQueues, "", "");
  batch.Put(Table::kSessions, "one", "row");
  ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
  std::unique_ptr<Import> in;
  ASSERT_TRUE(engine_->NewImport(other, in).ok());
  for (const auto& chunk : Chunks(kShard, 1000)) ASSERT_TRUE(in->Add(chunk).ok());
  ASSERT_TRUE(in->Finish({1, 1, {}}).ok());
  EXPECT_TRUE(All(other, Table::kQueues).empty());
  EXPECT_EQ(All(other, Table::kSessions).size(), 1u);
}

// It may have been large, and no other one may ever come.
TEST_F(Tables, WhatAnImportHasWrittenGoesWithIt) {
  Open();
  Fill(kShard, 0, 500, 20);
  const auto chunks = Chunks(kShard, 1000);
  const std::filesystem::path left = folder_ / "left by a crash";
  {
    std::unique_ptr<Import> in;
    ASSERT_TRUE(engine_->NewImport(ShardId(8), in).ok());
    for (const auto& chunk : chunks) ASSERT_TRUE(in->Add(chunk).ok());
    ASSERT_TRUE(engine_->Flush().ok());
    // A plain copy would race with RocksDB, which deletes obsolete files in the background.
    ASSERT_TRUE(engine_->Backup(left).ok());
  }
  engine_.reset();
  EXPECT_EQ(RowsIn(options_.folder), 500u);
  EXPECT_EQ(RowsIn(left), 1000u);
  options_.folder = left;
  Open();
  EXPECT_EQ(All(kShard, Table::kQueues).size(), 500u);
  engine_.reset();
  EXPECT_EQ(RowsIn(left), 500u);
}

TEST_F(Tables, ChunksThatAreDamagedOrOutOfOrderAreRefusedAndMayComeAgain) {
  Open();
  Fill(kShard, 0, 500, 20);
  auto chunks = Chunks(kShard, 1000);
  std::unique_ptr<Import> in;
  ASSERT_TRUE(engine_->NewImport(ShardId(8), in).ok());
  EXPECT_EQ(in->Add(chunks[1]).kind(), Kind::kCorrupt);
  for (std::size_t i = 0; i < chunks[0].size(); ++i) {
    auto damaged = chunks[0];
    damaged[i] ^= 0x40;
    EXPECT_EQ(in->Add(damaged).kind(), Kind::kCorrupt) << i;
    EXPECT_EQ(in->Add(std::span(chunks[0]).first(i)).kind(), Kind::kCorrupt) << i;
  }
  for (const auto& chunk : chunks) ASSERT_TRUE(in->Add(chunk).ok());
  EXPECT_EQ(in->Add(chunks.back()).kind(), Kind::kCorrupt);
  ASSERT_TRUE(in->Finish({20, 1, {}}).ok());
  EXPECT_EQ(All(ShardId(8), Table::kQueues), All(kShard, Table::kQueues));
}

TEST_F(Tables, DropAShardWithAllItsRows) {
  Open();
  Fill(kShard, 0, 50, 1);
  Fill(ShardId(4), 0, 50, 1);
  ASSERT_TRUE(engine_->DropShard(kShard).ok());
  EXPECT_TRUE(All(kShard, Table::kQueues).empty());
  EXPECT_EQ(All(ShardId(4), Table::kQueues).size(), 50u);
  ASSERT_TRUE(engine_->Flush().ok());
  Open();
  EXPECT_FALSE(engine_->Shards().contains(kShard));
  EXPECT_TRUE(All(kShard, Table::kQueues).empty());
}

TEST_F(Tables, ABackupOpensLikeAnyOther) {
  Open();
  Fill(kShard, 0, 50, 7);
  const Status status = engine_->Backup(folder_ / "backup");
  ASSERT_TRUE(status.ok()) << status.sentence();
  Fill(kShard, 50, 60, 8);
  options_.folder = folder_ / "backup";
  Open();
  EXPECT_EQ(engine_->Shards().at(kShard).applied_index, 7u);
  EXPECT_EQ(All(kShard, Table::kQueues).size(), 50u);
}

TEST_F(Tables, StopEarlyWhenTheDeviceIsNearlyFull) {
  std::uint64_t available = 1U << 20U;
  options_.free_bytes_min = 100;
  options_.free_bytes = [&available] { return available; };
  Open();
  Fill(kShard, 0, 5, 1);
  available = 99;
  Batch batch = engine_->NewBatch(kShard);
  batch.SetState({2, 1, {}});
  const Status status = engine_->Commit(std::move(batch));
  EXPECT_EQ(status.kind(), Kind::kFull);
  EXPECT_NE(status.sentence().find("99 bytes free"), std::string::npos);
  EXPECT_EQ(engine_->Flush().kind(), Kind::kFull);
  EXPECT_EQ(engine_->Shards().at(kShard).applied_index, 1u);
  EXPECT_EQ(All(kShard, Table::kQueues).size(), 5u);
  available = 1U << 20U;
  Batch large = engine_->NewBatch(kShard);
  large.Put(Table::kRetained, "t", std::string(available, 'x'));
  EXPECT_EQ(engine_->Commit(std::move(large)).kind(), Kind::kFull) << "it could not be flushed";
  Fill(kShard, 5, 10, 2);
  EXPECT_TRUE(engine_->Flush().ok());
}

TEST_F(Tables, OfAnotherDirectoryAreRefused) {
  Open();
  options_.identity = {9};
  const Status status = TryOpen();
  EXPECT_EQ(status.kind(), Kind::kNotOurs);
  EXPECT_NE(status.sentence().find(options_.folder.string()), std::string::npos);
}

TEST_F(Tables, MissingOrDamagedFilesAreRefusedWithTheWayOut) {
  Open();
  Fill(kShard, 0, 500, 1);
  ASSERT_TRUE(engine_->Flush().ok());
  engine_.reset();
  const auto tables = FilesEndingWith(".sst");
  ASSERT_FALSE(tables.empty());
  for (const auto& file : tables) {
    std::filesystem::rename(file, file.string() + ".away");
    const Status status = TryOpen();
    EXPECT_EQ(status.kind(), Kind::kCorrupt) << status.sentence();
    EXPECT_NE(status.sentence().find("restore a backup"), std::string::npos);
    std::filesystem::rename(file.string() + ".away", file);
  }
  std::filesystem::rename(options_.folder / "CURRENT", options_.folder / "away");
  EXPECT_EQ(TryOpen().kind(), Kind::kCorrupt);
  std::filesystem::rename(options_.folder / "away", options_.folder / "CURRENT");
  Open();
  EXPECT_EQ(All(kShard, Table::kQueues).size(), 500u);
}

// Damage inside a table is found when it is read, never handed on as rows.
TEST_F(Tables, ADamagedBlockIsNeverReadAsRows) {
  Open();
  Fill(kShard, 0, 500, 1);
  ASSERT_TRUE(engine_->Flush().ok());
  const auto good = All(kShard, Table::kQueues);
  engine_.reset();
  int refused = 0;
  for (const auto& file : FilesEndingWith(".sst")) {
    std::ifstream in(file, std::ios::binary);
    const std::string bytes{std::istreambuf_iterator<char>(in), {}};
    for (std::size_t at = 0; at < bytes.size(); at += bytes.size() / 12 + 1) {
      std::string damaged = bytes;
      damaged[at] = static_cast<char>(damaged[at] ^ 0x55);
      std::ofstream(file, std::ios::binary) << damaged;
      Status status = TryOpen();
      if (status.ok()) {
        PageRequest request;
        request.table = Table::kQueues;
        std::vector<Row> rows;
        std::string next;
        status = engine_->ReadPage(kShard, request, rows, next);
        if (status.ok()) {
          EXPECT_EQ(rows, good) << file << " " << at;
        } else {
          EXPECT_TRUE(rows.empty());
        }
      }
      if (!status.ok()) {
        EXPECT_EQ(status.kind(), Kind::kCorrupt) << status.sentence();
        ++refused;
      }
      engine_.reset();
    }
    std::ofstream(file, std::ios::binary) << bytes;
  }
  EXPECT_GT(refused, 0);
}

TEST_F(Tables, MemoryStaysWithinItsBudget) {
  Open();
  std::mt19937_64 random(3);
  const std::string value(1000, 'x');
  for (int i = 0; i < 40; ++i) {
    Batch batch = engine_->NewBatch(kShard);
    for (int row = 0; row < 500; ++row) {
      batch.Put(Table::kQueues, NumberKey(random()), value);
    }
    ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
  }
  const MemoryUse use = engine_->Memory();
  EXPECT_GT(use.memtable_bytes, 0u);
  // 20 MB went through a budget of 8 MiB.
  EXPECT_LE(use.memtable_bytes, 8u << 20U);
}

}  // namespace
}  // namespace tern::table
