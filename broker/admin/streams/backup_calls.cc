// The calls with which a backup reads the records of streams, and a restore writes them.
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "broker/admin/calls/stored_message.h"
#include "broker/admin/streams/shard_rpc.h"
#include "broker/admin/streams/stream_calls.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/stream_backup.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

constexpr std::uint64_t kYear9999Us = 253'370'764'800'000'000;
constexpr std::size_t kImportedReasonBytesMax = 1024;
constexpr std::size_t kImportedPublisherBytesMax = std::size_t{3} * mqtt::kMaxStringSize;

// Not a timeout: all of these calls may be repeated.
Outcome PartitionUnavailable() {
  return {Kind::kUnavailable, "the partition's shard has no leader or is overloaded; retry later"};
}

// One partition, through its leader.
struct RemotePartition {
  NodeCalls& node;
  const streams::Catalog& catalog;
  const streams::Stream& stream;
  streams::PartitionKey key;

  // Null if there is no reply in time.
  [[nodiscard]] StreamReply Send(decltype(streams::Call::body) body) const {
    return CallShards(node, {{0, stream.ShardOf(key.partition, catalog.shards()), std::move(body)}})
        .front();
  }

  // Passes records to `take` while it returns true. Returns false if a reply is missing.
  [[nodiscard]] bool Scan(streams::call::Read read,
                          const std::function<bool(const streams::Record&)>& take) const {
    read.includes_hidden = true;
    while (const StreamReply page = Send(read)) {
      std::span<const std::uint8_t> bytes = page->records.bytes();
      for (streams::Record record; streams::TakeRecord(bytes, record);) {
        if (!take(record)) return true;
      }
      if (!page->has_more) return true;
      read.from = page->next;
    }
    return false;
  }

  struct State {
    streams::PartitionStatus log;
    std::map<streams::Id, streams::QueueStatus> queues;
  };

  // Empty if the reply is missing, or a queue has not logged its start yet.
  [[nodiscard]] std::optional<State> ReadState() const {
    const StreamReply reply = Send(streams::call::Describe{stream.id, true});
    if (reply == nullptr) return std::nullopt;
    State state;
    const auto found = std::ranges::find(reply->partitions, key, &streams::PartitionStatus::key);
    if (found != reply->partitions.end()) state.log = *found;
    for (const auto& [id, queue] : catalog.definitions().queues) {
      if (queue.stream != stream.id) continue;
      const auto status = std::ranges::find(reply->queues, streams::PartitionKey{id, key.partition},
                                            &streams::QueueStatus::key);
      if (status == reply->queues.end()) return std::nullopt;
      state.queues[id] = *status;
      // A sink's position passes its last dead letter only with the next batch.
      state.queues[id].next_offset = std::max(status->next_offset, status->sink.buried_offset);
    }
    return state;
  }
};

Outcome ExportPartition(const RemotePartition& partition, const v1::ExportPartitionRequest&,
                        v1::ExportPartitionResponse& response) {
  const auto state = partition.ReadState();
  if (!state) return PartitionUnavailable();
  response.set_end_offset(state->log.end.offset);
  for (const auto& [id, status] : state->queues) {
    const streams::Queue& queue = *partition.catalog.FindQueue(id);
    v1::StoredQueuePosition& position = *response.add_queues();
    position.set_queue(queue.name);
    position.set_filter(queue.filter);
    position.set_next_offset(status.next_offset);
    for (const streams::Job& job : status.jobs) {
      position.add_job_offsets(job.offset);
      position.add_job_failures(job.failures);
    }
  }
  return {};
}

Outcome ExportRecords(const RemotePartition& partition, const v1::ExportRecordsRequest& request,
                      v1::ExportRecordsResponse& response) {
  const StreamReply page =
      partition.Send(streams::call::Read{.key = partition.key,
                                         .from = {.offset = request.from_offset()},
                                         .bytes_max = kExportBytes,
                                         .includes_hidden = true});
  if (page == nullptr) return PartitionUnavailable();
  response.set_next_offset(page->next.offset);
  std::span<const std::uint8_t> bytes = page->records.bytes();
  for (streams::Record record; streams::TakeRecord(bytes, record);) {
    const streams::Queue* const only_for = partition.catalog.FindQueue(record.only_for);
    if (record.only_for != 0 && only_for == nullptr) continue;  // Its queue was deleted.
    v1::StoredRecord& stored = *response.add_records();
    stored.set_offset(record.position.offset);
    stored.set_time_us(record.position.time_us);
    record.message.expiry_s =
        record.expires_at_ms <= page->message_ms ? 0 : record.GetSecondsLeft(page->message_ms);
    ShowStored(record.message, *stored.mutable_message());
    stored.mutable_message()->set_retain(record.message.retain);
    if (only_for != nullptr) stored.set_only_for(only_for->name);
    if (!record.reason.empty()) stored.set_reason(std::string(record.reason));
    if (record.original_time_us != 0) stored.set_original_time_us(record.original_time_us);
    const streams::RecordDetails& details = record.details;
    if (details.lead_us != 0) stored.set_lead_us(details.lead_us);
    if (details.original_lead_us != 0) stored.set_original_lead_us(details.original_lead_us);
    if (details.attempts != 0) stored.set_attempts(details.attempts);
    if (details.original_expires_at_ms != streams::kNever) {
      stored.set_original_expires_in_s(
          streams::CountSecondsLeft(details.original_expires_at_ms, page->message_ms));
    }
  }
  return {};
}

// Returns what is wrong with a record, or nothing.
std::string CheckImportedRecord(const RemotePartition& partition, const v1::StoredRecord& record,
                                std::uint64_t previous_us) {
  if (record.time_us() <= previous_us || record.time_us() >= kYear9999Us) {
    return "time_us: expected Unix microseconds that rise from record to record";
  }
  if (record.original_time_us() >= kYear9999Us)
    return "original_time_us: expected Unix microseconds";
  if (record.lead_us() > record.time_us() ||
      record.original_lead_us() > record.original_time_us()) {
    return "lead_us, original_lead_us: expected no more than the time";
  }
  if (std::string problem = ProblemOf(record.message()); !problem.empty()) return problem;
  if (record.message().publisher().size() > kImportedPublisherBytesMax)
    return "publisher: too long";
  if (const std::string_view tenant = tenancy::SplitStream(partition.stream.name).tenant;
      !tenant.empty() && tenancy::SplitTopic(record.message().topic()).tenant != tenant) {
    return "topic: does not belong to the stream's tenant";
  }
  if (partition.stream.PartitionOf(record.message().topic()) != partition.key.partition) {
    return "topic: belongs to another partition";
  }
  if (record.reason().size() > kImportedReasonBytesMax ||
      !std::ranges::all_of(record.reason(), [](char c) { return c >= ' ' && c <= '~'; })) {
    return "reason: expected up to 1024 printable ASCII characters";
  }
  const auto is_consumer = [&](const std::string& name) {
    const streams::Queue* const queue = partition.catalog.FindQueue(name);
    return queue != nullptr && queue->stream == partition.stream.id;
  };
  if (record.has_only_for() && !is_consumer(record.only_for())) {
    return "only_for: not a queue of this stream";
  }
  for (const v1::StoredProgress& progress : record.progress()) {
    if (!is_consumer(progress.queue())) return "progress: not a queue of this stream";
    if (progress.failures() > INT32_MAX) return "failures: too many";
  }
  return {};
}

// One valid request with at least one record. Each step returns false if a reply is missing.
class RecordImport {
 public:
  RecordImport(const RemotePartition& partition, const v1::ImportRecordsRequest& request,
               v1::ImportRecordsResponse& response)
      : partition_(partition), request_(request), response_(response) {
    for (const v1::StoredRecord& record : request.records()) missing_[record.time_us()] = &record;
  }

  bool Run() {
    // A queue that starts at `latest` must have started before the records come.
    const auto state = partition_.ReadState();
    return state && FindPresent() && AppendMissing(state->log) &&
           std::ranges::all_of(state->queues,
                               [this](const auto& queue) { return MoveQueue(queue.second); });
  }

 private:
  [[nodiscard]] streams::Id GetOnlyFor(const v1::StoredRecord& record) const {
    return record.has_only_for() ? partition_.catalog.FindQueue(record.only_for())->id : 0;
  }

  // They are there if the backup is this cluster's own, or a restore is repeated.
  bool FindPresent() {
    const std::uint64_t last_us = missing_.rbegin()->first;
    return partition_.Scan(
        {partition_.key, {.time_us = missing_.begin()->first}}, [&](const streams::Record& record) {
          const auto found = missing_.find(record.position.time_us);
          if (found != missing_.end() && found->second->message().topic() == record.message.topic &&
              GetOnlyFor(*found->second) == record.only_for) {
            placed_[record.position.offset] = found->second;
            missing_.erase(found);
          }
          return record.position.time_us < last_us;
        });
  }

  bool AppendMissing(const streams::PartitionStatus& before) {
    if (missing_.empty()) return true;
    FieldWriter out;
    for (const auto& [time_us, stored] : missing_) {
      streams::Record record{{.time_us = time_us}, ViewOf(stored->message())};
      record.message.retain = stored->message().retain();
      record.only_for = GetOnlyFor(*stored);
      record.reason = stored->reason();
      record.original_time_us = stored->original_time_us();
      record.details = {stored->lead_us(), stored->original_lead_us(),
                        stored->has_original_expires_in_s()
                            ? stored->original_expires_in_s() * std::uint64_t{1000}
                            : streams::kNever,
                        stored->attempts()};
      // The record gets a later time, but sinks still write this one.
      if (time_us < before.end.time_us && record.original_time_us == 0) {
        record.original_time_us = time_us;
        record.details.original_lead_us = record.details.lead_us;
      }
      if (!HasFormat13(partition_.node)) record.details = {};
      streams::WriteRecord(out, record);
    }
    const StreamReply reply =
        partition_.Send(streams::call::Import{partition_.key, SharedBytes::Copy(out.Take())});
    if (reply == nullptr) return false;
    if (reply->count == 0) return true;
    // The shard skips those that were imported before, which are the oldest.
    while (missing_.size() > reply->count) missing_.erase(missing_.begin());
    std::uint64_t offset = reply->next.offset - reply->count;
    for (const auto& [time_us, stored] : missing_) placed_[offset++] = stored;
    const streams::Stream& stream = partition_.stream;
    response_.set_appended(static_cast<std::uint32_t>(reply->count));
    response_.set_retimed(before.end.time_us > missing_.begin()->first ||
                          reply->next.time_us > missing_.rbegin()->first + 1);
    response_.set_overflows(reply->next.bytes - before.first.bytes + before.kept_bytes >
                            stream.retention.max_bytes / stream.partitions);
    return true;
  }

  // Whatever else the queue had not finished stays unfinished.
  bool MoveQueue(const streams::QueueStatus& status) {
    const streams::Queue& queue = *partition_.catalog.FindQueue(status.key.id);
    std::map<std::uint64_t, const v1::StoredProgress*> progress;
    for (const auto& [offset, record] : placed_) {
      for (const v1::StoredProgress& each : record->progress()) {
        if (each.queue() == queue.name) progress[offset] = &each;
      }
    }
    std::uint64_t from = status.next_offset;
    if (!placed_.empty() &&
        std::count(request_.rewind().begin(), request_.rewind().end(), queue.name) > 0) {
      from = std::min(from, placed_.begin()->first);
    }
    streams::call::SetQueue moved{
        status.key, progress.empty() ? from : std::max(from, progress.rbegin()->first + 1)};
    const auto keep_unless_finished = [&](streams::Job job) {
      if (const auto found = progress.find(job.offset); found != progress.end()) {
        if (found->second->finished()) return;
        job.failures = std::max(job.failures, found->second->failures());
      }
      moved.jobs.push_back(job);
    };
    for (const streams::Job& job : status.jobs) {
      if (job.offset < from) keep_unless_finished(job);
    }
    const std::size_t jobs_max = queue.is_sink ? 0 : streams::kOpenJobsMax;
    const auto pass = [&](const streams::Record& record) {
      if (record.only_for == 0 || record.only_for == queue.id)
        keep_unless_finished({record.position.offset});
      return moved.jobs.size() <= jobs_max;
    };
    if (from < moved.next_offset &&
        !partition_.Scan({partition_.key, {.offset = from}, moved.next_offset, queue.filter},
                         pass)) {
      return false;
    }
    if (moved.jobs.size() > jobs_max) {
      response_.add_unmoved(queue.name);
      moved.next_offset = from;
      std::erase_if(moved.jobs, [from](const streams::Job& job) { return job.offset >= from; });
    }
    if (moved.next_offset == status.next_offset && moved.jobs == status.jobs) return true;
    const StreamReply reply = partition_.Send(std::move(moved));
    return reply != nullptr && reply->count != 0;
  }

  const RemotePartition& partition_;
  const v1::ImportRecordsRequest& request_;
  v1::ImportRecordsResponse& response_;
  std::map<std::uint64_t, const v1::StoredRecord*> missing_;  // by time
  std::map<std::uint64_t, const v1::StoredRecord*> placed_;   // by their offset here
};

Outcome ImportRecords(const RemotePartition& partition, const v1::ImportRecordsRequest& request,
                      v1::ImportRecordsResponse& response) {
  std::uint64_t previous_us = 0;
  for (const v1::StoredRecord& record : request.records()) {
    const std::string problem = CheckImportedRecord(partition, record, previous_us);
    if (!problem.empty()) return {Kind::kInvalid, "record of " + request.stream() + ": " + problem};
    if (!FitsIntoPacket(ViewOf(record.message()), partition.node.max_packet_size())) {
      return {Kind::kTooLarge, "a message exceeds this broker's mqtt.max_packet_size"};
    }
    previous_us = record.time_us();
  }
  if (request.records().empty()) return {};
  if (partition.node.disk().any_full()) return {Kind::kUnavailable, "the disk is full"};
  return RecordImport(partition, request, response).Run() ? Outcome() : PartitionUnavailable();
}

template <typename Request, typename Response>
auto OnPartition(NodeCalls& node,
                 Outcome (*run)(const RemotePartition&, const Request&, Response&)) {
  return [&node, run](const Request& request, Response& response) {
    const auto catalog = GetCatalog(node);
    const streams::Stream* const stream = catalog->FindStream(request.stream());
    if (stream == nullptr) return Outcome(Kind::kNotFound, "no stream named " + request.stream());
    if (request.partition() >= stream->partitions) {
      return Outcome(Kind::kInvalid,
                     "partition: expected 0 to " + std::to_string(stream->partitions - 1));
    }
    return run({node, *catalog, *stream, {stream->id, request.partition()}}, request, response);
  };
}

}  // namespace

void AddStreamBackupCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ExportPartition, OnPartition(node, ExportPartition));
  cluster.Add(rpc::ExportRecords, OnPartition(node, ExportRecords));
  cluster.Add(rpc::ImportRecords, OnPartition(node, ImportRecords)).body_bytes_max =
      LongestImport(node.settings());
}

}  // namespace tern::admin
