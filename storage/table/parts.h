// What the engine's source files share; for the .cc files of this folder alone. RocksDB's headers
// are slow and stay in them, so its classes are only named here.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "storage/table/engine.h"

namespace rocksdb {
class Cache;
class DB;
class Iterator;
struct Options;
class Status;
class WriteBatch;
}  // namespace rocksdb

namespace tern::table {

inline constexpr std::uint32_t kFormatVersion = 1;

struct KnownShard {
  std::uint32_t generation = 0;
  ShardState state;
};

[[nodiscard]] std::string FormatKey();
[[nodiscard]] std::string ShardKey(ShardId shard);
// All shard rows lie in [ShardKey(0), ShardKeysEnd()).
[[nodiscard]] std::string ShardKeysEnd();
// The place where the rows of one generation begin.
[[nodiscard]] std::string RowPrefix(ShardId shard, std::uint32_t generation);
[[nodiscard]] std::string RowKey(ShardId shard, std::uint32_t generation, Table table,
                                 std::string_view key);
// Bytes of RowPrefix() with the table.
inline constexpr std::size_t kRowPrefixBytes = 10;

[[nodiscard]] std::string EncodeFormat(const Identity& identity);
[[nodiscard]] std::string EncodeShard(const KnownShard& shard);
[[nodiscard]] bool DecodeShard(std::string_view value, KnownShard& shard);

// From the first key of each range to the key after it.
using KeyRanges = std::map<std::string, std::string>;

// Limits the files, so that a compaction needs at most about a tenth of the disk.
void FitFilesToDisk(const Options& options, rocksdb::Options& rocks);
// Gives stream blocks files of their own, which ReclaimBlocks() can delete whole.
void SeparateBlockFiles(const Options& options, rocksdb::Options& rocks);

struct Engine::Parts {
  Parts();
  ~Parts();
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  [[nodiscard]] std::string Where() const { return options.folder.string(); }
  [[nodiscard]] Status Translate(const rocksdb::Status& status, const char* what) const;
  [[nodiscard]] Status HasRoom(std::uint64_t bytes) const;
  Status Write(rocksdb::WriteBatch& batch);
  Status FlushNow();
  Status CheckFormat(bool fresh);
  Status LoadShards();
  // Rows of generations that no shard uses.
  Status DropLeftovers();
  [[nodiscard]] std::uint32_t GenerationOf(ShardId shard) const;
  // After a flush: frees the disk space of deleted stream blocks. A failure is only logged.
  void ReclaimBlocks();
  // Whether deleted blocks take this share of all files.
  [[nodiscard]] bool HasGarbage(std::uint64_t percent);
  Status DeleteBlockFiles();
  Status CompactDeletedBlocks();
  // Updates compaction_bytes. Returns what a compaction of level 0 needs.
  std::uint64_t EstimateCompactionBytes();
  void CompactDeletions();
  // For up to 3 s.
  void AwaitCompactions();
  // Fails if more rows of a snapshot could leave too little space to compact them away again.
  Status MakeRoomForImport();
  // Deletes generations that are not in use, and frees most of their space at once.
  Status DropGenerations(ShardId shard, std::uint32_t first, std::uint32_t end);

  Options options;
  std::shared_ptr<rocksdb::Cache> cache;
  std::unique_ptr<rocksdb::DB> db;
  mutable std::mutex mutex;
  std::map<ShardId, KnownShard> shards;  // under mutex; as committed last
  std::set<ShardId> importing;           // under mutex
  std::mutex write_mutex;                // No row changes while it is held.
  KeyRanges deleted_blocks;              // under write_mutex; those that may still take space
  std::mutex compaction_mutex;           // held by CompactDeletions()
  std::atomic<std::uint64_t> compaction_bytes = 0;
  std::uint64_t compaction_bytes_max = 0;
};

struct Batch::Parts {
  Parts(ShardId shard, std::uint32_t generation);
  ~Parts();
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  // As RowKey(), good until the next call: a checkpoint makes hundreds of thousands.
  [[nodiscard]] const std::string& Key(Table table, std::string_view key);

  const ShardId shard;
  const std::uint32_t generation;
  std::string row_key;  // begins with the RowPrefix()
  std::unique_ptr<rocksdb::WriteBatch> batch;
  std::optional<ShardState> state;
  KeyRanges deleted_blocks;
};

}  // namespace tern::table
