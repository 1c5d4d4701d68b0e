#include "tools/ternctl/stream_export.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/mqtt/topic.h"
#include "broker/streams/catalog.h"

namespace tern::ctl {
namespace {

// Null if the stream was deleted meanwhile.
Json GetIfExists(const AdminPort& port, const char* path, const AdminPort::Fields& fields) {
  constexpr long kStatusNotFound = 404;
  try {
    return AskUntilItIsDone(port, "GET", path, fields);
  } catch (const Refusal& refusal) {
    if (refusal.status() != kStatusNotFound) throw;
    return nullptr;
  }
}

std::uint64_t ParseOffset(const Json& text) {
  return std::stoull(text.get<std::string>());
}

// A queue's or sink's position in one partition.
class ExportedPosition {
 public:
  explicit ExportedPosition(const Json& stored)
      : queue_(stored.at("queue")),
        filter_(stored.at("filter")),
        next_offset_(ParseOffset(stored.at("next_offset"))) {
    for (std::size_t i = 0; const Json& offset : stored.at("job_offsets")) {
      failures_[ParseOffset(offset)] = stored.at("job_failures").at(i++);
    }
  }

  // The first offset from `from` on that the queue may need.
  [[nodiscard]] std::uint64_t FindUnfinished(std::uint64_t from) const {
    const auto job = failures_.lower_bound(from);
    return job != failures_.end() ? job->first : std::max(from, next_offset_);
  }

  // Adds to the record's `progress`, and returns whether the queue needs the record.
  bool Annotate(std::uint64_t offset, Json& record) const {
    if (record.value("only_for", queue_) != queue_) return false;
    if (offset >= next_offset_) {
      return filter_.empty() ||
             mqtt::Matches(filter_, record.at("message").at("topic").get<std::string>());
    }
    const auto job = failures_.find(offset);
    if (job == failures_.end()) {
      record["progress"].push_back({{"queue", queue_}, {"finished", true}});
      return false;
    }
    if (job->second > 0)
      record["progress"].push_back({{"queue", queue_}, {"failures", job->second}});
    return true;
  }

 private:
  std::string queue_;
  std::string filter_;
  std::uint64_t next_offset_;
  std::map<std::uint64_t, std::uint32_t> failures_;  // of unfinished records, by offset
};

struct StreamExporter {
  const AdminPort& port;
  const StreamDefinitions& definitions;
  const RecordSink& take;

  // Exports from offset `from` up to the present end, which it returns.
  std::uint64_t ExportPartition(const std::string& stream, std::uint32_t partition,
                                bool all_records, std::uint64_t from = 0) {
    AdminPort::Fields fields = {{"stream", stream}, {"partition", std::to_string(partition)}};
    const Json state = GetIfExists(port, "/export/partitions/{stream}", fields);
    if (state.is_null()) return from;
    const std::uint64_t end = ParseOffset(state.at("end_offset"));
    std::vector<ExportedPosition> queues;
    for (const Json& queue : state.at("queues")) {
      if (definitions.queues.contains(queue.at("queue"))) queues.emplace_back(queue);
    }
    fields.emplace_back("from_offset", "");
    for (;;) {
      std::uint64_t first = all_records ? from : end;
      for (const auto& queue : queues) first = std::min(first, queue.FindUnfinished(from));
      if (first >= end) return end;
      fields.back().second = std::to_string(first);
      Json page = GetIfExists(port, "/export/records/{stream}", fields);
      if (page.is_null()) return end;
      for (Json& record : page.at("records")) {
        const std::uint64_t offset = ParseOffset(record.at("offset"));
        bool is_needed = all_records && !record.contains("only_for");
        for (const auto& queue : queues) is_needed |= queue.Annotate(offset, record);
        if (!is_needed || offset >= end) continue;
        record["stream"] = stream;
        record["partition"] = partition;
        take("record", std::move(record));
      }
      from = ParseOffset(page.at("next_offset"));
      if (from <= first) return end;  // The stream was replaced by a shorter one.
    }
  }

  // Dead letters are read before and after the stream, so that a job is found even if it dies or
  // is retried meanwhile.
  void ExportStream(const std::string& stream, std::uint32_t partitions, bool history) {
    for (std::uint32_t partition = 0; partition < partitions; ++partition) {
      std::map<std::string, std::uint64_t> dead_ends;
      for (const auto& [name, queue] : definitions.queues) {
        if (queue.value("stream", name) != stream) continue;
        const std::string dead = name + std::string(streams::kDeadSuffix);
        dead_ends[dead] = ExportPartition(dead, partition, true);
      }
      ExportPartition(stream, partition, history);
      for (const auto& [dead, end] : dead_ends) ExportPartition(dead, partition, true, end);
    }
  }
};

}  // namespace

std::string StreamDefinitions::GetKind(const std::string& name) const {
  if (queues.contains(name)) return sinks.contains(name) ? "sink" : "queue";
  return streams.contains(name) ? "stream" : "";
}

StreamDefinitions ReadStreamDefinitions(const AdminPort& port) {
  StreamDefinitions found;
  const Json streams = AskUntilItIsDone(port, "GET", "/streams", {});
  if (streams.at("streams").empty()) return found;
  std::map<std::string, Json> partitions;
  for (const Json& stream : streams.at("streams")) {
    const Json& definition = stream.at("definition");
    partitions[definition.at("name")] = definition.at("partitions");
    if (stream.at("kind") == "stream") found.streams[definition.at("name")] = definition;
  }
  const Json queues = AskUntilItIsDone(port, "GET", "/queues", {});
  for (const Json& queue : queues.at("queues")) {
    const Json& definition = queue.at("definition");
    // Both were created after the streams were listed.
    if (definition.contains("stream") && !found.streams.contains(definition["stream"])) continue;
    found.queues[definition.at("name")] = definition;
  }
  const Json sinks = AskUntilItIsDone(port, "GET", "/sinks", {});
  for (const Json& sink : sinks.at("sinks")) {
    const std::string name = sink.at("name");
    const std::string stream = sink.at("stream");
    if (!partitions.contains(name + std::string(streams::kDeadSuffix))) continue;  // It is newer.
    Json& definition = found.queues[name] = {
        {"name", name}, {"filter", sink.at("filter")}, {"paused", sink.at("paused")}};
    if (stream == name) {
      definition["partitions"] = partitions[stream];
    } else {
      definition["stream"] = stream;
    }
    found.sinks.insert(name);
  }
  return found;
}

void ExportStreams(const AdminPort& port, const StreamDefinitions& definitions, bool history,
                   const RecordSink& take) {
  for (const auto& [name, stream] : definitions.streams) take("stream", stream);
  for (const auto& [name, queue] : definitions.queues) take(definitions.GetKind(name), queue);
  StreamExporter exporter{port, definitions, take};
  for (const auto& [name, stream] : definitions.streams) {
    exporter.ExportStream(name, stream.at("partitions"), history);
  }
  for (const auto& [name, queue] : definitions.queues) {
    if (!queue.contains("stream")) exporter.ExportStream(name, queue.at("partitions"), false);
  }
}

}  // namespace tern::ctl
