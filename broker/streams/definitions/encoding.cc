#include "broker/streams/definitions/encoding.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/streams/definitions/validation.h"
#include "broker/streams/fields.h"
#include "storage/base/crc32c.h"

namespace tern::streams {
namespace {

constexpr std::uint8_t kDefinitionsVersion = 12;
// Written only while a queue has a prefetch.
constexpr std::uint8_t kPrefetchVersion = 13;
constexpr std::uint8_t kDefinitionsKind = 15;

// These two give the order of the fields, for writing and for reading. A stream's role and filters
// follow.
void VisitStreamFields(auto& stream, auto visit) {
  visit(stream.id, stream.name, stream.partitions, stream.first_shard, stream.uid,
        stream.retention.max_age_ms, stream.retention.max_bytes, stream.refuses_when_full,
        stream.keeps_qos0, stream.is_from_file);
}

void VisitQueueFields(std::uint8_t version, auto& queue, auto visit) {
  visit(queue.id, queue.name, queue.stream, queue.filter, queue.starts_at_latest,
        queue.orders_by_topic, queue.ack_timeout_ms, queue.attempts, queue.retry_min_ms,
        queue.retry_max_ms, queue.is_from_file, queue.is_sink, queue.is_paused);
  if (version >= kPrefetchVersion) visit(queue.prefetch);
}

std::uint8_t ChooseVersion(const Definitions& definitions) {
  const auto has_prefetch = [](const auto& row) { return row.second.prefetch != 0; };
  return std::ranges::any_of(definitions.queues, has_prefetch) ? kPrefetchVersion
                                                               : kDefinitionsVersion;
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
           (row.second.filter.empty() ? row.second.is_sink
                                      : FindFilterProblem(row.second.filter) == nullptr);
  });
}

std::uint64_t ToField(std::chrono::milliseconds duration) {
  return static_cast<std::uint64_t>(duration.count());
}

std::uint32_t ChecksumFields(const auto&... fields) {
  FieldWriter out;
  PutFields(out, fields...);
  return Crc32c(AsBytes(out.text()));
}

}  // namespace

bool IsDefinitionsEntry(std::span<const std::uint8_t> entry) {
  return entry.size() >= 2 && (entry[0] == kDefinitionsVersion || entry[0] == kPrefetchVersion) &&
         entry[1] == kDefinitionsKind;
}

std::vector<std::uint8_t> EncodeDefinitions(const Definitions& definitions) {
  FieldWriter out;
  const auto write = [&out](const auto&... fields) { PutFields(out, fields...); };
  const std::uint8_t version = ChooseVersion(definitions);
  write(version, kDefinitionsKind, definitions.revision, definitions.last_id);
  write(static_cast<std::uint32_t>(definitions.streams.size()));
  for (const auto& [id, stream] : definitions.streams) {
    VisitStreamFields(stream, write);
    write(stream.role, stream.filters);
  }
  write(static_cast<std::uint32_t>(definitions.queues.size()));
  for (const auto& [id, queue] : definitions.queues) VisitQueueFields(version, queue, write);
  return out.Take();
}

Status DecodeDefinitions(std::span<const std::uint8_t> bytes, Definitions& definitions) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  if (version > kPrefetchVersion) {
    return {Status::Kind::kNotSupported,
            "the definitions of streams were written by a newer TernMQ (version " +
                std::to_string(version) + "); upgrade this node"};
  }
  in.Demand(in.Get<std::uint8_t>() == kDefinitionsKind);
  const auto read = [&in](auto&... fields) { GetFields(in, fields...); };
  definitions = {};
  read(definitions.revision, definitions.last_id);
  for (std::uint32_t left = in.GetCount(1); left > 0 && in.ok(); --left) {
    Stream stream;
    VisitStreamFields(stream, read);
    stream.role = static_cast<Stream::Role>(in.Get<std::uint8_t>());
    stream.filters.resize(in.GetCount(4));  // GetField() expects larger items.
    for (std::string& filter : stream.filters) read(filter);
    AddDecodedRow(in, stream, definitions.last_id, definitions.streams);
  }
  for (std::uint32_t left = in.GetCount(1); left > 0 && in.ok(); --left) {
    Queue queue;
    VisitQueueFields(version, queue, read);
    AddDecodedRow(in, queue, definitions.last_id, definitions.queues);
  }
  in.Demand(version == ChooseVersion(definitions));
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
  return ChecksumFields(spec.filters, spec.partitions, ToField(spec.max_age), spec.max_bytes,
                        spec.full, spec.keep_qos0);
}

std::uint32_t ComputeChecksum(const QueueSpec& spec) {
  return ChecksumFields(spec.filter, spec.stream, spec.partitions, spec.max_bytes, spec.full,
                        spec.start, spec.order, ToField(spec.ack_timeout), spec.attempts,
                        ToField(spec.retry_min), ToField(spec.retry_max),
                        ToField(spec.dead_max_age), spec.dead_max_bytes, spec.is_sink) ^
         spec.prefetch;
}

}  // namespace tern::streams
