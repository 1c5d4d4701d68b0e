// The rows of a StreamState, and its hash.

#include "broker/store/state/stream_state.h"
#include "broker/streams/fields.h"

namespace tern::replica {
namespace {

constexpr std::uint8_t kStreamRowVersion = 1;
// Of the rows that format 13 has added or extended.
constexpr std::uint8_t kExtendedStreamRowVersion = 2;
constexpr std::string_view kUpgradeRowKey = "u";
// The first byte of a key.
constexpr char kLogRow = 'l';
constexpr char kQueueRow = 'q';
constexpr char kReaderRow = 'r';
constexpr char kTenantRow = 't';

std::string MakePartitionRowKey(char kind, streams::PartitionKey key) {
  return kind + table::NumberKey(key.id) + table::NumberKey(key.partition);
}

std::string_view EncodeStreamRow(FieldWriter& out, const auto&... fields) {
  out.Clear();
  streams::PutFields(out, kStreamRowVersion, fields...);
  return out.text();
}

std::string_view EncodeLogHead(FieldWriter& out, const StreamLog& log) {
  const LogHead& head = log.head();
  out.Clear();
  streams::PutFields(out, log.HasExtension() ? kExtendedStreamRowVersion : kStreamRowVersion,
                     head.first, head.end, head.checksum, head.imported_us);
  return out.text();
}

std::string_view EncodeQueueRow(FieldWriter& out, const QueuePosition& queue) {
  out.Clear();
  const bool is_extended = queue.sink.has_history();
  streams::PutFields(out, is_extended ? kExtendedStreamRowVersion : kStreamRowVersion, queue.stream,
                     queue.next_offset, queue.ListJobs(), queue.finished, queue.lost,
                     queue.dead_letters, queue.sink);
  if (is_extended) streams::PutField(out, queue.sink.history);
  if (queue.orphans != 0) streams::PutField(out, queue.orphans);
  return out.text();
}

}  // namespace

std::string MakeReaderRowKey(SessionId session, std::string_view subscription) {
  return (kReaderRow + table::NumberKey(session.raw())).append(subscription);
}

void StreamState::WriteCheckpoint(table::Batch& batch) {
  constexpr table::Table kTable = table::Table::kStreamHeads;
  dropped_in_checkpoint_ = dropped_.size();
  for (const streams::Id id : dropped_) {
    const std::string from = table::NumberKey(id);
    batch.DeleteRange(table::Table::kStreamBlocks, from, table::AfterPrefix(from));
    for (const char kind : {kLogRow, kQueueRow, kTenantRow}) {
      batch.DeleteRange(kTable, kind + from, table::AfterPrefix(kind + from));
    }
  }
  FieldWriter out;
  if (uncounted_ms_) {
    out.Put(kExtendedStreamRowVersion, *uncounted_ms_);
    batch.Put(kTable, kUpgradeRowKey, out.text());
  }
  for (auto& [key, log] : logs_) {
    EncodeLogHead(out, log);
    if (log.HasExtension()) log.WriteExtension(out);
    batch.Put(kTable, MakePartitionRowKey(kLogRow, key), out.text());
    log.WriteBlocks(key, batch);
  }
  for (auto& [key, queue] : queues_) {
    if (!std::exchange(queue.is_dirty, false)) continue;
    batch.Put(kTable, MakePartitionRowKey(kQueueRow, key), EncodeQueueRow(out, queue));
  }
  for (auto& [key, reader] : readers_) {
    if (!std::exchange(reader.is_dirty, false)) continue;
    batch.Put(kTable, MakeReaderRowKey(key.first, key.second),
              EncodeStreamRow(out, reader.position));
  }
  WriteTenantSpans(batch);
}

void StreamState::WriteTenantSpans(table::Batch& batch) {
  FieldWriter out;
  for (auto& [key, tenants] : tenant_spans_) {
    const std::string prefix = MakePartitionRowKey(kTenantRow, key);
    const std::uint64_t oldest = GetLog(key).GetOldestOffset();
    for (auto& [tenant, spans] : tenants) {
      spans.EraseBefore(oldest);
      if (spans.size() == 0) {
        young_.Delete(table::Table::kStreamHeads, prefix + tenant);
      } else if (std::exchange(spans.is_dirty, false)) {
        out.Clear();
        out.Put(kExtendedStreamRowVersion);
        spans.Write(out);
        batch.Put(table::Table::kStreamHeads, prefix + tenant, out.text());
      }
    }
    std::erase_if(tenants, [](const auto& entry) { return entry.second.size() == 0; });
  }
}

void StreamState::FinishCheckpoint(bool durable) {
  for (auto& [key, log] : logs_) log.FinishCheckpoint(durable);
  const auto dropped = static_cast<std::ptrdiff_t>(std::exchange(dropped_in_checkpoint_, 0));
  if (durable) {
    dropped_.erase(dropped_.begin(), dropped_.begin() + dropped);
    return;
  }
  for (auto& [key, queue] : queues_) queue.is_dirty = true;
  for (auto& [key, reader] : readers_) reader.is_dirty = true;
  for (auto& [key, tenants] : tenant_spans_) {
    for (auto& [tenant, spans] : tenants) spans.is_dirty = true;
  }
}

std::optional<SessionId> StreamState::FindReaderOfRow(std::string_view key) {
  if (!key.starts_with(kReaderRow)) return std::nullopt;
  return SessionId(table::BigAt(key, 1).value_or(0));
}

Status StreamState::Load(const table::Engine& engine, table::ShardId shard) {
  return engine.Scan(shard, table::Table::kStreamHeads,
                     std::bind_front(&StreamState::LoadRow, this));
}

Status StreamState::LoadRow(std::string_view key, std::string_view value) {
  FieldReader in(AsBytes(value));
  const auto version = in.Get<std::uint8_t>();
  if (version > kExtendedStreamRowVersion) {
    return {Status::Kind::kNotSupported,
            "a row of a stream was written by a newer version of TernMQ; upgrade this node"};
  }
  const streams::PartitionKey partition{
      table::BigAt(key, 1).value_or(0),
      static_cast<std::uint32_t>(table::BigAt(key, 9).value_or(0))};
  if (key == MakePartitionRowKey(kLogRow, partition)) {
    LogHead head;
    streams::GetFields(in, head.first, head.end, head.checksum, head.imported_us);
    in.Demand(head.first.offset <= head.end.offset);
    StreamLog& log = logs_.try_emplace(partition, dirty_bytes_, head).first->second;
    if (version == kExtendedStreamRowVersion) log.ReadExtension(in);
  } else if (key == kUpgradeRowKey) {
    uncounted_ms_ = in.Get<std::uint64_t>();
  } else if (key == MakePartitionRowKey(kQueueRow, partition)) {
    QueuePosition& queue = queues_[partition];
    std::vector<streams::Job> jobs;
    streams::GetFields(in, queue.stream, queue.next_offset, jobs, queue.finished, queue.lost,
                       queue.dead_letters, queue.sink);
    if (version == kExtendedStreamRowVersion) streams::GetField(in, queue.sink.history);
    if (queue.sink.has_history() && in.left() != 0) streams::GetField(in, queue.orphans);
    for (const streams::Job& job : jobs) queue.jobs[job.offset] = job.failures;
  } else if (key.starts_with(kReaderRow) && key.size() > 9) {
    streams::GetField(in, readers_[{SessionId(partition.id), std::string(key.substr(9))}].position);
  } else if (const auto prefix = MakePartitionRowKey(kTenantRow, partition);
             key.starts_with(prefix)) {
    tenant_spans_[partition][std::string(key.substr(prefix.size()))].Read(in);
  } else {
    in.Demand(false);
  }
  if (version != 0 && in.Complete()) return {};
  return {Status::Kind::kCorrupt, "a row of a stream is corrupted"};
}

// One turn does this, so jobs, readers, and kept and removed records are only counted.
void StreamState::AddTo(StateHash& hash) const {
  FieldWriter out;
  for (const auto& [key, log] : logs_) {
    hash.Add(EncodeStreamRow(out, key));
    hash.Add(EncodeLogHead(out, log));
    if (!log.HasExtension()) continue;
    hash.Add(EncodeStreamRow(out, log.head().lead_us, log.head().largest_bytes, log.kept().size(),
                             log.kept_bytes(), log.removed_count()));
  }
  for (const auto& [key, queue] : queues_) {
    hash.Add(EncodeStreamRow(out, key, queue.stream, queue.next_offset, queue.jobs.size(),
                             queue.GetOldestNeeded(), queue.finished, queue.lost,
                             queue.dead_letters, queue.sink));
    if (queue.sink.has_history()) hash.Add(EncodeStreamRow(out, queue.sink.history));
    if (queue.orphans != 0) hash.Add(queue.orphans);
  }
  if (uncounted_ms_) hash.Add(*uncounted_ms_);
  if (!readers_.empty()) hash.Add(readers_.size());
}

}  // namespace tern::replica
