// The one door to RocksDB: what the shards of a node were at their last checkpoints.
//
// There is no write-ahead log here; the journal is it. Commit() makes a batch readable at once and
// as a whole; it is durable after the next Flush() that succeeds, and whatever a crash leaves is
// the state after some commit, none of them halved and none before an older one. So: commit a
// shard's young rows with its applied index, flush, and only then tell the journal
// (GroupLog::Compact).
//
// Life: opened once, under the lock of the data directory, before any shard; outlives its batches,
// exports and imports. Thread-safe; calls may wait for the disk, so no worker makes them: they
// belong to the I/O pool. Memory is bounded by Options::memory_bytes (block cache with memtables,
// indexes and filters charged to it).
//
// Errors: kFull (nothing is lost; try again when there is room), kCorrupt and kNotSupported with
// the way out, kIo. After kIo or kCorrupt from Flush() the process must end.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/base/status.h"
#include "storage/table/keys.h"

namespace tern::table {

using Identity = std::array<std::uint8_t, 16>;

// The range of Options::open_files. RocksDB accepts no less than 20.
inline constexpr std::uint32_t kOpenFilesMin = 20;
inline constexpr std::uint32_t kOpenFilesMax = 512;
// Files that may be open beyond Options::open_files: a read or a compaction holds every file of
// level 0 (writes stop at 72 of them) and one of each other level.
inline constexpr std::uint32_t kPinnedFilesMax = 96;

struct Options {
  std::filesystem::path folder;               // made where missing; its parent exists
  Identity identity{};                        // of the data directory
  std::uint64_t memory_bytes = 64ULL << 20U;  // at least 8 MiB
  // Committing stops (kFull) if the flush would leave less room than this, because RocksDB bears a
  // full one badly. 0: no such limit.
  std::uint64_t free_bytes_min = 64ULL << 20U;
  // How much there is; empty: the file system is asked. For tests.
  std::function<std::uint64_t()> free_bytes;
  std::uint32_t open_files = kOpenFilesMax;  // Size of the cache of open table files.
  // The tables were created earlier, so missing or empty ones are damage and are not created.
  bool must_exist = false;
  // With must_exist: no file is changed, and every write fails.
  bool read_only = false;
};

// What the tables say of a shard.
struct ShardState {
  std::uint64_t applied_index = 0;
  std::uint64_t applied_term = 0;
  std::vector<std::uint8_t> meta;  // the group's own

  friend bool operator==(const ShardState&, const ShardState&) = default;
};

struct Row {
  std::string key;  // within its table
  std::string value;

  friend bool operator==(const Row&, const Row&) = default;
};

struct PageRequest {
  Table table = Table::kSessions;
  std::string from;    // the first key wanted
  std::string before;  // the first key not wanted; empty: to the end of the table
  std::size_t rows_max = 1000;
  std::size_t bytes_max = 1ULL << 20U;  // at least one row comes whatever its size
};

struct MemoryUse {
  std::uint64_t cache_bytes = 0;     // with what is charged to it
  std::uint64_t memtable_bytes = 0;  // part of it
  std::uint64_t reader_bytes = 0;    // beside it
};

class Engine;

// Changes of one shard that happen together. Made by Engine::NewBatch(), used up by Commit().
class Batch {
 public:
  ~Batch();
  Batch(Batch&&) noexcept;
  Batch& operator=(Batch&&) noexcept;

  void Put(Table table, std::string_view key, std::string_view value);
  void Delete(Table table, std::string_view key);
  // All keys in [from, before); an empty `before`: to the end of the table.
  void DeleteRange(Table table, std::string_view from, std::string_view before);
  void SetState(const ShardState& state);

  [[nodiscard]] std::size_t Bytes() const;

 private:
  friend class Engine;
  friend class Import;
  struct Parts;
  explicit Batch(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

class Export;
class Import;

class Engine {
 public:
  // kNotOurs: the tables of another data directory.
  static Status Open(const Options& options, std::unique_ptr<Engine>& engine);
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // Every shard that has a state, as committed last.
  [[nodiscard]] std::map<ShardId, ShardState> Shards() const;

  [[nodiscard]] Batch NewBatch(ShardId shard) const;
  Status Commit(Batch batch);
  // Everything committed before is durable. Also frees the disk space of deleted stream blocks.
  Status Flush();
  // Starts compactions that move flushed deletions down one level. Repeated calls free the disk
  // space of all deleted rows, which otherwise takes further writes. A failure is only logged.
  void CompactDeletions();
  // The free disk space that a compaction may need. Does not wait.
  struct CompactionSpace {
    std::uint64_t bytes;      // as of the last Flush() or CompactDeletions()
    std::uint64_t bytes_max;  // however large the tables grow, if compaction keeps up
  };
  [[nodiscard]] CompactionSpace GetCompactionSpace() const;

  // kNotFound if there is no such row.
  Status Get(ShardId shard, Table table, std::string_view key, std::string& value) const;
  // Rows in the order of their keys, as many as the request allows. `next` is where the next page
  // begins, or empty when there is no more.
  Status ReadPage(ShardId shard, const PageRequest& request, std::vector<Row>& rows,
                  std::string& next) const;

  // All rows of a table in the order of their keys, as they are now; `visit` gets key and value,
  // good during the call, and ends the walk with anything but ok, which is returned then.
  using Visit = std::function<Status(std::string_view, std::string_view)>;
  // `from` and `before` are as in a PageRequest.
  Status Scan(ShardId shard, Table table, const Visit& visit, std::string_view from = {},
              std::string_view before = {}) const;

  // The shard with all its rows.
  Status DropShard(ShardId shard);

  // The shard as it is now, to be read in chunks while others go on.
  [[nodiscard]] std::unique_ptr<Export> NewExport(ShardId shard) const;
  // A shard from chunks, beside the one in use. kIo while the shard has another import.
  Status NewImport(ShardId shard, std::unique_ptr<Import>& import);

  // A consistent copy of all that is committed, as hard links where possible. `folder` must not
  // exist. It is opened like any other.
  Status Backup(const std::filesystem::path& folder);

  [[nodiscard]] MemoryUse Memory() const;
  // The size of the table files.
  [[nodiscard]] std::uint64_t GetFileBytes() const;
  // Frees the cached blocks that no reader uses. Any thread.
  void ReleaseCache();

 private:
  friend class Export;
  friend class Import;
  struct Parts;
  explicit Engine(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

// One thread at a time. What is exported does not change with later commits.
class Export {
 public:
  ~Export();
  // The state that the rows belong to.
  [[nodiscard]] const ShardState& state() const;
  // The next chunk, of about `bytes` at most (one row at least). After the last one `done` is set.
  Status Next(std::size_t bytes, std::vector<std::uint8_t>& chunk, bool& done);
  // Instead of Next(): as Engine::Scan().
  Status Scan(Table table, const Engine::Visit& visit);

 private:
  friend class Engine;
  struct Parts;
  explicit Export(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

// One thread at a time. Nothing of it counts before Finish(). Dropped before, it deletes what it
// has written; what a crash leaves is deleted by the next Open().
class Import {
 public:
  ~Import();
  // Chunks in order. kCorrupt: this is not the chunk that comes next; it may be given again.
  Status Add(std::span<const std::uint8_t> chunk);
  // The last chunk has come.
  [[nodiscard]] bool Whole() const;
  // After the last chunk: the shard is what was imported, in `state`, durably; what it was is gone.
  // Meanwhile nobody reads the shard or has a batch of it. kCorrupt if the last chunk has not come.
  // kFull: call it again when there is room; until it answers ok nothing may build on it.
  Status Finish(const ShardState& state);

 private:
  friend class Engine;
  struct Parts;
  explicit Import(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace tern::table
