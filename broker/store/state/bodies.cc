#include "broker/store/state/bodies.h"

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>

#include "broker/store/state/rows.h"
#include "storage/base/check.h"

namespace tern::replica {

namespace {

std::string MakeBodyKey(std::uint64_t first, std::uint64_t second) {
  std::string key = table::NumberKey(first);
  table::AppendBig(key, second);
  return key;
}

// Out of line, because every log entry asks and few free a body.
[[gnu::noinline]] void MoveToEnd(std::vector<BodyId>& from, std::vector<BodyId>& to) {
  to.insert(to.end(), from.begin(), from.end());
  from.clear();
}

// Heads sort before all chunks, so a start reads them without reading a chunk.
std::string MakeHeadKey(BodyId id) {
  return MakeBodyKey(0, id);
}

Status ReportDamagedBody(std::string_view what) {
  return {Status::Kind::kCorrupt, "inconsistent body rows: " + std::string(what)};
}

// Not zeroed, so its pages take memory only once they are filled.
SharedBytes AllocatePayload(std::uint32_t size, std::uint8_t*& buffer) {
  auto owned = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  buffer = owned.get();
  return SharedBytes::Adopt(std::move(owned), size);
}

// A wrong guess costs a copy of the part that was equal, in one turn.
constexpr std::size_t kBorrowedBytesMax = std::size_t{64} << 20U;

bool MatchesAt(const SharedBytes& whole, std::size_t offset, std::span<const std::uint8_t> part) {
  return std::memcmp(whole.bytes().subspan(offset).data(), part.data(), part.size()) == 0;
}

// The first `chunks` chunks must fill `to` exactly.
Status ReadChunks(const table::Engine& engine, table::ShardId shard, BodyId id,
                  std::uint32_t chunks, std::span<std::uint8_t> to) {
  std::string value;
  for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) {
    Status status = engine.Get(shard, table::Table::kBodies, MakeBodyKey(id, chunk), value);
    ChunkRow row;
    if (status.ok()) status = DecodeRow(value, row);
    if (!status.ok()) return status;
    if (row.bytes.size() > to.size()) return ReportDamagedBody("chunks exceed the body's size");
    std::memcpy(to.data(), row.bytes.data(), row.bytes.size());
    to = to.subspan(row.bytes.size());
  }
  return to.empty() ? Status() : ReportDamagedBody("chunks fall short of the body's size");
}

}  // namespace

Status ReadBody(const table::Engine& engine, table::ShardId shard, const BodyRead& read,
                SharedBytes& payload) {
  if (read.stored_chunks == 0 && read.dirty_chunks.size() == 1) {
    payload = read.dirty_chunks.front();
    return {};
  }
  std::uint8_t* buffer = nullptr;
  SharedBytes whole = AllocatePayload(read.size, buffer);
  std::size_t end = read.size;
  for (auto chunk = read.dirty_chunks.rbegin(); chunk != read.dirty_chunks.rend(); ++chunk) {
    end -= chunk->size();
    std::memcpy(buffer + end, chunk->bytes().data(), chunk->size());
  }
  Status status = ReadChunks(engine, shard, read.id, read.stored_chunks, {buffer, end});
  if (status.ok()) payload = std::move(whole);
  return status.kind() == Status::Kind::kNotFound ? Status() : status;
}

// ---- Applying -----------------------------------------------------------------------------------

bool Bodies::AppendChunk(const ChunkEntry& chunk, SharedBytes bytes) {
  auto at = bodies_.find(chunk.body);
  if (chunk.offset == 0) {
    if (at == bodies_.end()) {
      at = bodies_.try_emplace(chunk.body).first;
      Body& added = at->second;
      added.serial = ++last_serial_;
      added.head.size = chunk.size;
      added.head.resident = chunk.resident;
      if (chunk.resident) added.payload = AllocatePayload(chunk.size, added.filling);
    }
    at->second.head.pinned = true;
    pinned_.insert(chunk.body);
    MarkChanged(at);
  }
  if (at == bodies_.end()) return false;
  Body& body = at->second;
  if (chunk.size != body.head.size || chunk.offset != body.head.received) return false;
  if (body.borrowed && !MatchesAt(body.payload, chunk.offset, bytes.bytes())) {
    const SharedBytes guess =
        std::exchange(body.payload, AllocatePayload(chunk.size, body.filling));
    std::memcpy(body.filling, guess.bytes().data(), chunk.offset);
    body.borrowed = false;
  }
  if (body.filling != nullptr) {
    std::memcpy(body.filling + chunk.offset, bytes.bytes().data(), bytes.size());
  }
  body.head.received += static_cast<std::uint32_t>(bytes.size());
  ++body.head.chunks;
  dirty_bytes_ += bytes.size();
  if (bytes.size() < body.head.size) dirty_large_bytes_ += bytes.size();
  body.dirty.push_back(std::move(bytes));
  MarkChanged(at);
  return true;
}

void Bodies::Unpin(BodyId id) {
  if (pinned_.erase(id) == 0) return;
  const auto at = bodies_.find(id);
  at->second.head.pinned = false;
  MarkChanged(at);
  EraseIfUnused(at);
}

bool Bodies::AddReference(BodyId id) {
  const auto at = bodies_.find(id);
  if (at == bodies_.end() || !at->second.is_complete()) return false;
  ++at->second.references;
  return true;
}

void Bodies::DropReference(BodyId id) {
  const auto at = bodies_.find(id);
  TERN_CHECK(at != bodies_.end() && at->second.references > 0, "a body outlives its references");
  --at->second.references;
  EraseIfUnused(at);
}

void Bodies::AdoptPayload(BodyId id, const SharedBytes& payload) {
  const auto at = bodies_.find(id);
  if (at == bodies_.end() || at->second.filling == nullptr) return;
  at->second.payload = payload;
  at->second.filling = nullptr;
}

void Bodies::BorrowPayload(BodyId id, const SharedBytes& guess) {
  Body& body = bodies_.at(id);
  if (body.filling == nullptr || guess.size() != body.head.size ||
      guess.size() > kBorrowedBytesMax ||
      !MatchesAt(guess, 0, {body.filling, body.head.received})) {
    return;
  }
  body.payload = guess;
  body.filling = nullptr;
  body.borrowed = true;
}

void Bodies::TakeFreed(std::vector<BodyId>& freed) {
  if (!freed_.empty()) MoveToEnd(freed_, freed);
}

void Bodies::MarkChanged(Map::iterator at) {
  at->second.row.Change();
  changed_.insert(at->first);
}

void Bodies::EraseIfUnused(Map::iterator at) {
  Body& body = at->second;
  if (body.head.pinned || body.references > 0) return;
  DropDirty(body, body.dirty.size());
  if (body.row.in_tables()) deleted_.push_back({at->first, body.head.chunks});
  changed_.erase(at->first);
  given_.erase(at->first);
  freed_.push_back(at->first);
  bodies_.erase(at);
}

void Bodies::DropDirty(Body& body, std::size_t count) {
  for (const SharedBytes& chunk : std::span(body.dirty).first(count)) {
    dirty_bytes_ -= chunk.size();
    if (chunk.size() < body.head.size) dirty_large_bytes_ -= chunk.size();
  }
  body.dirty.erase(body.dirty.begin(), body.dirty.begin() + static_cast<std::ptrdiff_t>(count));
}

// ---- Reading ------------------------------------------------------------------------------------

const Bodies::Body* Bodies::Find(BodyId id) const {
  const auto at = bodies_.find(id);
  return at == bodies_.end() ? nullptr : &at->second;
}

bool Bodies::IsReady(BodyId id) const {
  const Body* body = Find(id);
  return body != nullptr && body->head.pinned && body->is_complete();
}

BodyRead Bodies::PrepareRead(BodyId id) const {
  const Body& body = bodies_.at(id);
  return {id, body.serial, body.head.size,
          body.head.chunks - static_cast<std::uint32_t>(body.dirty.size()), body.dirty};
}

bool Bodies::StillHas(const BodyRead& read) const {
  const Body* body = Find(read.id);
  return body != nullptr && body->serial == read.serial;
}

void Bodies::AddTo(StateHash& hash) const {
  if (bodies_.empty()) return;
  hash.Add(bodies_.size());
  for (const BodyId id : pinned_) {
    hash.Add(id);
    hash.Add(bodies_.at(id).head.received);
  }
  if (!hash.with_texts()) return;
  for (const auto& [id, body] : bodies_) {
    hash.Add(id);
    hash.Add(body.head.size);
    hash.Add(body.references);
  }
}

// ---- Rows ---------------------------------------------------------------------------------------

void Bodies::WriteCheckpoint(table::Batch& batch, FieldWriter& out) {
  // Deletions come first, because an ID may be in use again.
  given_deleted_ = std::exchange(deleted_, {});
  for (const Deleted& deleted : given_deleted_) {
    batch.Delete(table::Table::kBodies, MakeHeadKey(deleted.id));
    for (std::uint32_t chunk = 0; chunk < deleted.chunks; ++chunk) {
      batch.Delete(table::Table::kBodies, MakeBodyKey(deleted.id, chunk));
    }
  }
  given_ = std::exchange(changed_, {});
  for (const BodyId id : given_) {
    Body& body = bodies_.at(id);
    body.row.Give();
    body.given = static_cast<std::uint32_t>(body.dirty.size());
    batch.Put(table::Table::kBodies, MakeHeadKey(id), EncodeRow(out, body.head));
    std::uint32_t chunk = body.head.chunks - body.given;
    for (const SharedBytes& bytes : body.dirty) {
      batch.Put(table::Table::kBodies, MakeBodyKey(id, chunk++),
                EncodeRow(out, ChunkRow{bytes.bytes()}));
    }
  }
}

void Bodies::FinishCheckpoint(bool durable) {
  for (const BodyId id : std::exchange(given_, {})) {
    Body& body = bodies_.at(id);
    body.row.Done(durable);
    if (durable) {
      DropDirty(body, body.given);
    } else {
      changed_.insert(id);
    }
    body.given = 0;
  }
  if (!durable) deleted_.insert(deleted_.end(), given_deleted_.begin(), given_deleted_.end());
  given_deleted_.clear();
}

Status Bodies::Load(const table::Engine& engine, table::ShardId shard) {
  table::PageRequest request;
  request.table = table::Table::kBodies;
  request.before = table::NumberKey(1);
  std::vector<table::Row> rows;
  do {
    std::string next;
    if (Status status = engine.ReadPage(shard, request, rows, next); !status.ok()) return status;
    for (const table::Row& row : rows) {
      if (Status status = LoadBody(engine, shard, row); !status.ok()) return status;
    }
    request.from = std::move(next);
  } while (!request.from.empty());
  return {};
}

Status Bodies::LoadBody(const table::Engine& engine, table::ShardId shard, const table::Row& row) {
  const BodyId id = table::BigAt(row.key, sizeof(BodyId)).value_or(0);
  if (id == 0 || row.key != MakeHeadKey(id)) return ReportDamagedBody("a head has an invalid key");
  Body& body = bodies_[id];
  if (Status status = DecodeRow(row.value, body.head); !status.ok()) return status;
  body.row.Loaded();
  if (body.head.pinned) pinned_.insert(id);
  if (!body.head.resident) return {};
  body.payload = AllocatePayload(body.head.size, body.filling);
  Status status =
      ReadChunks(engine, shard, id, body.head.chunks, {body.filling, body.head.received});
  if (status.kind() == Status::Kind::kNotFound) return ReportDamagedBody("a chunk is missing");
  return status;
}

Status Bodies::CheckReferences() const {
  const bool unused = std::ranges::any_of(bodies_, [](const auto& entry) {
    return !entry.second.head.pinned && entry.second.references == 0;
  });
  return unused ? ReportDamagedBody("nothing refers to a body") : Status();
}

}  // namespace tern::replica
