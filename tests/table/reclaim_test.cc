// The disk space of trimmed and deleted stream blocks, and of other deleted rows.
#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

#include "storage/table/engine.h"

namespace tern::table {
namespace {

class Reclaim : public testing::Test {
 protected:
  static constexpr ShardId kOwner = ShardId(1);
  static constexpr std::uint64_t kBlockBytes = 32U << 10U;
  static constexpr std::uint64_t kBlocksPerRound = 32;
  static constexpr std::uint64_t kBlocksKept = 250;

  Reclaim() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-reclaim-XXXXXX").string();
    folder_ = mkdtemp(name.data());
    std::mt19937 random(1);
    for (char& byte : block_) byte = static_cast<char>(random());
    Open();
  }
  ~Reclaim() override {
    engine_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open() {
    Options options;
    options.folder = folder_ / "tables";
    options.memory_bytes = 8U << 20U;
    options.free_bytes_min = 0;
    engine_.reset();
    ASSERT_TRUE(Engine::Open(options, engine_).ok());
  }

  static std::string MakeKey(std::uint64_t partition, std::uint64_t offset) {
    return NumberKey(7) + NumberKey(partition) + NumberKey(offset) + std::string(2, '\0');
  }

  // Checkpoints that append to two partitions and trim them.
  void RunRounds(int rounds) {
    for (int round = 0; round < rounds; ++round) {
      end_ += kBlocksPerRound;
      Batch batch = engine_->NewBatch(kOwner);
      for (std::uint64_t partition = 0; partition < 2; ++partition) {
        for (std::uint64_t offset = end_ - kBlocksPerRound; offset < end_; ++offset) {
          batch.Put(Table::kStreamBlocks, MakeKey(partition, offset), block_);
        }
        if (end_ <= kBlocksKept) continue;
        batch.DeleteRange(Table::kStreamBlocks, MakeKey(partition, 0),
                          MakeKey(partition, end_ - kBlocksKept));
      }
      batch.SetState({end_, 1, {}});
      ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
      ASSERT_TRUE(engine_->Flush().ok());
    }
  }

  void DeletePartition(std::uint64_t partition) {
    Batch batch = engine_->NewBatch(kOwner);
    batch.DeleteRange(Table::kStreamBlocks, MakeKey(partition, 0), MakeKey(partition + 1, 0));
    ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
    ASSERT_TRUE(engine_->Flush().ok());
  }

  // The first `partitions` have exactly their last kBlocksKept blocks, and the others none.
  void ExpectBlocks(std::uint64_t partitions) const {
    std::uint64_t seen = 0;
    const auto check = [&](std::string_view key, std::string_view value) {
      EXPECT_EQ(key, MakeKey(seen / kBlocksKept, end_ - kBlocksKept + seen % kBlocksKept));
      EXPECT_TRUE(value == block_);
      ++seen;
      return Status();
    };
    EXPECT_TRUE(engine_->Scan(kOwner, Table::kStreamBlocks, check).ok());
    EXPECT_EQ(seen, partitions * kBlocksKept);
  }

  // By this process.
  static std::uint64_t GetWrittenBytes() {
    std::ifstream counters("/proc/self/io");
    std::string name;
    std::uint64_t bytes = 0;
    while (counters >> name >> bytes && name != "wchar:") {
    }
    return bytes;
  }

  std::filesystem::path folder_;
  std::string block_ = std::string(kBlockBytes, '\0');
  std::unique_ptr<Engine> engine_;
  std::uint64_t end_ = 0;
};

TEST_F(Reclaim, SteadyTrimmingBoundsSpaceAndWrites) {
  const std::uint64_t written = GetWrittenBytes();
  RunRounds(8);
  for (int round = 0; round < 24; ++round) {
    RunRounds(1);
    EXPECT_LE(engine_->GetFileBytes(), 2 * kBlocksKept * kBlockBytes * 3 / 2) << round;
    ExpectBlocks(2);
  }
  EXPECT_LE(GetWrittenBytes() - written, 4 * (2 * end_ * kBlockBytes));
  Open();
  ExpectBlocks(2);
}

TEST_F(Reclaim, ADeletedPartitionFreesItsSpaceWithoutFurtherWrites) {
  RunRounds(14);
  DeletePartition(1);
  EXPECT_LE(engine_->GetFileBytes(), kBlocksKept * kBlockBytes * 3 / 2);
  ExpectBlocks(1);
  DeletePartition(0);
  EXPECT_LE(engine_->GetFileBytes(), 10 * kBlockBytes);
  Open();
  ExpectBlocks(0);
}

TEST_F(Reclaim, CompactDeletionsFreesOtherRowsAlsoAfterARestart) {
  constexpr std::uint64_t kRows = 200;
  const auto write = [this](std::uint64_t first, bool deletes) {
    Batch batch = engine_->NewBatch(kOwner);
    for (std::uint64_t row = first; row < kRows; row += 2) {
      if (deletes) {
        batch.Delete(Table::kQueues, NumberKey(row));
      } else {
        batch.Put(Table::kQueues, NumberKey(row), block_);
      }
    }
    batch.SetState({++end_, 1, {}});
    ASSERT_TRUE(engine_->Commit(std::move(batch)).ok());
    ASSERT_TRUE(engine_->Flush().ok());
  };
  write(0, /*deletes=*/false);
  write(1, /*deletes=*/false);
  // The rows are in level 0 the first time, and below it the second time.
  for (const std::uint64_t halves_left : {1U, 0U}) {
    write(halves_left, /*deletes=*/true);
    Open();
    const std::uint64_t bytes_max = (halves_left * kRows / 2 + 2) * kBlockBytes;
    EXPECT_GT(engine_->GetCompactionSpace().bytes, bytes_max);
    for (int i = 0; i < 3000 && engine_->GetCompactionSpace().bytes > bytes_max; ++i) {
      engine_->CompactDeletions();
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    EXPECT_LE(engine_->GetFileBytes(), bytes_max);
    std::string value;
    EXPECT_EQ(engine_->Get(kOwner, Table::kQueues, NumberKey(0), value).ok(), halves_left == 1);
  }
}

TEST_F(Reclaim, AnExportKeepsBlocksThatAreDeletedMeanwhile) {
  RunRounds(14);
  const auto source = engine_->NewExport(kOwner);
  DeletePartition(0);
  DeletePartition(1);
  EXPECT_LE(engine_->GetFileBytes(), 10 * kBlockBytes);
  std::unique_ptr<Import> target;
  ASSERT_TRUE(engine_->NewImport(kOwner, target).ok());
  std::vector<std::uint8_t> chunk;
  for (bool done = false; !done;) {
    ASSERT_TRUE(source->Next(1U << 20U, chunk, done).ok());
    ASSERT_TRUE(target->Add(chunk).ok());
    ASSERT_TRUE(engine_->Flush().ok());
  }
  ASSERT_TRUE(target->Finish(source->state()).ok());
  ExpectBlocks(2);
}

}  // namespace
}  // namespace tern::table
