// Traces: begun and ended on the admin API's loop; what they have seen is read from here.
#include <google/protobuf/util/time_util.h>

#include <charconv>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/cluster_traces.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/mqtt/topic.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

constexpr std::uint32_t kDurationUsual = 60;
constexpr std::uint32_t kDurationMax = 3600;
constexpr std::uint32_t kEventsUsual = 1000;
constexpr std::uint32_t kEventsMax = 10'000;

v1::TraceEvent::Step StepOf(session::TraceStep step) {
  switch (step) {
    case session::TraceStep::kReceived:
      return v1::TraceEvent::RECEIVED;
    case session::TraceStep::kMatched:
      return v1::TraceEvent::MATCHED;
    case session::TraceStep::kQueued:
      return v1::TraceEvent::QUEUED;
    case session::TraceStep::kSent:
      return v1::TraceEvent::SENT;
    case session::TraceStep::kAcknowledged:
      return v1::TraceEvent::ACKNOWLEDGED;
    case session::TraceStep::kDropped:
      return v1::TraceEvent::DROPPED;
    case session::TraceStep::kAnswered:
      return v1::TraceEvent::ANSWERED;
  }
  return v1::TraceEvent::UNKNOWN;
}

void Show(const NodeCalls& node, const session::TraceEvent& event, v1::TraceEvent& shown) {
  using google::protobuf::util::TimeUtil;
  *shown.mutable_time() = TimeUtil::MicrosecondsToTimestamp(
      std::chrono::duration_cast<std::chrono::microseconds>(event.time.time_since_epoch()).count());
  shown.set_step(StepOf(event.step));
  shown.set_client_id(event.client_id);
  shown.set_topic(event.topic);
  shown.set_qos(static_cast<std::uint32_t>(event.qos));
  shown.set_retain(event.retain);
  shown.set_duplicate(event.duplicate);
  shown.set_payload_bytes(event.payload_bytes);
  shown.set_packet_id(event.packet_id);
  shown.set_filters(event.filters);
  shown.set_reason(std::string(event.reason));
  shown.set_node(node.name());
}

// Every loop has taken over what it was told before.
bool AllHaveHeard(NodeCalls& node) {
  const auto heard = [] { return true; };
  for (const auto& sessions : node.reactors()) {
    if (!Ask(sessions->reactor(), heard)) return false;
  }
  return AskPerLoop(node.store(), [](replica::ShardLoop& /*loop*/) { return true; }).has_value();
}

// With its ID, so that a new tenant cannot read the traces of a deleted one with the same name.
Traces::Owner GetTraceOwner(const NodeCalls& node, const std::string& name) {
  const auto accounts = node.GetAccounts();
  const tenancy::Tenant* const tenant = accounts->tenants.Find(name);
  return tenant == nullptr ? name : name + "/" + std::to_string(tenant->id);
}

Outcome StartOwnTrace(NodeCalls& node, const v1::StartTraceRequest& request, v1::Trace& answer) {
  if (request.client_id().empty() && request.filter().empty()) {
    return {Kind::kInvalid, "client_id or filter is required"};
  }
  if (!request.filter().empty()) {
    const char* rule = mqtt::TopicFilterRule(request.filter());
    if (rule == nullptr && mqtt::IsShared(node.SplitTopic(request.filter()).local))
      rule = "must not be a shared subscription filter";
    if (rule != nullptr) return {Kind::kInvalid, std::string("filter: ") + rule};
  }
  const std::uint32_t duration_s =
      request.duration_s() == 0 ? kDurationUsual : request.duration_s();
  const std::uint32_t events_max = request.events_max() == 0 ? kEventsUsual : request.events_max();
  if (duration_s > kDurationMax) return {Kind::kInvalid, "duration_s: expected up to 3600"};
  if (events_max > kEventsMax) return {Kind::kInvalid, "events_max: expected up to 10000"};

  auto trace = std::make_shared<session::Trace>(request.client_id(), request.filter(), events_max,
                                                request.tenant());
  const Traces::Owner owner = GetTraceOwner(node, request.tenant());
  const auto number = Ask(node.client().loop(),
                          [&traces = node.traces(), owner, trace = std::move(trace), duration_s] {
                            return traces.Start(owner, trace, std::chrono::seconds(duration_s));
                          });
  if (!number) return TooSlow();
  if (*number == 0) {
    return {
        Kind::kConflict,
        std::string("4 traces are already running, ") +
            (owner.empty() ? ""
                           : "or 32 in all tenants, or the tenant's would exceed 16000 events, ") +
            "which is the limit; stop one or wait for it to end"};
  }
  if (!AllHaveHeard(node)) return TooSlow();
  answer.set_trace_id(std::to_string(*number));
  answer.set_client_id(request.client_id());
  answer.set_filter(request.filter());
  answer.set_duration_s(duration_s);
  answer.set_events_max(events_max);
  return {};
}

// 0: this is none.
template <typename Number>
Number NumberIn(const std::string& text) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

Outcome ReadOwnTrace(NodeCalls& node, const v1::ReadTraceRequest& request,
                     v1::ReadTraceResponse& answer) {
  const auto number = NumberIn<std::uint64_t>(request.trace_id());
  const Traces::Owner owner = GetTraceOwner(node, request.tenant());
  const auto found = Ask(node.client().loop(), [&traces = node.traces(), owner, number] {
    return traces.Find(owner, number);
  });
  if (!found) return TooSlow();
  if (found->trace == nullptr) return NoTrace(request.trace_id());
  const std::uint32_t limit =
      request.limit() == 0 ? kEventsAtOnce : std::min(request.limit(), kEventsAtOnce);
  const auto first = NumberIn<std::uint32_t>(request.cursor());
  std::uint32_t next = first;
  const session::TraceEvent* event = found->trace->At(next);
  for (; event != nullptr && next - first < limit; event = found->trace->At(++next)) {
    Show(node, *event, *answer.add_events());
  }
  answer.set_next(std::to_string(next));
  // The last places of a full trace may still be written to.
  const bool complete = !found->trace->full() || next == found->trace->events_max();
  answer.set_ended(!found->running && event == nullptr && complete);
  return {};
}

Outcome Stop(NodeCalls& node, const Traces::Owner& owner, const std::string& trace_id) {
  const auto number = NumberIn<std::uint64_t>(trace_id);
  const auto stopped = Ask(node.client().loop(), [&traces = node.traces(), owner, number] {
    return traces.Stop(owner, number);
  });
  if (!stopped) return TooSlow();
  return *stopped ? Outcome() : NoTrace(trace_id);
}

}  // namespace

void AddTraceCalls(NodeCalls& node, Cluster& cluster) {
  const auto stop_own = [&node](const auto& request, auto&) {
    return Stop(node, GetTraceOwner(node, request.tenant()), request.trace_id());
  };
  cluster.Add(rpc::StartTrace, node.Bind(StartOwnTrace), StartClusterTrace);
  cluster.Add(rpc::ReadTrace, node.Bind(ReadOwnTrace), ReadClusterTrace);
  cluster.Add(rpc::StopTrace, stop_own, StopClusterTrace);
}

}  // namespace tern::admin
