// Opening, committing, flushing.
#include "storage/table/engine.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_buffer_manager.h>
// Since RocksDB 8.1, cache.h only declares the class Cache.
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <system_error>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/damage.h"
#include "storage/base/little_endian.h"
#include "storage/base/log.h"
#include "storage/table/parts.h"

namespace tern::table {
namespace {

constexpr std::uint64_t kMemoryMin = 8ULL << 20U;
constexpr std::size_t kBlockBytes = 16U << 10U;
constexpr int kFilesBeforeMerge = 12;

// RocksDB's own words go to our log. Its default writes a file beside the data and aborts when that
// device is full.
class LogBridge : public rocksdb::Logger {
 public:
  LogBridge() : rocksdb::Logger(rocksdb::InfoLogLevel::WARN_LEVEL) {}
  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    Logv(rocksdb::InfoLogLevel::INFO_LEVEL, format, arguments);
  }
  void Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level < GetInfoLogLevel()) return;
    std::array<char, 512> text;
    const int size = std::vsnprintf(text.data(), text.size(), format, arguments);
    if (size <= 0) return;
    const std::string_view line(text.data(),
                                std::min(static_cast<std::size_t>(size), text.size() - 1));
    if (level >= rocksdb::InfoLogLevel::ERROR_LEVEL &&
        level <= rocksdb::InfoLogLevel::FATAL_LEVEL) {
      log::Error("rocksdb", {{"says", line}});
    } else {
      log::Debug("rocksdb", {{"says", line}});
    }
  }
};

// RocksDB would take a folder whose CURRENT is lost for a new one.
bool HasTables(const std::filesystem::path& folder) {
  std::error_code error;
  for (const auto& item : std::filesystem::directory_iterator(folder, error)) {
    if (item.path().extension() == ".sst") return true;
  }
  return false;
}

// Refuses what RocksDB would replace with empty tables (no CURRENT) or wait on forever (a FIFO).
Status CheckExistingFolder(const std::filesystem::path& folder) {
  const auto corrupt = [](const std::filesystem::path& path, const char* what) {
    return Status(Status::Kind::kCorrupt, path.string() + what + kCorruptionAdvice);
  };
  std::error_code error;
  bool has_current = false;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    std::error_code ignored;
    if (at->is_other(ignored)) return corrupt(at->path(), ": is not a regular file");
    has_current |= at->path().filename() == "CURRENT" && at->is_regular_file(ignored);
  }
  if (error == std::errc::no_such_file_or_directory) return corrupt(folder, ": is missing");
  if (error == std::errc::not_a_directory) return corrupt(folder, ": is not a directory");
  if (error) {
    return {error == std::errc::permission_denied ? Status::Kind::kNotWritable : Status::Kind::kIo,
            folder.string() + ": cannot be listed: " + error.message()};
  }
  return has_current ? Status() : corrupt(folder / "CURRENT", ": is missing");
}

rocksdb::Options MakeOptions(const Options& options, std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::Options rocks;
  rocks.create_if_missing = true;
  rocks.info_log = std::make_shared<LogBridge>();
  rocks.max_open_files = static_cast<int>(options.open_files);
  // Each shard of that cache rounds its capacity up; the default of 64 shards would exceed the
  // limit.
  rocks.table_cache_numshardbits = 2;
  rocks.max_background_jobs = 2;
  // LogBridge would discard these statistics.
  rocks.stats_dump_period_sec = 0;
  rocks.stats_persist_period_sec = 0;
  rocks.wal_bytes_per_sync = 0;
  // A table file that reached the device all at once would delay the journal's syncs.
  rocks.bytes_per_sync = 1U << 20U;
  rocks.strict_bytes_per_sync = true;
  rocks.write_buffer_size = std::max<std::uint64_t>(options.memory_bytes / 4, 2ULL << 20U);
  // Small write buffers fill level 0 sooner, and writes stop if a compaction takes too long. So
  // level 1 and its files shrink with them, from RocksDB's defaults at buffers of 16 MiB.
  rocks.target_file_size_base = std::min<std::uint64_t>(4 * rocks.write_buffer_size, 64ULL << 20U);
  FitFilesToDisk(options, rocks);
  rocks.max_bytes_for_level_base = 4 * rocks.target_file_size_base;
  rocks.write_buffer_manager =
      std::make_shared<rocksdb::WriteBufferManager>(options.memory_bytes / 2, cache);
  // A checkpoint makes eight files; to merge them into the rest after every four costs more than
  // all else that is written.
  rocks.level0_file_num_compaction_trigger = kFilesBeforeMerge;
  rocks.level0_slowdown_writes_trigger = 4 * kFilesBeforeMerge;
  rocks.level0_stop_writes_trigger = 6 * kFilesBeforeMerge;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(cache);
  // Indexes and filters of a file in parts: a page takes a few of them. Whole ones are megabytes
  // and would not even stay in the cache.
  table.cache_index_and_filter_blocks = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  // With long keys that share a prefix, even the top level is as large as the rows. Pinned, it
  // would stay in memory beyond the cache's capacity, also after the rows are deleted.
  table.pin_top_level_index_and_filter = false;
  table.block_size = kBlockBytes;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.format_version = 5;
  rocks.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  const auto supported = rocksdb::GetSupportedCompressions();
  const bool lz4 =
      std::find(supported.begin(), supported.end(), rocksdb::kLZ4Compression) != supported.end();
  rocks.compression = lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
  SeparateBlockFiles(options, rocks);
  return rocks;
}

}  // namespace

Status Engine::Parts::CheckFormat(bool fresh) {
  std::string value;
  const rocksdb::Status got = db->Get(rocksdb::ReadOptions(), FormatKey(), &value);
  if (got.IsNotFound()) {
    if (options.must_exist) {
      return {Status::Kind::kCorrupt, Where() + ": has lost its format row" + kCorruptionAdvice};
    }
    // A crash in the middle of the first start leaves tables with nothing in them.
    const std::unique_ptr<rocksdb::Iterator> any(db->NewIterator(rocksdb::ReadOptions()));
    any->SeekToFirst();
    if (!fresh && (any->Valid() || !any->status().ok())) {
      return {Status::Kind::kCorrupt,
              Where() + ": contains data but no format version" + kCorruptionAdvice};
    }
    rocksdb::WriteBatch batch;
    batch.Put(FormatKey(), EncodeFormat(options.identity));
    if (Status status = Write(batch); !status.ok()) return status;
    return FlushNow();
  }
  if (!got.ok()) return Translate(got, "cannot be read");
  const auto* const in = reinterpret_cast<const std::uint8_t*>(value.data());
  const auto version = value.size() >= 4 ? GetLittle<std::uint32_t>(in) : 0;
  if (version > kFormatVersion) {
    return {Status::Kind::kNotSupported,
            Where() + ": has table format version " + std::to_string(version) +
                ", but this TernMQ supports version " + std::to_string(kFormatVersion) +
                "; run the TernMQ version that wrote it, or a newer one"};
  }
  if (value.size() != 20 || version == 0) {
    return {Status::Kind::kCorrupt, Where() + ": the format row is corrupted" + kCorruptionAdvice};
  }
  if (!std::equal(in + 4, in + 20, options.identity.begin())) {
    return {Status::Kind::kNotOurs,
            Where() + ": belongs to another data directory; restore this node's own tables"};
  }
  return {};
}

Status Engine::Parts::LoadShards() {
  const std::string end = ShardKeysEnd();
  const rocksdb::Slice end_slice(end);
  rocksdb::ReadOptions read;
  read.iterate_upper_bound = &end_slice;
  const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator(read));
  for (it->Seek(ShardKey(ShardId(0))); it->Valid(); it->Next()) {
    const std::string_view key(it->key().data(), it->key().size());
    KnownShard shard;
    if (key.size() != 5 || !DecodeShard({it->value().data(), it->value().size()}, shard)) {
      return {Status::Kind::kCorrupt,
              Where() + ": a shard's metadata row is corrupted" + kCorruptionAdvice};
    }
    std::uint32_t id = 0;
    for (std::size_t i = 1; i < 5; ++i) id = (id << 8U) | static_cast<std::uint8_t>(key[i]);
    shards[ShardId(id)] = std::move(shard);
  }
  return it->status().ok() ? Status() : Translate(it->status(), "cannot be read");
}

// One look for each generation that there is.
Status Engine::Parts::DropLeftovers() {
  const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator(rocksdb::ReadOptions()));
  std::string prefix = RowPrefix(ShardId(0), 0);
  for (it->Seek(prefix); it->Valid(); it->Seek(AfterPrefix(prefix))) {
    prefix = it->key().ToString().substr(0, prefix.size());
    const bool used = std::any_of(shards.begin(), shards.end(), [&](const auto& known) {
      return RowPrefix(known.first, known.second.generation) == prefix;
    });
    if (used) continue;
    rocksdb::WriteBatch batch;
    batch.DeleteRange(prefix, AfterPrefix(prefix));
    // Where there is no room for that there is none for more either: it stays until the next start.
    const Status status = Write(batch);
    if (!status.ok() && status.kind() != Status::Kind::kFull) return status;
  }
  return it->status().ok() ? Status() : Translate(it->status(), "cannot be read");
}

Status Engine::Parts::Translate(const rocksdb::Status& status, const char* what) const {
  const std::string sentence = Where() + ": " + what + ": " + status.ToString();
  if (status.ok()) return {};
  if (status.IsNoSpace()) return {Status::Kind::kFull, sentence};
  if (status.IsCorruption()) return {Status::Kind::kCorrupt, sentence + kCorruptionAdvice};
  if (status.IsNotFound()) return {Status::Kind::kNotFound, sentence};
  if (status.IsNotSupported()) return {Status::Kind::kNotSupported, sentence};
  // RocksDB has no code for EACCES, only its text.
  if (sentence.ends_with(std::generic_category().message(EACCES))) {
    return {Status::Kind::kNotWritable, sentence};
  }
  return {Status::Kind::kIo, sentence};
}

Status Engine::Parts::HasRoom(std::uint64_t bytes) const {
  if (options.free_bytes_min == 0) return {};
  std::uint64_t available = 0;
  if (options.free_bytes) {
    available = options.free_bytes();
  } else {
    std::error_code error;
    const auto space = std::filesystem::space(options.folder, error);
    if (error) return {Status::Kind::kIo, Where() + ": cannot query free disk space"};
    available = space.available;
  }
  const std::uint64_t required = options.free_bytes_min + bytes;
  if (available >= required) return {};
  return {Status::Kind::kFull, Where() + ": the disk has " + std::to_string(available) +
                                   " bytes free, but " + std::to_string(required) +
                                   " are required; free disk space"};
}

// A device that was full stops RocksDB until it is told to go on.
Status Engine::Parts::Write(rocksdb::WriteBatch& batch) {
  // Rows that cannot be flushed would block the deletions behind them.
  std::uint64_t unflushed = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &unflushed);
  if (Status status = HasRoom(unflushed + batch.GetDataSize()); !status.ok()) return status;
  rocksdb::WriteOptions write;
  write.disableWAL = true;
  const std::scoped_lock lock(write_mutex);
  rocksdb::Status written = db->Write(write, &batch);
  if (written.IsNoSpace() && db->Resume().ok()) written = db->Write(write, &batch);
  return Translate(written, "cannot be written");
}

Status Engine::Parts::FlushNow() {
  if (Status status = HasRoom(0); !status.ok()) return status;
  rocksdb::Status flushed = db->Flush(rocksdb::FlushOptions());
  if (flushed.IsNoSpace() && db->Resume().ok()) flushed = db->Flush(rocksdb::FlushOptions());
  return Translate(flushed, "cannot be flushed");
}

std::uint32_t Engine::Parts::GenerationOf(ShardId shard) const {
  const std::scoped_lock lock(mutex);
  const auto it = shards.find(shard);
  return it == shards.end() ? 0 : it->second.generation;
}

Engine::Parts::Parts() = default;
Engine::Parts::~Parts() = default;

Batch::Parts::Parts(ShardId of_shard, std::uint32_t of_generation)
    : shard(of_shard),
      generation(of_generation),
      row_key(RowPrefix(of_shard, of_generation)),
      batch(std::make_unique<rocksdb::WriteBatch>()) {}
Batch::Parts::~Parts() = default;

const std::string& Batch::Parts::Key(Table table, std::string_view key) {
  row_key.resize(kRowPrefixBytes - 1);
  row_key.push_back(static_cast<char>(table));
  row_key += key;
  return row_key;
}

Engine::Engine(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Engine::~Engine() {
  const rocksdb::Status closed = parts_->db->Close();
  if (!closed.ok()) {
    log::Warn("RocksDB did not close cleanly", {{"error", closed.ToString()}});
  }
}

Status Engine::Open(const Options& options, std::unique_ptr<Engine>& engine) {
  TERN_CHECK(options.memory_bytes >= kMemoryMin, "the tables have memory to work in");
  if (options.must_exist) {
    if (Status status = CheckExistingFolder(options.folder); !status.ok()) return status;
  }
  auto parts = std::make_unique<Parts>();
  parts->options = options;
  parts->cache = rocksdb::NewLRUCache(options.memory_bytes);
  const rocksdb::Options rocks = MakeOptions(options, parts->cache);
  std::error_code error;
  const bool fresh = !std::filesystem::exists(options.folder / "CURRENT", error);
  if (fresh && HasTables(options.folder)) {
    return {
        Status::Kind::kCorrupt,
        options.folder.string() + ": contains RocksDB files but no CURRENT" + kCorruptionAdvice};
  }
  // RocksDB would do it too, and call it an error that it had to. For its owner alone: the files in
  // it are not.
  std::filesystem::create_directory(options.folder, error);
  if (!error && !options.read_only) {
    std::filesystem::permissions(options.folder, std::filesystem::perms::owner_all, error);
  }
  if (error) {
    return {Status::Kind::kNotWritable,
            options.folder.string() + ": cannot be created: " + error.message()};
  }
  rocksdb::DB* db = nullptr;
  const rocksdb::Status opened =
      options.read_only ? rocksdb::DB::OpenForReadOnly(rocks, options.folder.string(), &db)
                        : rocksdb::DB::Open(rocks, options.folder.string(), &db);
  // What RocksDB finds missing or out of place in its own files is damage, whatever it calls it.
  if (!opened.ok() && !fresh && !opened.IsNoSpace() && !opened.IsIOError()) {
    return {Status::Kind::kCorrupt, parts->Where() + ": " + opened.ToString() + kCorruptionAdvice};
  }
  if (!opened.ok()) {
    Status status = parts->Translate(opened, "cannot be opened");
    if (opened.IsPathNotFound() && !fresh) {
      return {Status::Kind::kCorrupt, status.sentence() + kCorruptionAdvice};
    }
    return status;
  }
  parts->db.reset(db);
  parts->compaction_bytes_max = rocks.max_compaction_bytes;
  parts->EstimateCompactionBytes();
  auto whole = std::unique_ptr<Engine>(new Engine(std::move(parts)));
  if (Status status = whole->parts_->CheckFormat(fresh); !status.ok()) return status;
  if (Status status = whole->parts_->LoadShards(); !status.ok()) return status;
  if (!options.read_only) {
    if (Status status = whole->parts_->DropLeftovers(); !status.ok()) return status;
  }
  engine = std::move(whole);
  return {};
}

std::map<ShardId, ShardState> Engine::Shards() const {
  const std::scoped_lock lock(parts_->mutex);
  std::map<ShardId, ShardState> states;
  for (const auto& [shard, known] : parts_->shards) states[shard] = known.state;
  return states;
}

Batch Engine::NewBatch(ShardId shard) const {
  return Batch(std::make_unique<Batch::Parts>(shard, parts_->GenerationOf(shard)));
}

Status Engine::Commit(Batch batch) {
  Batch::Parts& parts = *batch.parts_;
  TERN_CHECK(parts.generation == parts_->GenerationOf(parts.shard),
             "a batch is committed to the generation that it was made for");
  if (parts.state) {
    parts.batch->Put(ShardKey(parts.shard), EncodeShard({parts.generation, *parts.state}));
  }
  if (Status status = parts_->Write(*parts.batch); !status.ok()) return status;
  if (parts.state) {
    const std::scoped_lock lock(parts_->mutex);
    parts_->shards[parts.shard] = {parts.generation, std::move(*parts.state)};
  }
  for (const auto& [from, before] : parts.deleted_blocks) {
    const std::scoped_lock lock(parts_->write_mutex);
    parts_->deleted_blocks[from] = before;
  }
  return {};
}

Status Engine::Flush() {
  Status status = parts_->FlushNow();
  if (status.ok()) parts_->ReclaimBlocks();
  parts_->EstimateCompactionBytes();
  return status;
}

Status Engine::DropShard(ShardId shard) {
  rocksdb::WriteBatch batch;
  batch.Delete(ShardKey(shard));
  batch.DeleteRange(RowPrefix(shard, 0), AfterPrefix(RowPrefix(shard, UINT32_MAX)));
  if (Status status = parts_->Write(batch); !status.ok()) return status;
  const std::scoped_lock lock(parts_->mutex);
  parts_->shards.erase(shard);
  return {};
}

Status Engine::Backup(const std::filesystem::path& folder) {
  rocksdb::Checkpoint* made = nullptr;
  const rocksdb::Status created = rocksdb::Checkpoint::Create(parts_->db.get(), &made);
  if (!created.ok()) return parts_->Translate(created, "cannot be copied");
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  return parts_->Translate(checkpoint->CreateCheckpoint(folder.string()), "cannot be copied");
}

MemoryUse Engine::Memory() const {
  MemoryUse use;
  use.cache_bytes = parts_->cache->GetUsage();
  parts_->db->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &use.memtable_bytes);
  parts_->db->GetIntProperty(rocksdb::DB::Properties::kEstimateTableReadersMem, &use.reader_bytes);
  return use;
}

std::uint64_t Engine::GetFileBytes() const {
  std::uint64_t bytes = 0;
  parts_->db->GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
  return bytes;
}

void Engine::ReleaseCache() {
  parts_->cache->EraseUnRefEntries();
}

Batch::Batch(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Batch::~Batch() = default;
Batch::Batch(Batch&&) noexcept = default;
Batch& Batch::operator=(Batch&&) noexcept = default;

void Batch::Put(Table table, std::string_view key, std::string_view value) {
  parts_->batch->Put(parts_->Key(table, key), rocksdb::Slice(value.data(), value.size()));
}

void Batch::Delete(Table table, std::string_view key) {
  parts_->batch->Delete(parts_->Key(table, key));
}

void Batch::DeleteRange(Table table, std::string_view from, std::string_view before) {
  const std::string begin = RowKey(parts_->shard, parts_->generation, table, from);
  const std::string end = before.empty()
                              ? AfterPrefix(RowKey(parts_->shard, parts_->generation, table, {}))
                              : RowKey(parts_->shard, parts_->generation, table, before);
  parts_->batch->DeleteRange(begin, end);
  if (table == Table::kStreamBlocks) parts_->deleted_blocks[begin] = end;
}

void Batch::SetState(const ShardState& state) {
  parts_->state = state;
}

std::size_t Batch::Bytes() const {
  return parts_->batch->GetDataSize();
}

}  // namespace tern::table
