// table::Engine without RocksDB, for the program that searches through many seeds: to open and
// close a database for each life of a node costs as much as a brief run. Linked in the place of
// storage/table's. The tests run the same seeds on the real one.
//
// Tables last as long as their folder. One thread; what nodes never call is left out.
#include <optional>
#include <utility>

#include "storage/table/chunk.h"
#include "storage/table/engine.h"

namespace tern::table {
namespace {

using Rows = std::map<std::string, std::string>;  // keys begin with their table
struct Shard {
  Rows rows;
  std::optional<ShardState> state;
};
using ShardMap = std::map<ShardId, Shard>;

std::string KeyOf(Table table, std::string_view key) {
  return std::string(1, static_cast<char>(table)).append(key);
}

std::string EndOf(Table table, std::string_view before) {
  return before.empty() ? AfterPrefix(KeyOf(table, {})) : KeyOf(table, before);
}

}  // namespace

struct Engine::Parts {
  ShardMap& shards;
};

struct Batch::Parts {
  ShardId shard;
  std::vector<std::function<void(Shard&)>> changes = {};
  std::size_t bytes = 0;
};

struct Export::Parts {
  Rows left;
  ShardState state;
  std::uint64_t next_chunk = 0;
};

struct Import::Parts {
  ShardMap& shards;
  ShardId shard;
  Rows rows = {};
  std::uint64_t next_chunk = 0;
  bool whole = false;
};

// ---- Engine -----------------------------------------------------------------------------------

Engine::Engine(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Engine::~Engine() = default;

Status Engine::Open(const Options& options, std::unique_ptr<Engine>& engine) {
  static std::map<std::filesystem::path, ShardMap> all;
  std::erase_if(all, [](const auto& each) { return !std::filesystem::exists(each.first); });
  engine.reset(new Engine(std::make_unique<Parts>(Parts{all[options.folder.parent_path()]})));
  return {};
}

std::map<ShardId, ShardState> Engine::Shards() const {
  std::map<ShardId, ShardState> states;
  for (const auto& [id, shard] : parts_->shards) {
    if (shard.state) states[id] = *shard.state;
  }
  return states;
}

Status Engine::Commit(Batch batch) {
  for (const auto& change : batch.parts_->changes) change(parts_->shards[batch.parts_->shard]);
  return {};
}

MemoryUse Engine::Memory() const {
  return {};
}

// Rows in memory need no compaction.
void Engine::CompactDeletions() {}

Engine::CompactionSpace Engine::GetCompactionSpace() const {
  return {};
}

std::uint64_t Engine::GetFileBytes() const {
  return 0;
}

void Engine::ReleaseCache() {}

Status Engine::Flush() {
  return {};
}

Status Engine::DropShard(ShardId shard) {
  parts_->shards.erase(shard);
  return {};
}

Status Engine::Get(ShardId shard, Table table, std::string_view key, std::string& value) const {
  const Rows& rows = parts_->shards[shard].rows;
  const auto found = rows.find(KeyOf(table, key));
  if (found == rows.end()) return {Status::Kind::kNotFound, "no such row"};
  value = found->second;
  return {};
}

Status Engine::ReadPage(ShardId shard, const PageRequest& request, std::vector<Row>& rows,
                        std::string& next) const {
  rows.clear();
  next.clear();
  const Rows& all = parts_->shards[shard].rows;
  const std::string end = EndOf(request.table, request.before);
  std::size_t bytes = 0;
  for (auto at = all.lower_bound(KeyOf(request.table, request.from));
       at != all.end() && at->first < end; ++at) {
    Row row{at->first.substr(1), at->second};
    bytes += row.key.size() + row.value.size();
    if (rows.size() == request.rows_max || (bytes > request.bytes_max && !rows.empty())) {
      next = row.key;
      break;
    }
    rows.push_back(std::move(row));
  }
  return {};
}

Status Engine::Scan(ShardId shard, Table table, const Visit& visit, std::string_view from,
                    std::string_view before) const {
  const Rows& all = parts_->shards[shard].rows;
  const auto end = all.lower_bound(EndOf(table, before));
  for (auto at = all.lower_bound(KeyOf(table, from)); at != end; ++at) {
    Status status = visit(std::string_view(at->first).substr(1), at->second);
    if (!status.ok()) return status;
  }
  return {};
}

// ---- Batches ----------------------------------------------------------------------------------

Batch Engine::NewBatch(ShardId shard) const {
  return Batch(std::make_unique<Batch::Parts>(Batch::Parts{shard}));
}

Batch::Batch(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Batch::~Batch() = default;
Batch::Batch(Batch&&) noexcept = default;
Batch& Batch::operator=(Batch&&) noexcept = default;

void Batch::Put(Table table, std::string_view key, std::string_view value) {
  parts_->bytes += key.size() + value.size();
  parts_->changes.emplace_back([row = Row{KeyOf(table, key), std::string(value)}](Shard& shard) {
    shard.rows[row.key] = row.value;
  });
}

void Batch::Delete(Table table, std::string_view key) {
  DeleteRange(table, key, std::string(key) + '\0');
}

void Batch::DeleteRange(Table table, std::string_view from, std::string_view before) {
  parts_->changes.emplace_back(
      [first = KeyOf(table, from), end = EndOf(table, before)](Shard& shard) {
        shard.rows.erase(shard.rows.lower_bound(first), shard.rows.lower_bound(end));
      });
}

void Batch::SetState(const ShardState& state) {
  parts_->changes.emplace_back([state](Shard& shard) { shard.state = state; });
}

std::size_t Batch::Bytes() const {
  return parts_->bytes;
}

// ---- Out and in -------------------------------------------------------------------------------

std::unique_ptr<Export> Engine::NewExport(ShardId shard) const {
  const Shard& now = parts_->shards[shard];
  return std::unique_ptr<Export>(new Export(
      std::make_unique<Export::Parts>(Export::Parts{now.rows, now.state.value_or(ShardState())})));
}

Export::Export(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Export::~Export() = default;

const ShardState& Export::state() const {
  return parts_->state;
}

Status Export::Next(std::size_t bytes, std::vector<std::uint8_t>& chunk, bool& done) {
  ChunkWriter writer;
  for (Rows& left = parts_->left; !left.empty(); left.erase(left.begin())) {
    const auto& [key, value] = *left.begin();
    if (!writer.Empty() && writer.Bytes() + ChunkWriter::RowBytes(key, value) > bytes) break;
    writer.Add(key, value);
  }
  done = writer.Empty();
  chunk = writer.Take(parts_->next_chunk++, done);
  return {};
}

Status Export::Scan(Table table, const Engine::Visit& visit) {
  const Rows& rows = parts_->left;
  const auto end = rows.lower_bound(EndOf(table, {}));
  for (auto row = rows.lower_bound(KeyOf(table, {})); row != end; ++row) {
    Status status = visit(std::string_view(row->first).substr(1), row->second);
    if (!status.ok()) return status;
  }
  return {};
}

Status Engine::NewImport(ShardId shard, std::unique_ptr<Import>& import) {
  import.reset(new Import(std::make_unique<Import::Parts>(Import::Parts{parts_->shards, shard})));
  return {};
}

Import::Import(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Import::~Import() = default;

Status Import::Add(std::span<const std::uint8_t> chunk) {
  ChunkReader reader;
  if (Status status = ChunkReader::Open(chunk, reader); !status.ok()) return status;
  if (reader.number() != parts_->next_chunk) return {Status::Kind::kCorrupt, "out of order"};
  while (const auto row = reader.Next()) parts_->rows.emplace(row->key, row->value);
  parts_->whole = reader.last();
  ++parts_->next_chunk;
  return {};
}

bool Import::Whole() const {
  return parts_->whole;
}

Status Import::Finish(const ShardState& state) {
  if (!parts_->whole) return {Status::Kind::kCorrupt, "the last chunk has not come"};
  parts_->shards[parts_->shard] = {parts_->rows, state};
  return {};
}

}  // namespace tern::table
