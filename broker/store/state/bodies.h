// The bodies of one shard: payloads that are stored once, in chunks, for all messages that refer
// to them (FORMAT.md).
//
//   first chunk -> pinned -> complete: entries may refer to it -> unpinned -> last reference gone
//
// A chunk stays in memory until a checkpoint has stored it. Only a resident body (a retained value)
// is also kept whole. References are not stored: loading counts them. No I/O except in Load() and
// ReadBody().
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "broker/session/message.h"
#include "broker/store/state/body_id.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/row_mark.h"
#include "broker/store/state/state_hash.h"
#include "storage/base/fields.h"
#include "storage/base/shared_bytes.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

// The replicated part of a body besides its bytes.
struct BodyHead {
  std::uint32_t size = 0;
  std::uint32_t received = 0;  // bytes
  std::uint32_t chunks = 0;    // received
  bool pinned = true;
  bool resident = false;
};

// Everything that another thread needs to assemble a complete body.
struct BodyRead {
  BodyId id = 0;
  std::uint64_t serial = 0;
  std::uint32_t size = 0;
  std::uint32_t stored_chunks = 0;        // the first ones, in the tables
  std::vector<SharedBytes> dirty_chunks;  // the others
};

// Waits for the disk. Leaves `payload` empty if a chunk is missing; see Bodies::StillHas().
Status ReadBody(const table::Engine& engine, table::ShardId shard, const BodyRead& read,
                SharedBytes& payload);

[[nodiscard]] inline mqtt::MessageView StripPayload(mqtt::MessageView message) {
  message.payload = {};
  return message;
}
[[nodiscard]] inline session::MessageRef AttachPayload(mqtt::MessageView message,
                                                       const SharedBytes& payload) {
  message.payload = payload.bytes();
  return session::MessageRef(message, payload);
}

class Bodies {
 public:
  struct Body {
    BodyHead head;
    std::uint64_t serial = 0;  // tells a body from a deleted one with its ID; not replicated
    std::uint64_t references = 0;
    std::vector<SharedBytes> dirty;   // the last chunks, which the tables may lack
    std::uint32_t given = 0;          // how many of them the running checkpoint writes
    SharedBytes payload;              // only if resident
    std::uint8_t* filling = nullptr;  // the buffer of `payload` while chunks are copied into it
    bool borrowed = false;            // chunks are compared with `payload` instead
    RowMark row;

    [[nodiscard]] bool is_complete() const { return head.received == head.size; }
  };

  // `bytes` holds the entry's bytes. False if the chunk is not the next one of its body.
  bool AppendChunk(const ChunkEntry& chunk, SharedBytes bytes);
  void Unpin(BodyId id);
  // False if there is no such complete body.
  bool AddReference(BodyId id);
  void DropReference(BodyId id);
  // Saves the leader a copy: it has the whole payload of this resident body already.
  void AdoptPayload(BodyId id, const SharedBytes& payload);
  // Saves a follower a copy: `guess` may be the payload of this resident body, which has just
  // begun. It is used for as long as the chunks equal it.
  void BorrowPayload(BodyId id, const SharedBytes& guess);
  // Appends the bodies that were deleted since the last call.
  void TakeFreed(std::vector<BodyId>& freed);

  // Null if there is none.
  [[nodiscard]] const Body* Find(BodyId id) const;
  // Whether an entry may refer to it.
  [[nodiscard]] bool IsReady(BodyId id) const;
  // Both need an existing body.
  [[nodiscard]] std::uint32_t GetSize(BodyId id) const { return bodies_.at(id).head.size; }
  [[nodiscard]] BodyRead PrepareRead(BodyId id) const;
  // False if the body was deleted since PrepareRead(), so that its chunks may be missing.
  [[nodiscard]] bool StillHas(const BodyRead& read) const;

  [[nodiscard]] std::size_t size() const { return bodies_.size(); }
  [[nodiscard]] BodyId highest_id() const { return bodies_.empty() ? 0 : bodies_.rbegin()->first; }
  [[nodiscard]] const std::set<BodyId>& pinned() const { return pinned_; }
  // Of the chunks in memory, and of those among them whose body has several.
  [[nodiscard]] std::uint64_t dirty_bytes() const { return dirty_bytes_; }
  [[nodiscard]] std::uint64_t dirty_large_bytes() const { return dirty_large_bytes_; }

  // As Shard::Checkpoint() and Shard::CheckpointDone().
  void WriteCheckpoint(table::Batch& batch, FieldWriter& out);
  void FinishCheckpoint(bool durable);
  // Load(), then AddReference() for everything that refers to a body, then CheckReferences().
  Status Load(const table::Engine& engine, table::ShardId shard);
  [[nodiscard]] Status CheckReferences() const;

  // Adds nothing if there are no bodies, as in the formats that have none.
  void AddTo(StateHash& hash) const;

 private:
  using Map = std::map<BodyId, Body>;
  struct Deleted {
    BodyId id;
    std::uint32_t chunks;
  };

  void MarkChanged(Map::iterator at);
  void EraseIfUnused(Map::iterator at);
  // Frees the first `count` chunks in memory.
  void DropDirty(Body& body, std::size_t count);
  Status LoadBody(const table::Engine& engine, table::ShardId shard, const table::Row& row);

  Map bodies_;
  std::set<BodyId> pinned_;
  std::set<BodyId> changed_;
  std::vector<Deleted> deleted_;
  // What the running checkpoint writes and deletes.
  std::set<BodyId> given_;
  std::vector<Deleted> given_deleted_;
  std::vector<BodyId> freed_;
  std::uint64_t last_serial_ = 0;
  std::uint64_t dirty_bytes_ = 0;
  std::uint64_t dirty_large_bytes_ = 0;
};

}  // namespace tern::replica
