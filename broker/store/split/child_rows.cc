#include "broker/store/split/child_rows.h"

#include <optional>
#include <string>
#include <vector>

#include <absl/container/flat_hash_set.h>
#include "broker/store/state/rows.h"
#include "broker/store/state/shard.h"
#include "storage/table/chunk.h"

namespace tern::replica {
namespace {

using table::Table;

constexpr std::size_t kCopyChunkBytes = std::size_t{1} << 20U;

class ChildCopier {
 public:
  ChildCopier(table::Export& parent, table::Import& rows, const std::atomic<bool>& is_cancelled)
      : parent_(parent), rows_(rows), is_cancelled_(is_cancelled) {}

  // Each table needs what the ones before it have collected.
  Status Run(std::uint32_t child) {
    CopyTable(Table::kShard, &ChildCopier::WantsShardRow);
    if (status_.ok() && (split_.child != child || split_.stage != ShardSplit::Stage::kFrozen))
      return {Status::Kind::kNotFound, "the parent has moved on; the leader will send a snapshot"};
    CopyTable(Table::kSessions, &ChildCopier::WantsSession);
    for (const Table table :
         {Table::kSubscriptions, Table::kQueues, Table::kReceived, Table::kReplays}) {
      CopyTable(table, &ChildCopier::WantsSessionRow);
    }
    CopyTable(Table::kQueueIndex, &ChildCopier::WantsIndexRow);
    if (!bodies_.empty()) CopyTable(Table::kBodies, &ChildCopier::WantsBodyRow);
    CopyTable(Table::kStreamHeads, &ChildCopier::WantsStreamRow);
    if (status_.ok() && !chunk_.Empty()) WriteChunk(/*is_last=*/false);
    if (status_.ok()) WriteChunk(/*is_last=*/true);
    return status_;
  }

 private:
  // These set `status_` if the row is damaged.
  using Wants = bool (ChildCopier::*)(std::string_view key, std::string_view value);

  bool WantsShardRow(std::string_view key, std::string_view value) {
    if (key == ShardSplit::kRowKey) status_ = DecodeRow(value, split_);
    return key != ShardSplit::kRowKey && key != RetainedSequence::kRowKey;
  }

  bool WantsSession(std::string_view client_id, std::string_view value) {
    if (!split_.Moves(client_id)) return false;
    SessionRecord record(scratch_);
    status_ = DecodeRow(value, record);
    sessions_.insert(record.id.raw());
    return true;
  }

  bool WantsSessionRow(std::string_view key, std::string_view /*value*/) {
    return sessions_.contains(table::BigAt(key, 0).value_or(0));
  }

  bool WantsIndexRow(std::string_view key, std::string_view value) {
    if (!WantsSessionRow(key, value)) return false;
    if (const std::optional<std::uint64_t> block = table::BigAt(key, sizeof(SessionId))) {
      std::vector<QueuedMessage> messages;
      status_ = DecodeRow(value, *block, messages, scratch_.tenants);
      for (const QueuedMessage& message : messages) {
        if (message.body != 0) bodies_.insert(message.body);
      }
    }
    return true;
  }

  // A head has a zero in front of the body's ID.
  bool WantsBodyRow(std::string_view key, std::string_view /*value*/) {
    const BodyId first = table::BigAt(key, 0).value_or(0);
    return bodies_.contains(first != 0 ? first : table::BigAt(key, sizeof(BodyId)).value_or(0));
  }

  bool WantsStreamRow(std::string_view key, std::string_view /*value*/) {
    const std::optional<SessionId> reader = StreamState::FindReaderOfRow(key);
    return reader && sessions_.contains(reader->raw());
  }

  void CopyTable(Table table, Wants wants) {
    if (!status_.ok()) return;
    const Status scanned = parent_.Scan(table, [&](std::string_view key, std::string_view value) {
      if (is_cancelled_) return Status(Status::Kind::kIo, "the node is stopping");
      if (!(this->*wants)(key, value) || !status_.ok()) return status_;
      chunk_.Add(key_.assign(1, static_cast<char>(table)).append(key), value);
      if (chunk_.Bytes() >= kCopyChunkBytes) WriteChunk(/*is_last=*/false);
      return status_;
    });
    status_ = scanned;
  }

  void WriteChunk(bool is_last) {
    status_ = rows_.Add(std::exchange(chunk_, {}).Take(chunks_++, is_last));
  }

  table::Export& parent_;
  table::Import& rows_;
  const std::atomic<bool>& is_cancelled_;
  Status status_;
  ShardSplit split_;
  absl::flat_hash_set<std::uint64_t> sessions_;
  absl::flat_hash_set<BodyId> bodies_;
  YoungRows scratch_;
  table::ChunkWriter chunk_;
  std::string key_;
  std::uint64_t chunks_ = 0;
};

}  // namespace

Status CopyChildRows(std::uint32_t child, table::Export& parent, table::Import& rows,
                     const std::atomic<bool>& is_cancelled) {
  return ChildCopier(parent, rows, is_cancelled).Run(child);
}

}  // namespace tern::replica
