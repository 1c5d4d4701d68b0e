#include "broker/streams/definitions/editor.h"

#include <algorithm>
#include <vector>

#include "broker/mqtt/filter_overlap.h"
#include "broker/streams/definitions/encoding.h"
#include "broker/tenancy/names.h"

namespace tern::streams {
namespace {

constexpr std::size_t kConsumersMax = 64;
constexpr std::uint64_t kPartitionBytesMin = 1024;
constexpr std::uint64_t kMebibyte = 1U << 20U;

template <typename Row>
const Row* FindNamed(const std::map<Id, Row>& rows, const std::string& name) {
  for (const auto& [id, row] : rows) {
    if (row.name == name) return &row;
  }
  return nullptr;
}

template <typename Row>
bool HasRow(const std::map<Id, Row>& rows, const Row& row) {
  const auto found = rows.find(row.id);
  return found != rows.end() && found->second == row;
}

// Of a Queue or QueueSpec.
std::string NameKind(const auto& consumer) {
  return consumer.is_sink ? "sink" : "queue";
}

std::string NameOwnerKind(const Definitions& definitions, const Stream& stream) {
  const bool is_dead = stream.role == Stream::Role::kDeadLetters;
  return NameKind(definitions.queues.at(is_dead ? stream.id - 1 : stream.id));
}

std::string QuoteName(const std::string& kind, const std::string& name) {
  const auto [tenant, local] = tenancy::SplitStream(name);
  return (kind + " \"")
      .append(local)
      .append(tenant.empty() ? "\"" : "\" of tenant ")
      .append(tenant);
}

Rejection RejectMissing(const std::string& kind, const std::string& name) {
  return {Rejection::Code::kNotFound, "", QuoteName(kind, name) + " does not exist"};
}

Rejection MakeConflict(const char* key, std::string message) {
  return {Rejection::Code::kConflict, key, std::move(message)};
}

Rejection RejectFixedKey(const char* key) {
  return MakeConflict(key,
                      "is fixed at creation; use another name, or delete it with all its messages "
                      "and create it again");
}

std::uint64_t CountMs(std::chrono::milliseconds duration) {
  return duration == kNoMaxAge ? kNever : static_cast<std::uint64_t>(duration.count());
}

std::chrono::milliseconds MakeDuration(std::uint64_t ms) {
  return ms == kNever ? kNoMaxAge : std::chrono::milliseconds(ms);
}

std::uint64_t GetStreamShare(std::uint64_t quota) {
  return quota == 0 ? kNever : quota - quota / 10;
}

// Without a tenant: of all streams.
std::uint64_t SumMaxBytes(const Definitions& definitions, std::string_view tenant = {}) {
  std::uint64_t bytes = 0;
  for (const auto& [id, stream] : definitions.streams) {
    if (!tenant.empty() && tenancy::SplitStream(stream.name).tenant != tenant) continue;
    bytes += stream.retention.max_bytes;
  }
  return bytes;
}

bool OverlapsAny(const std::vector<std::string>& filters, const std::string& filter) {
  if (filter.empty()) return true;
  return std::ranges::any_of(
      filters, [&](const std::string& other) { return mqtt::FiltersOverlap(other, filter); });
}

// Returns the start of the run of shards that has the fewest partitions.
std::uint32_t ChooseFirstShard(const Definitions& definitions, std::uint32_t partitions,
                               std::uint32_t shards) {
  std::vector<std::uint32_t> load(shards);
  for (const auto& [id, stream] : definitions.streams) {
    if (stream.role == Stream::Role::kDeadLetters) continue;
    for (std::uint32_t p = 0; p < stream.partitions; ++p) ++load[stream.ShardOf(p, shards)];
  }
  std::vector<std::uint32_t> sums(shards);
  for (std::uint32_t first = 0; first < shards; ++first) {
    for (std::uint32_t p = 0; p < partitions; ++p) sums[first] += load[(first + p) % shards];
  }
  return static_cast<std::uint32_t>(std::ranges::min_element(sums) - sums.begin());
}

MaybeRejection CheckFixedKeys(const QueueSpec& old, const QueueSpec& spec) {
  if (old.filter != spec.filter && !spec.is_sink) return RejectFixedKey("filter");
  if (old.stream != spec.stream) return RejectFixedKey("stream");
  if (old.partitions != spec.partitions) return RejectFixedKey("partitions");
  if (old.start != spec.start && !spec.is_sink) return RejectFixedKey("start");
  if (old.order != spec.order) return RejectFixedKey("order");
  return std::nullopt;
}

MaybeRejection CheckSourceStream(const Definitions& definitions, const QueueSpec& spec) {
  if (spec.stream.empty()) return std::nullopt;
  const Stream* const stream = FindNamed(definitions.streams, spec.stream);
  const std::string subject = QuoteName("stream", spec.stream);
  if (stream == nullptr) {
    return Rejection{Rejection::Code::kNotFound, "stream", subject + " does not exist"};
  }
  if (stream->role != Stream::Role::kPlain) {
    return MakeConflict("stream", subject + " belongs to a " + NameOwnerKind(definitions, *stream) +
                                      ", and cannot feed another consumer");
  }
  if (!OverlapsAny(stream->filters, spec.filter)) {
    return Rejection{Rejection::Code::kInvalid, "filter", "matches no topic of " + subject};
  }
  const auto reads_it = [&](const auto& row) {
    return row.second.stream == stream->id && row.second.name != spec.name;
  };
  if (std::cmp_less(std::ranges::count_if(definitions.queues, reads_it), kConsumersMax)) {
    return std::nullopt;
  }
  return MakeConflict("stream", subject + " has reached the limit of 64 consumers");
}

}  // namespace

StreamSpec MakeSpec(const Stream& stream) {
  return {.name = stream.name,
          .filters = stream.filters,
          .partitions = stream.partitions,
          .max_age = MakeDuration(stream.retention.max_age_ms),
          .max_bytes = stream.retention.max_bytes,
          .full = stream.refuses_when_full ? WhenFull::kRefuse : WhenFull::kDropOldest,
          .keep_qos0 = stream.keeps_qos0};
}

QueueSpec MakeSpec(const Definitions& definitions, const Queue& queue) {
  const Retention& dead = definitions.streams.at(queue.dead_letters()).retention;
  QueueSpec spec{.name = queue.name,
                 .filter = queue.filter,
                 .start = queue.starts_at_latest ? QueueStart::kLatest : QueueStart::kEarliest,
                 .order = queue.orders_by_topic ? QueueOrder::kTopic : QueueOrder::kNone,
                 .ack_timeout = MakeDuration(queue.ack_timeout_ms),
                 .attempts = queue.attempts,
                 .retry_min = MakeDuration(queue.retry_min_ms),
                 .retry_max = MakeDuration(queue.retry_max_ms),
                 .dead_max_age = MakeDuration(dead.max_age_ms),
                 .dead_max_bytes = dead.max_bytes,
                 .is_sink = queue.is_sink,
                 .prefetch = queue.prefetch};
  const StreamSpec stream = MakeSpec(definitions.streams.at(queue.stream));
  if (queue.stream == queue.id) {
    spec.partitions = stream.partitions;
    spec.max_bytes = stream.max_bytes;
    spec.full = stream.full;
  } else {
    spec.stream = stream.name;
  }
  return spec;
}

MaybeRejection Editor::Get(StreamSpec& spec) const {
  if (auto rejection = CheckMode(spec.name, "stream", Mode::kUpdate)) return rejection;
  spec = MakeSpec(*FindNamed(definitions_.streams, spec.name));
  return std::nullopt;
}

MaybeRejection Editor::Get(QueueSpec& spec) const {
  if (auto rejection = CheckMode(spec.name, NameKind(spec), Mode::kUpdate)) return rejection;
  spec = MakeSpec(definitions_, *FindNamed(definitions_.queues, spec.name));
  return std::nullopt;
}

MaybeRejection Editor::Put(const StreamSpec& spec, Mode mode) {
  if (auto rejection = Validate(spec)) return rejection;
  if (auto rejection = CheckTenant(tenancy::SplitStream(spec.name).tenant)) return rejection;
  if (auto rejection = CheckMode(spec.name, "stream", mode)) return rejection;
  const Stream* const old = FindNamed(definitions_.streams, spec.name);
  if (old != nullptr && old->partitions != spec.partitions) return RejectFixedKey("partitions");
  const Id id = old != nullptr ? old->id : definitions_.last_id + 1;
  for (const auto& [queue_id, queue] : definitions_.queues) {
    if (queue.stream != id || OverlapsAny(spec.filters, queue.filter)) continue;
    // The file may change the sink's filter too, which is checked against these filters next.
    if (mode == Mode::kFile && queue.is_sink && queue.is_from_file) continue;
    return MakeConflict("filters", "would match no topic of " +
                                       QuoteName(NameKind(queue), queue.name) + "; delete that " +
                                       NameKind(queue) + " first");
  }
  return Store({MakeStream(id, Stream::Role::kPlain, spec, mode)}, nullptr);
}

MaybeRejection Editor::Put(const QueueSpec& spec, Mode mode) {
  if (auto rejection = Validate(spec)) return rejection;
  if (auto rejection = CheckTenant(tenancy::SplitStream(spec.name).tenant)) return rejection;
  if (auto rejection = CheckMode(spec.name, NameKind(spec), mode)) return rejection;
  const Queue* const old = FindNamed(definitions_.queues, spec.name);
  if (old != nullptr) {
    if (auto rejection = CheckFixedKeys(MakeSpec(definitions_, *old), spec)) return rejection;
  }
  if (auto rejection = CheckSourceStream(definitions_, spec)) return rejection;
  if (spec.prefetch != 0 && !environment_.allows_prefetch) {
    return MakeConflict("prefetch",
                        "needs cluster format 13; upgrade every node, and remove cluster.formats");
  }
  const Id id = old != nullptr ? old->id : definitions_.last_id + 1;
  const StreamSpec own{spec.name, {spec.filter},  spec.partitions,
                       kNoMaxAge, spec.max_bytes, spec.full};
  const Stream stream = spec.stream.empty() ? MakeStream(id, Stream::Role::kOfQueue, own, mode)
                                            : *FindNamed(definitions_.streams, spec.stream);
  const Queue queue{.id = id,
                    .name = spec.name,
                    .stream = stream.id,
                    .filter = spec.filter,
                    .starts_at_latest = spec.start == QueueStart::kLatest,
                    .orders_by_topic = spec.order == QueueOrder::kTopic,
                    .ack_timeout_ms = CountMs(spec.ack_timeout),
                    .prefetch = spec.prefetch,
                    .attempts = spec.attempts,
                    .retry_min_ms = CountMs(spec.retry_min),
                    .retry_max_ms = CountMs(spec.retry_max),
                    .is_from_file = mode == Mode::kFile,
                    .is_sink = spec.is_sink,
                    .is_paused = old != nullptr && old->is_paused};
  const StreamSpec dead_spec{.name = spec.name + std::string(kDeadSuffix),
                             .partitions = stream.partitions,
                             .max_age = spec.dead_max_age,
                             .max_bytes = spec.dead_max_bytes};
  Stream dead = MakeStream(queue.dead_letters(), Stream::Role::kDeadLetters, dead_spec, mode);
  dead.first_shard = stream.first_shard;
  return Store({stream, dead}, &queue);
}

MaybeRejection Editor::DeleteStream(const std::string& name) {
  if (auto rejection = CheckMode(name, "stream", Mode::kUpdate)) return rejection;
  const Id id = FindNamed(definitions_.streams, name)->id;
  for (const auto& [queue_id, queue] : definitions_.queues) {
    if (queue.stream != id) continue;
    return MakeConflict("", QuoteName("stream", name) + " feeds " +
                                QuoteName(NameKind(queue), queue.name) + "; delete its " +
                                NameKind(queue) + "s first");
  }
  definitions_.streams.erase(id);
  return std::nullopt;
}

MaybeRejection Editor::DeleteQueue(const std::string& name) {
  return DeleteConsumer(name, "queue");
}

MaybeRejection Editor::DeleteSink(const std::string& name) {
  return DeleteConsumer(name, "sink");
}

MaybeRejection Editor::SetSinkPaused(const std::string& name, bool is_paused) {
  const Queue* const sink = FindNamed(definitions_.queues, name);
  if (sink == nullptr || !sink->is_sink) return RejectMissing("sink", name);
  definitions_.queues.at(sink->id).is_paused = is_paused;
  return std::nullopt;
}

MaybeRejection Editor::DeleteConsumer(const std::string& name, const std::string& kind) {
  if (auto rejection = CheckMode(name, kind, Mode::kUpdate)) return rejection;
  const Queue queue = *FindNamed(definitions_.queues, name);
  definitions_.streams.erase(queue.id);
  definitions_.streams.erase(queue.dead_letters());
  definitions_.queues.erase(queue.id);
  return std::nullopt;
}

void Editor::DeleteTenant(std::string_view tenant) {
  const auto is_its = [prefix = std::string(tenant) + ':'](const auto& row) {
    return row.second.name.starts_with(prefix);
  };
  std::erase_if(definitions_.streams, is_its);
  std::erase_if(definitions_.queues, is_its);
  ++definitions_.last_id;
}

void Editor::ReleaseFromFile(const std::string& name) {
  const std::string dead_name = name + std::string(kDeadSuffix);
  for (auto& [id, stream] : definitions_.streams) {
    if (stream.name == name || stream.name == dead_name) stream.is_from_file = false;
  }
  for (auto& [id, queue] : definitions_.queues) {
    if (queue.name == name) queue.is_from_file = false;
  }
}

MaybeRejection Editor::CheckMode(const std::string& name, const std::string& kind,
                                 Mode mode) const {
  const Queue* const queue = FindNamed(definitions_.queues, name);
  const Stream* const stream = FindNamed(definitions_.streams, name);
  Rejection missing = RejectMissing(kind, name);
  if (queue == nullptr && stream == nullptr) {
    return mode == Mode::kUpdate ? MaybeRejection(missing) : std::nullopt;
  }
  const std::string present_kind = queue != nullptr ? NameKind(*queue) : "stream";
  const std::string subject = QuoteName(present_kind, name);
  const bool is_other_kind = kind != present_kind;
  if (mode != Mode::kUpdate && is_other_kind) {
    return MakeConflict(
        "", subject + " already exists, and streams, queues and sinks share their names");
  }
  if (mode == Mode::kCreate) return MakeConflict("", subject + " already exists");
  if (kind == "stream" && stream != nullptr && stream->role != Stream::Role::kPlain) {
    const std::string owner = NameOwnerKind(definitions_, *stream);
    return MakeConflict("", QuoteName("stream", name) + " belongs to a " + owner +
                                "; change or delete the " + owner);
  }
  if (is_other_kind) return missing;
  if (mode == Mode::kUpdate && (queue != nullptr ? queue->is_from_file : stream->is_from_file)) {
    return MakeConflict("", subject +
                                " is defined in the configuration file; change it there, or remove "
                                "it from every node's file and reload first");
  }
  return std::nullopt;
}

Stream Editor::MakeStream(Id id, Stream::Role role, const StreamSpec& spec, Mode mode) {
  Stream stream{id, spec.name, role, spec.partitions};
  if (const auto old = definitions_.streams.find(id); old != definitions_.streams.end()) {
    stream = old->second;
  } else {
    stream.first_shard = ChooseFirstShard(definitions_, spec.partitions, environment_.shards);
    stream.uid = random_();
    stream.retention.max_bytes = ChooseMaxBytes(stream);
  }
  stream.filters = spec.filters;
  stream.retention.max_age_ms = CountMs(spec.max_age);
  if (spec.max_bytes != 0) stream.retention.max_bytes = spec.max_bytes;
  stream.refuses_when_full = spec.full == WhenFull::kRefuse;
  stream.keeps_qos0 = spec.keep_qos0;
  stream.is_from_file = mode == Mode::kFile;
  return stream;
}

// The default size leaves room for further streams.
std::uint64_t Editor::ChooseMaxBytes(const Stream& stream) const {
  const auto take_share = [&](std::uint64_t budget, std::uint64_t used, std::uint64_t unit) {
    const std::uint64_t bytes = std::min(1024 * kMebibyte, (budget - std::min(budget, used)) / 4) /
                                (stream.role == Stream::Role::kDeadLetters ? 16 : 1);
    if (bytes >= kMebibyte) unit = kMebibyte;
    return std::max<std::uint64_t>(bytes / unit, 1) * unit;
  };
  const std::string_view tenant = tenancy::SplitStream(stream.name).tenant;
  return std::min(
      take_share(GetDiskBudget(environment_.disk_bytes), SumMaxBytes(definitions_), kMebibyte),
      take_share(GetTenantBudget(tenant), SumMaxBytes(definitions_, tenant),
                 stream.partitions * kPartitionBytesMin));
}

MaybeRejection Editor::Store(const std::vector<Stream>& streams, const Queue* queue) {
  const auto is_stored = [&](const Stream& stream) { return HasRow(definitions_.streams, stream); };
  if (std::ranges::all_of(streams, is_stored) &&
      (queue == nullptr || HasRow(definitions_.queues, *queue))) {
    return std::nullopt;
  }
  Definitions next = definitions_;
  for (const Stream& stream : streams) {
    if (stream.retention.max_bytes < stream.partitions * kPartitionBytesMin) {
      const bool is_dead = stream.role == Stream::Role::kDeadLetters;
      return Rejection{Rejection::Code::kInvalid, is_dead ? "dead_letters.max_bytes" : "max_bytes",
                       "expected at least 1KiB for each partition"};
    }
    next.streams[stream.id] = stream;
    next.last_id = std::max(next.last_id, stream.id);
  }
  if (queue != nullptr) next.queues[queue->id] = *queue;
  const std::string_view tenant = tenancy::SplitStream(streams.front().name).tenant;
  if (auto rejection = CheckTenantBudget(tenant, next)) return rejection;
  if (auto rejection = CheckLimits(next)) return rejection;
  definitions_ = std::move(next);
  return std::nullopt;
}

MaybeRejection Editor::CheckLimits(const Definitions& next) const {
  if (next.streams.size() - next.queues.size() > kStreamsMax) {
    return MakeConflict("", "the limit of 1000 streams, including those of queues, is reached");
  }
  std::size_t partitions = 0;
  for (const auto& [id, stream] : next.streams) partitions += stream.partitions;
  if (partitions > kPartitionsMax) {
    return MakeConflict(
        "partitions",
        "all streams and dead letters together would exceed the limit of 4096 partitions");
  }
  if (EncodeDefinitions(next).size() > kMebibyte) {
    return MakeConflict("", "all definitions together would exceed 1 MiB; use shorter filters");
  }
  // After a node with a smaller disk has joined, changes that need no more room still succeed.
  if (SumMaxBytes(next) <= SumMaxBytes(definitions_)) return std::nullopt;
  const std::string excess =
      ExplainDiskExcess(next, environment_.disk_bytes, environment_.disk_node);
  if (excess.empty()) return std::nullopt;
  return MakeConflict("max_bytes", excess);
}

// The rest is for trimmed blocks that await compaction, and for sessions.
std::uint64_t GetDiskBudget(std::uint64_t disk_bytes) {
  return disk_bytes / 10 * 7;
}

std::string ExplainDiskExcess(const Definitions& definitions, std::uint64_t disk_bytes,
                              const std::string& disk_node) {
  const std::uint64_t bytes = SumMaxBytes(definitions);
  if (bytes <= GetDiskBudget(disk_bytes)) return {};
  return "all streams, queues and dead letters together could take " +
         std::to_string((bytes + kMebibyte - 1) / kMebibyte) +
         " MiB, but 70 % of the disk of node " + disk_node + " is " +
         std::to_string(GetDiskBudget(disk_bytes) / kMebibyte) +
         " MiB after its journal and reserve; lower a max_bytes or enlarge the disk";
}

MaybeRejection Editor::CheckTenant(std::string_view name) const {
  if (name.empty() || environment_.find_tenant == nullptr) return std::nullopt;
  const tenancy::Tenant* const tenant = environment_.find_tenant(name);
  if (tenant == nullptr) return RejectMissing("tenant", std::string(name));
  if (tenant->state != tenancy::State::kDeleting) return std::nullopt;
  return MakeConflict("", QuoteName("tenant", tenant->name) + " is being deleted");
}

// The limits count as stored, so streams that took the whole quota would stop every publish.
std::uint64_t Editor::GetTenantBudget(std::string_view tenant) const {
  if (tenant.empty() || environment_.find_tenant == nullptr) return kNever;
  return GetStreamShare(environment_.find_tenant(tenant)->quotas.max_stored_bytes);
}

MaybeRejection Editor::CheckTenantBudget(std::string_view tenant, const Definitions& next) const {
  const std::uint64_t bytes = SumMaxBytes(next, tenant);
  const std::uint64_t budget = GetTenantBudget(tenant);
  // After the quota was lowered, changes that need no more room still succeed.
  if (bytes <= std::max(budget, SumMaxBytes(definitions_, tenant))) return std::nullopt;
  return MakeConflict(
      "max_bytes",
      "the streams, queues and dead letters of tenant " + std::string(tenant) + " could take " +
          std::to_string((bytes + 1023) / 1024) + " KiB, but 90 % of its max_stored_bytes is " +
          std::to_string(budget / 1024) + " KiB; lower a max_bytes or raise the quota");
}

std::string ExplainTooSmallQuota(const Definitions& definitions, const std::string& tenant,
                                 std::uint64_t quota) {
  const std::uint64_t bytes = SumMaxBytes(definitions, tenant);
  if (bytes <= GetStreamShare(quota)) return {};
  return "the streams, queues and dead letters of tenant " + tenant + " may take " +
         std::to_string((bytes + 1023) / 1024) +
         " KiB, which is more than 90 % of this max_stored_bytes; choose a higher quota, or lower "
         "their max_bytes first";
}

}  // namespace tern::streams
