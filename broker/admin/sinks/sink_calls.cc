#include "broker/admin/sinks/sink_calls.h"

#include <algorithm>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "broker/admin/sinks/sink_info.h"
#include "broker/admin/sinks/sink_report.h"
#include "broker/admin/streams/dead_letters.h"
#include "broker/admin/streams/definition_calls.h"
#include "broker/admin/streams/stream_calls.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/session/streams/stream_subscriptions.h"
#include "broker/sink/position.h"
#include "broker/streams/subscription.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr auto kSinkPausePoll = std::chrono::milliseconds(20);

class SinkService {
 public:
  // A sink, in the catalog that keeps it alive.
  struct Found {
    std::shared_ptr<const streams::Catalog> catalog;
    const streams::Queue& sink;
    const streams::Stream& stream;
  };

  SinkService(NodeCalls& node, const Cluster& cluster, const sink::Sinks& sinks,
              DefinitionService& definitions)
      : node_(node), cluster_(cluster), sinks_(sinks), definitions_(definitions) {}

  // Looks up the request's sink, and calls `handler` with it.
  Outcome RunOnSink(auto handler, const auto& request, auto& response) {
    const auto catalog = GetCatalog(node_);
    const streams::Queue* const sink = catalog->FindQueue(request.name());
    if (sink == nullptr || !sink->is_sink) return ReportUnknown(request.name());
    return (this->*handler)({catalog, *sink, *catalog->FindStream(sink->stream)}, request,
                            response);
  }

  Outcome List(const v1::ListSinksRequest& request, v1::ListSinksResponse& response) {
    const auto catalog = GetCatalog(node_);
    std::map<std::string_view, const streams::Queue*> sorted;
    for (const auto& [id, queue] : catalog->definitions().queues) {
      if (queue.is_sink && IsListedFor(request.tenant(), queue.name)) sorted[queue.name] = &queue;
    }
    if (sorted.empty()) return {};
    const StreamStatus status = FetchStreamStatus(node_, catalog, nullptr, kStreamStatusTimeout);
    const SinkReports reports = FetchReports();
    for (const auto& [name, sink] : sorted) {
      v1::SinkInfo& info = *response.add_sinks();
      info = ShowSink(status, reports, *sink);
      info.clear_partitions();
    }
    return {};
  }

  Outcome Get(const Found& found, const v1::SinkName& /*request*/, v1::SinkInfo& response) {
    const StreamStatus status =
        FetchStreamStatus(node_, found.catalog, &found.stream, kStreamStatusTimeout);
    response = ShowSink(status, FetchReports(), found.sink);
    return {};
  }

  Outcome Pause(const Found& found, const v1::SinkName& request, v1::DefinitionChange& response) {
    if (Outcome set = SetPaused(request.name(), true, response); !set.done()) return set;
    for (const auto end = ScanClock::now() + kPatience;;
         std::this_thread::sleep_for(kSinkPausePoll)) {
      const v1::SinkInfo info = ShowSink({found.catalog}, FetchReports(), found.sink);
      const auto busy = std::find_if(
          info.partitions().begin(), info.partitions().end(),
          [](const auto& row) { return row.state() != "paused" && row.state() != "blocked"; });
      if (busy == info.partitions().end()) return {};
      if (ScanClock::now() < end) continue;
      return {Outcome::Kind::kTimeout,
              "sink " + request.name() + " starts no new batch, but " +
                  (busy->node().empty()
                       ? "a partition's leader did not respond"
                       : "node " + busy->node() + " is still writing one, or connecting") +
                  "; repeat the command to wait longer"};
    }
  }

  Outcome Resume(const Found& /*found*/, const v1::SinkName& request,
                 v1::DefinitionChange& response) {
    return SetPaused(request.name(), false, response);
  }

  Outcome Skip(const Found& /*found*/, const v1::SinkName& request,
               v1::SkipSinkResponse& response) {
    const auto calls = cluster_.CallAll(rpc::SkipSinkHere, request, kStreamStatusTimeout);
    if (!calls.listing.done()) return calls.listing;
    for (const auto& call : calls) {
      if (!call.outcome.done()) {
        return {Outcome::Kind::kTimeout,
                "node " + call.node + " did not respond, but messages may have been skipped; see " +
                    request.name() + ".dead"};
      }
      response.MergeFrom(call.response);
    }
    std::sort(response.mutable_partitions()->begin(), response.mutable_partitions()->end());
    if (!response.partitions().empty()) return {};
    return {Outcome::Kind::kConflict, "nothing was skipped: sink " + request.name() +
                                          " is not stuck on a message; see 'ternctl sink show'"};
  }

  Outcome Retry(const Found& found, const v1::DeadLetterSelection& request,
                v1::RetryQueueResponse& response) {
    // The error also shows a stop while the sink is paused.
    const v1::SinkInfo info = ShowSink({found.catalog}, FetchReports(), found.sink);
    for (const v1::SinkPartition& row : info.partitions()) {
      if (!row.last_error().starts_with(sink::kDeadLettersUncertain)) continue;
      return {Outcome::Kind::kConflict, "nothing was retried: " + row.last_error()};
    }
    return RetryDeadLetters(node_, found.catalog, found.sink, request, response);
  }

  Outcome Discard(const Found& found, const v1::DeadLetterSelection& request,
                  v1::DiscardResponse& response) {
    return DiscardDeadLetters(node_, found.catalog, found.sink, request, response);
  }

  Outcome Seek(const Found& found, const v1::SeekSinkRequest& request, v1::SinkInfo& response) {
    const auto start_us = streams::ParseTime(request.start(), session::ReadWallTimeUs());
    if (!start_us) return {Outcome::Kind::kInvalid, std::string("start: ") + streams::kTimeRule};
    if (!found.sink.is_paused) {
      return {Outcome::Kind::kConflict,
              "only a paused sink can seek; run 'ternctl sink pause " + request.name() +
                  (request.tenant().empty() ? "" : " --tenant ") + request.tenant() + "'"};
    }
    // In a sink's own stream, `earliest` leaves out what is written.
    std::optional<StreamStatus> unwritten;
    if (found.sink.stream == found.sink.id && *start_us == 0) {
      unwritten = FetchStreamStatus(node_, found.catalog, &found.stream);
    }
    const auto from = *start_us == streams::kLatest ? streams::Position{.offset = streams::kNever}
                                                    : streams::Position{.time_us = *start_us};
    std::vector<streams::Call> calls;
    calls.reserve(found.stream.partitions);
    for (std::uint32_t partition = 0; partition < found.stream.partitions; ++partition) {
      calls.push_back({0, found.stream.ShardOf(partition, found.catalog->shards()),
                       streams::call::Read{.key = {found.stream.id, partition},
                                           .from = from,
                                           .records_max = 0,
                                           .is_by_time = HasFormat13(node_)}});
    }
    const std::vector<StreamReply> starts = CallShards(node_, calls);
    for (std::uint32_t partition = 0; partition < found.stream.partitions; ++partition) {
      const auto* const status = unwritten ? unwritten->Find(found.sink, partition) : nullptr;
      if (starts[partition] == nullptr || (unwritten && status == nullptr)) {
        return {Outcome::Kind::kUnavailable,
                "nothing was changed: a shard's leader did not respond"};
      }
      calls[partition].body = streams::call::SetQueue{
          {found.sink.id, partition},
          status != nullptr ? status->next_offset : starts[partition]->next.offset};
    }
    for (const StreamReply& reply : CallShards(node_, std::move(calls))) {
      if (reply == nullptr || reply->count == 0) {
        return {Outcome::Kind::kTimeout, "not all partitions have moved; repeat the seek"};
      }
    }
    return Get(found, {}, response);
  }

  Outcome Delete(const Found& /*found*/, const v1::SinkName& request,
                 v1::DefinitionChange& response) {
    const auto edit = [&](streams::Editor& editor, const auto& /*files*/) {
      return editor.DeleteSink(request.name());
    };
    return ChangeDefinitions(definitions_, edit, response);
  }

 private:
  Outcome ReportUnknown(const std::string& name) const {
    return {Outcome::Kind::kNotFound,
            FindSinkThread(sinks_, name) == nullptr
                ? "there is no sink named " + name
                : "sink " + name + " is configured but not in effect; see 'ternctl health'"};
  }

  Outcome SetPaused(const std::string& name, bool is_paused, v1::DefinitionChange& response) {
    const auto edit = [&](streams::Editor& editor, const auto& /*files*/) {
      return editor.SetSinkPaused(name, is_paused);
    };
    return ChangeDefinitions(definitions_, edit, response);
  }

  SinkReports FetchReports() {
    SinkReports reports;
    for (auto& call : cluster_.CallAll(rpc::ReportSinks, {}, kStreamStatusTimeout)) {
      if (call.outcome.done()) reports[call.node] = std::move(call.response);
    }
    return reports;
  }

  NodeCalls& node_;
  const Cluster& cluster_;
  const sink::Sinks& sinks_;
  DefinitionService& definitions_;
};

}  // namespace

void AddSinkCalls(NodeCalls& node, const sink::Sinks& sinks, DefinitionService& definitions,
                  Cluster& cluster) {
  AddNodeSinkCalls(node, sinks, cluster);
  const auto service = std::make_shared<SinkService>(node, cluster, sinks, definitions);
  const auto add = [&](auto method, auto handler) {
    cluster.Add(method, nullptr, [=](Cluster&, const auto& request, auto& response) {
      return service->RunOnSink(handler, request, response);
    });
  };
  cluster.Add(rpc::ListSinks, nullptr, [service](Cluster&, const auto& request, auto& response) {
    return service->List(request, response);
  });
  cluster.Add(rpc::TestSink, std::bind_front(node.Bind(ProbeSink), std::cref(sinks)));
  add(rpc::GetSink, &SinkService::Get);
  add(rpc::PauseSink, &SinkService::Pause);
  add(rpc::ResumeSink, &SinkService::Resume);
  add(rpc::SkipSink, &SinkService::Skip);
  add(rpc::RetrySink, &SinkService::Retry);
  add(rpc::DiscardSinkDeadLetters, &SinkService::Discard);
  add(rpc::SeekSink, &SinkService::Seek);
  add(rpc::DeleteSink, &SinkService::Delete);
}

}  // namespace tern::admin
