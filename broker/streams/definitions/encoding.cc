#include "broker/streams/definitions/encoding.h"

#include <string>
#include <utility>

#include "broker/streams/definitions/validation.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::streams {
namespace {

constexpr std::uint8_t kDefinitionsKind = 15;

// These two give the order of the fields, for writing and for reading.
void VisitStreamFields(auto& stream, auto visit) {
  visit(stream.id, stream.name, stream.role, stream.partitions, stream.first_shard, stream.uid,
        stream.filters, stream.retention.max_age_ms, stream.retention.max_bytes,
        stream.refuses_when_full, stream.keeps_qos0, stream.is_from_file);
}

void VisitQueueFields(auto& queue, auto visit) {
  visit(queue.id, queue.name, queue.stream, queue.filter, queue.starts_at_latest,
        queue.orders_by_topic, queue.ack_timeout_ms, queue.attempts, queue.retry_min_ms,
        queue.retry_max_ms, queue.is_from_file);
}

template <typename T>
void WriteDefinitionField(FieldWriter& out, const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    out.PutText(value);
  } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
    out.Put(static_cast<std::uint32_t>(value.size()));
    for (const std::string& text : value) out.PutText(text);
  } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
    out.Put(static_cast<std::uint64_t>(value.count()));
  } else if constexpr (sizeof(T) == 1) {
    out.Put(static_cast<std::uint8_t>(value));
  } else {
    out.Put(value);
  }
}

template <typename T>
void ReadDefinitionField(FieldReader& in, T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    value = in.GetText();
  } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
    value.resize(in.GetCount(2));
    for (std::string& text : value) text = in.GetText();
  } else if constexpr (sizeof(T) == 1) {
    const auto byte = in.Get<std::uint8_t>();
    value = static_cast<T>(byte);
    in.Demand(static_cast<std::uint8_t>(value) == byte);
  } else {
    value = in.Get<T>();
  }
}

template <typename Row>
void AddDecodedRow(FieldReader& in, const Row& row, Id last_id, std::map<Id, Row>& rows) {
  in.Demand(row.id > (rows.empty() ? 0 : rows.rbegin()->first) && row.id <= last_id);
  rows.emplace(row.id, row);
}

// What the users of a Catalog rely on.
bool AreConsistent(const Definitions& definitions) {
  for (const auto& [id, stream] : definitions.streams) {
    if (stream.role > Stream::Role::kDeadLetters) return false;
    if (stream.partitions == 0 || stream.partitions > kStreamPartitionsMax) return false;
    const Id owner = stream.role == Stream::Role::kDeadLetters ? id - 1 : id;
    if (definitions.queues.contains(owner) == (stream.role == Stream::Role::kPlain)) return false;
    for (const std::string& filter : stream.filters) {
      if (FindFilterProblem(filter) != nullptr) return false;
    }
  }
  return std::ranges::all_of(definitions.queues, [&](const auto& row) {
    const auto stream = definitions.streams.find(row.second.stream);
    const auto dead = definitions.streams.find(row.second.dead_letters());
    return stream != definitions.streams.end() && dead != definitions.streams.end() &&
           dead->second.partitions == stream->second.partitions &&
           dead->second.first_shard == stream->second.first_shard &&
           FindFilterProblem(row.second.filter) == nullptr;
  });
}

std::uint32_t ChecksumFields(const auto&... fields) {
  FieldWriter out;
  (WriteDefinitionField(out, fields), ...);
  return Crc32c(AsBytes(out.text()));
}

}  // namespace

bool IsDefinitionsEntry(std::span<const std::uint8_t> entry) {
  return entry.size() >= 2 && entry[0] == kDefinitionsFormat && entry[1] == kDefinitionsKind;
}

std::vector<std::uint8_t> EncodeDefinitions(const Definitions& definitions) {
  FieldWriter out;
  const auto write = [&out](const auto&... fields) { (WriteDefinitionField(out, fields), ...); };
  write(kDefinitionsFormat, kDefinitionsKind, definitions.revision, definitions.last_id);
  write(static_cast<std::uint32_t>(definitions.streams.size()));
  for (const auto& [id, stream] : definitions.streams) VisitStreamFields(stream, write);
  write(static_cast<std::uint32_t>(definitions.queues.size()));
  for (const auto& [id, queue] : definitions.queues) VisitQueueFields(queue, write);
  return out.Take();
}

Status DecodeDefinitions(std::span<const std::uint8_t> bytes, Definitions& definitions) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  if (version > kDefinitionsFormat) {
    return {Status::Kind::kNotSupported,
            "the definitions of streams were written by a newer TernMQ (version " +
                std::to_string(version) + "); upgrade this node"};
  }
  in.Demand(version == kDefinitionsFormat && in.Get<std::uint8_t>() == kDefinitionsKind);
  const auto read = [&in](auto&... fields) { (ReadDefinitionField(in, fields), ...); };
  definitions = {};
  read(definitions.revision, definitions.last_id);
  for (std::uint32_t left = in.GetCount(1); left > 0 && in.ok(); --left) {
    Stream stream;
    VisitStreamFields(stream, read);
    AddDecodedRow(in, stream, definitions.last_id, definitions.streams);
  }
  for (std::uint32_t left = in.GetCount(1); left > 0 && in.ok(); --left) {
    Queue queue;
    VisitQueueFields(queue, read);
    AddDecodedRow(in, queue, definitions.last_id, definitions.queues);
  }
  if (in.Complete() && AreConsistent(definitions)) return {};
  return {Status::Kind::kCorrupt, "the definitions of streams are corrupted"};
}

Status ApplyDefinitionsEntry(std::span<const std::uint8_t> entry, Definitions& current) {
  Definitions next;
  Status status = DecodeDefinitions(entry, next);
  if (status.ok() && next.revision == current.revision + 1) current = std::move(next);
  return status;
}

std::uint32_t ComputeChecksum(const StreamSpec& spec) {
  return ChecksumFields(spec.filters, spec.partitions, spec.max_age, spec.max_bytes, spec.full,
                        spec.keep_qos0);
}

std::uint32_t ComputeChecksum(const QueueSpec& spec) {
  return ChecksumFields(spec.filter, spec.stream, spec.partitions, spec.max_bytes, spec.full,
                        spec.start, spec.order, spec.ack_timeout, spec.attempts, spec.retry_min,
                        spec.retry_max, spec.dead_max_age, spec.dead_max_bytes);
}

}  // namespace tern::streams
