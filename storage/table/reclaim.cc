// Frees the disk space of deleted stream blocks, without rewriting the live ones (../README.md).
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include "storage/base/log.h"
#include "storage/table/parts.h"

namespace tern::table {
namespace {

// Level 1 is rewritten by every compaction of level 0.
constexpr int kFirstQuietLevel = 2;
// Of the size of all files.
constexpr std::uint64_t kGarbagePercentToWait = 5;
constexpr std::uint64_t kGarbagePercentToCompact = 20;

// What the keys of a partition's blocks begin with. Empty for any other key.
std::string_view GetPartitionPrefix(const rocksdb::Slice& key) {
  constexpr std::size_t kBytes = kRowPrefixBytes + 16;
  const bool is_block =
      key.size() >= kBytes && key[kRowPrefixBytes - 1] == static_cast<char>(Table::kStreamBlocks);
  return {key.data(), is_block ? kBytes : 0};
}

std::uint64_t GetBlockFileBytesMin(const Options& options) {
  return std::min<std::uint64_t>(options.memory_bytes / 32, 2U << 20U);
}

// Makes compactions write each partition's blocks to files of their own.
class BlockFileCutter : public rocksdb::SstPartitionerFactory {
 public:
  explicit BlockFileCutter(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}
  [[nodiscard]] const char* Name() const override { return "BlockFileCutter"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override {
    return std::make_unique<Partitioner>(bytes_max_, context.output_level);
  }

 private:
  class Partitioner : public rocksdb::SstPartitioner {
   public:
    Partitioner(std::uint64_t bytes_max, int level) : bytes_max_(bytes_max), level_(level) {}
    [[nodiscard]] const char* Name() const override { return "BlockFileCutter"; }
    rocksdb::PartitionerResult ShouldPartition(
        const rocksdb::PartitionerRequest& request) override {
      const std::string_view prefix = GetPartitionPrefix(*request.current_user_key);
      const bool cuts = prefix != GetPartitionPrefix(*request.prev_user_key) ||
                        (!prefix.empty() && request.current_output_file_size >= bytes_max_);
      return cuts ? rocksdb::kRequired : rocksdb::kNotRequired;
    }
    // The files of level 0 have not been cut.
    bool CanDoTrivialMove(const rocksdb::Slice& first, const rocksdb::Slice& last) override {
      return level_ >= kFirstQuietLevel ||
             (GetPartitionPrefix(first).empty() && GetPartitionPrefix(last).empty());
    }

   private:
    const std::uint64_t bytes_max_;
    const int level_;
  };

  const std::uint64_t bytes_max_;
};

// Marks such a file for compaction once it is large enough. It overlaps nothing, so RocksDB moves
// it to the last level without rewriting it.
class BlockFileMarker : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit BlockFileMarker(std::uint64_t bytes_min) : bytes_min_(bytes_min) {}
  [[nodiscard]] const char* Name() const override { return "BlockFileMarker"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override {
    return new Collector(context.level_at_creation > 0 ? bytes_min_ : UINT64_MAX);
  }

 private:
  class Collector : public rocksdb::TablePropertiesCollector {
   public:
    explicit Collector(std::uint64_t bytes_min) : bytes_min_(bytes_min) {}
    [[nodiscard]] const char* Name() const override { return "BlockFileMarker"; }
    // Range deletions come last. They may span live files, so they remove the mark.
    rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& /*value*/,
                               rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                               std::uint64_t file_bytes) override {
      is_marked_ = type == rocksdb::kEntryPut && file_bytes >= bytes_min_ &&
                   !GetPartitionPrefix(key).empty();
      return {};
    }
    [[nodiscard]] bool NeedCompact() const override { return is_marked_; }
    rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*properties*/) override { return {}; }
    [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override {
      return {};
    }

   private:
    const std::uint64_t bytes_min_;
    bool is_marked_ = false;
  };

  const std::uint64_t bytes_min_;
};

std::uint64_t GetProperty(rocksdb::DB& db, const std::string& name) {
  std::uint64_t value = 0;
  db.GetIntProperty(name, &value);
  return value;
}

// The files of the last level that has any, or of level 1, which hold one partition's blocks alone.
std::vector<rocksdb::LiveFileMetaData> ListLastBlockFiles(rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  int last_level = 1;
  for (const auto& file : files) last_level = std::max(last_level, file.level);
  std::erase_if(files, [&](const auto& file) {
    const std::string_view prefix = GetPartitionPrefix(file.smallestkey);
    return file.level != last_level || prefix.empty() || !file.largestkey.starts_with(prefix);
  });
  return files;
}

// Deletes the files without a live block. All writes must be durable, and none may run. In a
// higher level such a file could hold a deletion that is still needed.
rocksdb::Status DeleteDeadFiles(rocksdb::DB& db) {
  const auto files = ListLastBlockFiles(db);
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> live(db.NewIterator(read));
  std::vector<rocksdb::Slice> bounds;
  std::string_view partition;
  for (const auto& file : files) {
    if (GetPartitionPrefix(file.smallestkey) != partition) {
      partition = GetPartitionPrefix(file.smallestkey);
      live->Seek(partition);
      if (!live->status().ok()) return live->status();
    }
    if (live->Valid() && live->key().compare(file.largestkey) <= 0) continue;
    bounds.insert(bounds.end(), {file.smallestkey, file.largestkey});
  }
  std::vector<rocksdb::RangePtr> ranges;
  for (std::size_t i = 0; i < bounds.size(); i += 2)
    ranges.emplace_back(&bounds[i], &bounds[i + 1]);
  return rocksdb::DeleteFilesInRanges(&db, db.DefaultColumnFamily(), ranges.data(), ranges.size());
}

}  // namespace

void SeparateBlockFiles(const Options& options, rocksdb::Options& rocks) {
  const std::uint64_t bytes_min =
      std::min(GetBlockFileBytesMin(options), rocks.target_file_size_base / 2);
  rocks.sst_partitioner_factory = std::make_shared<BlockFileCutter>(4 * bytes_min);
  rocks.table_properties_collector_factories.push_back(
      std::make_shared<BlockFileMarker>(bytes_min));
}

Status Engine::Parts::DeleteBlockFiles() {
  const auto files = ListLastBlockFiles(*db);
  if (files.empty()) return {};
  if (files.back().level < kFirstQuietLevel) {
    // Marked files do not move into an empty level. If this one is busy, the next call tries again.
    rocksdb::CompactionOptions move;
    move.compression = rocksdb::kDisableCompressionOption;
    db->CompactFiles(move, {files.back().name}, kFirstQuietLevel).PermitUncheckedError();
  }
  const std::scoped_lock lock(write_mutex);
  if (Status status = FlushNow(); !status.ok()) return status;
  return Translate(DeleteDeadFiles(*db), "cannot delete files");
}

bool Engine::Parts::HasGarbage(std::uint64_t percent) {
  const std::scoped_lock lock(write_mutex);
  std::uint64_t garbage = 0;
  std::erase_if(deleted_blocks, [&](const auto& deleted) {
    const rocksdb::Range range(deleted.first, deleted.second);
    std::uint64_t bytes = 0;
    db->GetApproximateSizes(&range, 1, &bytes).PermitUncheckedError();
    garbage += bytes;
    return bytes == 0;
  });
  return garbage >= GetBlockFileBytesMin(options) &&
         100 * garbage >= percent * GetProperty(*db, rocksdb::DB::Properties::kLiveSstFilesSize);
}

Status Engine::Parts::CompactDeletedBlocks() {
  KeyRanges ranges;
  {
    const std::scoped_lock lock(write_mutex);
    ranges.swap(deleted_blocks);
  }
  for (const auto& [from, before] : ranges) {
    const rocksdb::Range range(from, before);
    const rocksdb::Status status = db->CompactRange({}, &range.start, &range.limit);
    if (!status.ok()) return Translate(status, "cannot be compacted");
  }
  return {};
}

void Engine::Parts::AwaitCompactions() {
  for (int i = 0; i < 300; ++i) {
    if (GetProperty(*db, rocksdb::DB::Properties::kCompactionPending) == 0 &&
        GetProperty(*db, rocksdb::DB::Properties::kNumRunningCompactions) == 0) {
      return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void Engine::Parts::ReclaimBlocks() {
  // Backpressure: blocks must reach the last level as fast as they are trimmed.
  if (HasGarbage(kGarbagePercentToWait)) AwaitCompactions();
  Status status = DeleteBlockFiles();
  if (status.ok() && HasGarbage(kGarbagePercentToCompact)) status = CompactDeletedBlocks();
  if (!status.ok()) {
    log::Warn("cannot reclaim the disk space of streams", {{"error", status.sentence()}});
  }
}

}  // namespace tern::table
