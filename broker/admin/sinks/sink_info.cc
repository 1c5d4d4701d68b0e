#include "broker/admin/sinks/sink_info.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A sink has the first of these that any of its partitions has.
constexpr std::array<std::string_view, 7> kSinkStates = {
    "blocked", "stopped", "retrying", "unknown", "starting", "running", "paused"};
constexpr double kPausedBacklogSeconds = 60;

// Null if the node's configuration lacks the sink.
const v1::SinkInfo* FindReportedSink(const v1::SinkReport& report, const std::string& name) {
  for (const v1::SinkInfo& sink : report.sinks()) {
    if (sink.name() == name) return &sink;
  }
  return nullptr;
}

v1::SinkPartition ShowSinkPartition(const SinkReports& reports, const std::string& name,
                                    std::uint32_t partition, std::uint32_t shard) {
  v1::SinkPartition row;
  row.set_partition(partition);
  row.set_shard(shard);
  row.set_state("unknown");
  for (const auto& [node, report] : reports) {
    if (std::count(report.led_shards().begin(), report.led_shards().end(), shard) == 0) continue;
    const v1::SinkInfo* const reported = FindReportedSink(report, name);
    row.set_node(node);
    row.set_state(reported == nullptr ? "blocked" : "starting");
    if (reported == nullptr) continue;
    for (const v1::SinkPartition& written : reported->partitions()) {
      if (written.partition() == partition) row.MergeFrom(written);
    }
  }
  return row;
}

// The backlog has arrived within its own age, which gives the rate without a second sample.
void EstimateSinkBacklog(const streams::Stream& stream, const streams::PartitionStatus& log,
                         const v1::SinkPartition& row, v1::SinkInfo& info) {
  if (row.lag_messages() == 0 || log.end.offset == log.first.offset) return;
  const double bytes = static_cast<double>(log.end.bytes - log.first.bytes) *
                       static_cast<double>(row.lag_messages()) /
                       static_cast<double>(log.end.offset - log.first.offset);
  info.set_lag_bytes(info.lag_bytes() + static_cast<std::uint64_t>(bytes));
  if (row.lag_s() < 1) return;
  const double room = static_cast<double>(stream.retention.max_bytes) / stream.partitions - bytes;
  const double seconds = std::max(room, 0.0) * row.lag_s() / bytes;
  if (!info.has_full_in_s() || seconds < info.full_in_s()) info.set_full_in_s(seconds);
}

void SummarizeSinkPartitions(v1::SinkInfo& info) {
  const auto rank_state = [](const v1::SinkPartition& row) {
    return std::ranges::find(kSinkStates, row.state());
  };
  const auto rank_error = [](const v1::SinkPartition& row) {
    using google::protobuf::util::TimeUtil;
    return std::tuple(row.state() == "stopped", row.state() == "retrying",
                      TimeUtil::TimestampToMilliseconds(row.last_error_time()));
  };
  const v1::SinkPartition* worst = &info.partitions(0);
  const v1::SinkPartition* failed = worst;
  for (const v1::SinkPartition& row : info.partitions()) {
    if (rank_state(row) < rank_state(*worst)) worst = &row;
    if (rank_error(row) > rank_error(*failed)) failed = &row;
  }
  info.set_state(worst->state());
  info.set_last_error(failed->last_error());
  if (failed->has_last_error_time()) *info.mutable_last_error_time() = failed->last_error_time();
}

}  // namespace

v1::SinkInfo ShowSink(const StreamStatus& status, const SinkReports& reports,
                      const streams::Queue& sink) {
  const streams::Stream& stream = *status.catalog->FindStream(sink.stream);
  const v1::QueueInfo totals = ShowQueue(status, sink);
  v1::SinkInfo info;
  info.set_name(sink.name);
  info.set_stream(stream.name);
  info.set_filter(sink.filter);
  info.set_paused(sink.is_paused);
  info.set_limit_bytes(stream.retention.max_bytes);
  info.set_refuses_when_full(stream.refuses_when_full);
  info.set_partial(totals.partial());
  info.set_lag_messages(totals.lag_messages());
  info.set_lag_s(totals.lag_s());
  info.set_written(totals.finished());
  info.set_lost(totals.lost());
  info.set_dead_letters(totals.dead_letters());
  info.set_dead_letters_total(totals.dead_letters_total());
  for (const auto& [node, report] : reports) {
    if (const auto* reported = FindReportedSink(report, sink.name)) {
      info.set_target(reported->target());
    }
  }
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    v1::SinkPartition& row = *info.add_partitions();
    row = ShowSinkPartition(reports, sink.name, partition,
                            stream.ShardOf(partition, status.catalog->shards()));
    const streams::QueueStatus* const position = status.Find(sink, partition);
    if (position == nullptr) continue;
    info.set_skipped(info.skipped() + position->sink.history.skipped);
    row.set_lag_messages(position->lag);
    row.set_lag_s(status.GetLagSeconds(*position));
    EstimateSinkBacklog(stream, *status.Find(stream, partition), row, info);
  }
  SummarizeSinkPartitions(info);
  return info;
}

void FindSinkProblems(const StreamStatus& status, const std::string& node,
                      const v1::SinkReport& report, v1::NodeFindings& findings) {
  const SinkReports reports{{node, report}};
  const auto check = [&](const v1::SinkInfo& info) {
    const std::string& name = info.name();
    const auto add = [&](const ProblemKind& kind, const std::string& text, const std::string& at) {
      *findings.add_items() = MakeProblem(kind, name, "sink " + name + text, at);
    };
    if (info.state() == "blocked") {
      add(problem::kSinkBlocked,
          " is blocked: the configuration of node " + node +
              " lacks it; add it there, or remove it everywhere and run 'ternctl sink delete " +
              name + "'",
          node);
    } else if (info.state() == "stopped") {
      add(problem::kSinkStopped, " has stopped: " + info.last_error(), node);
    } else if (info.state() == "retrying") {
      add(problem::kSinkRetrying, " cannot write from node " + node + ": " + info.last_error(),
          node);
    } else if (info.paused() && info.lag_s() > kPausedBacklogSeconds) {
      add(problem::kSinkPaused,
          " is paused and has a backlog; run 'ternctl sink resume " + name + "'", {});
    }
  };
  for (const auto& [id, queue] : status.catalog->definitions().queues) {
    if (queue.is_sink) check(ShowSink(status, reports, queue));
  }
}

}  // namespace tern::admin
