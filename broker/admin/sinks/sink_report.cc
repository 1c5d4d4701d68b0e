#include "broker/admin/sinks/sink_report.h"

#include <array>
#include <functional>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/loop_time.h"
#include "broker/admin/streams/stream_status.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

void ShowWriterState(const sink::PartitionState& state, v1::SinkPartition& row) {
  constexpr std::array kNames = {"starting", "running", "retrying", "paused", "stopped"};
  row.set_partition(state.partition);
  row.set_state(kNames.at(static_cast<std::size_t>(state.kind)));
  row.set_stuck(state.is_stuck);
  if (state.last_error.empty()) return;
  row.set_last_error(state.last_error);
  row.mutable_last_error_time()->set_seconds(
      ToTimestamp(static_cast<std::uint64_t>(state.last_error_ms)).seconds());
}

Outcome ReportSinks(replica::ShardLoops& store, const sink::Sinks& sinks,
                    const v1::ListSinksRequest& /*request*/, v1::SinkReport& report) {
  const auto parts = AskPerLoop(store, &ReadLedStreams);
  if (!parts) return TooSlow();
  StreamStatus led;
  for (const StreamStatus& part : *parts) led.Merge(part);
  report = MakeSinkReport(sinks, led.shards);
  return {};
}

Outcome SkipSinkHere(const sink::Sinks& sinks, const v1::SinkName& request,
                     v1::SkipSinkResponse& response) {
  const auto thread = FindSinkThread(sinks, request.name());
  if (thread == nullptr) return {};
  for (const sink::PartitionState& state : thread->ListStates()) {
    if (state.is_stuck) response.add_partitions(state.partition);
  }
  if (!response.partitions().empty()) thread->Skip();
  return {};
}

}  // namespace

std::shared_ptr<sink::SinkThread> FindSinkThread(const sink::Sinks& sinks,
                                                 const std::string& name) {
  for (const auto& thread : sinks.List()) {
    if (Qualify(thread->settings().source).name == name) return thread;
  }
  return nullptr;
}

v1::SinkReport MakeSinkReport(const sink::Sinks& sinks, const std::set<std::uint32_t>& led_shards) {
  v1::SinkReport report;
  for (const std::uint32_t shard : led_shards) report.add_led_shards(shard);
  for (const auto& thread : sinks.List()) {
    v1::SinkInfo& info = *report.add_sinks();
    info.set_name(Qualify(thread->settings().source).name);
    info.set_target(std::string(sink::NameTarget(thread->settings())));
    for (const sink::PartitionState& state : thread->ListStates()) {
      ShowWriterState(state, *info.add_partitions());
    }
  }
  return report;
}

void AddNodeSinkCalls(NodeCalls& node, const sink::Sinks& sinks, Cluster& cluster) {
  cluster.Add(rpc::ReportSinks,
              std::bind_front(&ReportSinks, std::ref(node.store()), std::cref(sinks)));
  cluster.Add(rpc::SkipSinkHere, std::bind_front(&SkipSinkHere, std::cref(sinks)));
}

}  // namespace tern::admin
