// A shard's rows out in chunks, and in again as a new generation.
#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <utility>

#include "storage/base/check.h"
#include "storage/table/chunk.h"
#include "storage/table/parts.h"

namespace tern::table {
namespace {

// Where a row's own key begins: RowPrefix() without the table, which travels with it.
constexpr std::size_t kCommonBytes = kRowPrefixBytes - 1;
constexpr std::uint64_t kImportCheckBytes = 1U << 20U;

std::string_view ToText(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

Status NotNext(const std::string& what) {
  return {Status::Kind::kCorrupt, "a snapshot chunk " + what};
}

}  // namespace

struct Export::Parts {
  explicit Parts(Engine::Parts& engine_parts) : engine(engine_parts) {}
  Engine::Parts& engine;
  KnownShard shard;
  std::string begin;
  std::string end;
  rocksdb::Slice end_slice;
  std::unique_ptr<rocksdb::Iterator> it;
  std::uint64_t next_chunk = 0;
};

// The lock makes state and rows of one moment, and the iterator holds its files. A RocksDB snapshot
// would not protect them from ReclaimBlocks(), and would make compactions copy deleted blocks.
std::unique_ptr<Export> Engine::NewExport(ShardId shard) const {
  auto parts = std::make_unique<Export::Parts>(*parts_);
  rocksdb::ReadOptions read;
  const std::scoped_lock lock(parts_->write_mutex);
  std::string value;
  const rocksdb::Status got = parts_->db->Get(read, ShardKey(shard), &value);
  if (got.ok()) {
    TERN_CHECK(DecodeShard(value, parts->shard), "a shard's row is as it was written");
  }
  parts->begin = RowPrefix(shard, parts->shard.generation);
  parts->end = AfterPrefix(parts->begin);
  parts->end_slice = parts->end;
  read.iterate_upper_bound = &parts->end_slice;
  read.fill_cache = false;
  parts->it.reset(parts_->db->NewIterator(read));
  parts->it->Seek(parts->begin);
  return std::unique_ptr<Export>(new Export(std::move(parts)));
}

Export::Export(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Export::~Export() = default;

const ShardState& Export::state() const {
  return parts_->shard.state;
}

Status Export::Next(std::size_t bytes, std::vector<std::uint8_t>& chunk, bool& done) {
  rocksdb::Iterator& it = *parts_->it;
  ChunkWriter writer;
  while (it.Valid()) {
    const std::string_view key = ToText(it.key()).substr(kCommonBytes);
    const std::string_view value = ToText(it.value());
    if (!writer.Empty() && writer.Bytes() + ChunkWriter::RowBytes(key, value) > bytes) break;
    writer.Add(key, value);
    it.Next();
  }
  if (!it.status().ok()) return parts_->engine.Translate(it.status(), "cannot be read");
  done = writer.Empty();
  chunk = writer.Take(parts_->next_chunk++, done);
  return {};
}

Status Export::Scan(Table table, const Engine::Visit& visit) {
  rocksdb::Iterator& it = *parts_->it;
  const std::string prefix = parts_->begin + static_cast<char>(table);
  for (it.Seek(prefix); it.Valid() && it.key().starts_with(prefix); it.Next()) {
    Status status = visit(ToText(it.key()).substr(prefix.size()), ToText(it.value()));
    if (!status.ok()) return status;
  }
  return it.status().ok() ? Status() : parts_->engine.Translate(it.status(), "cannot be read");
}

struct Import::Parts {
  explicit Parts(Engine::Parts& engine_parts) : engine(engine_parts) {}
  ~Parts() {
    const std::scoped_lock lock(engine.mutex);
    engine.importing.erase(shard);
  }
  Engine::Parts& engine;
  ShardId shard;
  std::uint32_t old_generation = 0;
  std::uint32_t generation = 0;
  std::uint64_t next_chunk = 0;
  std::uint64_t unchecked_bytes = 0;
  bool whole = false;
  bool switched = false;
};

Status Engine::NewImport(ShardId shard, std::unique_ptr<Import>& import) {
  import.reset();
  if (const std::scoped_lock lock(parts_->mutex); !parts_->importing.insert(shard).second) {
    return {Status::Kind::kIo, "another state of this shard is being written"};
  }
  auto parts = std::make_unique<Import::Parts>(*parts_);
  parts->shard = shard;
  parts->old_generation = parts_->GenerationOf(shard);
  parts->generation = parts->old_generation + 1;
  // What an import left that did not finish.
  rocksdb::WriteBatch batch;
  const std::string begin = RowPrefix(shard, parts->generation);
  batch.DeleteRange(begin, AfterPrefix(begin));
  if (Status status = parts_->Write(batch); !status.ok()) return status;
  import = std::unique_ptr<Import>(new Import(std::move(parts)));
  return {};
}

Import::Import(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Import::~Import() {
  if (parts_->switched || parts_->next_chunk == 0) return;
  // If that fails the next import or the next start does it.
  static_cast<void>(
      parts_->engine.DropGenerations(parts_->shard, parts_->generation, parts_->generation + 1));
}

Status Import::Add(std::span<const std::uint8_t> chunk) {
  ChunkReader reader;
  if (Status status = ChunkReader::Open(chunk, reader); !status.ok()) return status;
  if (reader.number() != parts_->next_chunk || parts_->whole)
    return NotNext("arrived out of order");
  rocksdb::WriteBatch batch;
  const std::string common = RowPrefix(parts_->shard, parts_->generation);
  while (const auto row = reader.Next()) {
    batch.Put(common + std::string(row->key), rocksdb::Slice(row->value.data(), row->value.size()));
  }
  if (!reader.ok()) return NotNext("ends within a row");
  // A small snapshot always passes: it may bring the deletions that free the disk.
  parts_->unchecked_bytes += chunk.size();
  if (parts_->unchecked_bytes >= kImportCheckBytes) {
    parts_->unchecked_bytes = 0;
    if (Status status = parts_->engine.MakeRoomForImport(); !status.ok()) return status;
  }
  if (Status status = parts_->engine.Write(batch); !status.ok()) return status;
  parts_->whole = reader.last();
  ++parts_->next_chunk;
  return {};
}

bool Import::Whole() const {
  return parts_->whole;
}

Status Import::Finish(const ShardState& state) {
  if (!parts_->whole) return NotNext("is missing: the final chunk has not arrived");
  Engine::Parts& engine = parts_->engine;
  const auto flush_and_free = [&] {
    Status status = engine.FlushNow();
    if (status.ok())
      static_cast<void>(engine.DropGenerations(parts_->shard, 0, parts_->generation));
    return status;
  };
  if (parts_->switched) return flush_and_free();
  TERN_CHECK(engine.GenerationOf(parts_->shard) == parts_->old_generation,
             "one import of a shard at a time");
  const KnownShard known{parts_->generation, state};
  rocksdb::WriteBatch batch;
  batch.Put(ShardKey(parts_->shard), EncodeShard(known));
  batch.DeleteRange(RowPrefix(parts_->shard, 0), RowPrefix(parts_->shard, parts_->generation));
  if (Status status = engine.Write(batch); !status.ok()) return status;
  {
    const std::scoped_lock lock(engine.mutex);
    engine.shards[parts_->shard] = known;
  }
  parts_->switched = true;
  return flush_and_free();
}

}  // namespace tern::table
