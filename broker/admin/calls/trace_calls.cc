// Traces: begun and ended on the admin API's loop; what they have seen is read from here.
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "storage/base/fields.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

constexpr std::uint32_t kDurationUsual = 60;
constexpr std::uint32_t kDurationMax = 3600;
constexpr std::uint32_t kEventsUsual = 1000;
constexpr std::uint32_t kEventsMax = 10'000;
// The most events in one response.
constexpr std::uint32_t kEventsAtOnce = 1000;

Outcome NoTrace(const std::string& trace_id) {
  return {Outcome::Kind::kNotFound, "unknown trace " + trace_id};
}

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
  if (Outcome valid = node.CheckObservedFilter(request.filter()); !valid.done()) return valid;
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

Outcome ReadOwnTrace(NodeCalls& node, const v1::ReadTraceRequest& request,
                     v1::ReadTraceResponse& answer) {
  const auto number = ParseDecimal<std::uint64_t>(request.trace_id()).value_or(0);
  const Traces::Owner owner = GetTraceOwner(node, request.tenant());
  const auto found = Ask(node.client().loop(), [&traces = node.traces(), owner, number] {
    return traces.Find(owner, number);
  });
  if (!found) return TooSlow();
  if (found->trace == nullptr) return NoTrace(request.trace_id());
  const std::uint32_t limit =
      request.limit() == 0 ? kEventsAtOnce : std::min(request.limit(), kEventsAtOnce);
  const auto first = ParseDecimal<std::uint32_t>(request.cursor()).value_or(0);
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
  const auto number = ParseDecimal<std::uint64_t>(trace_id).value_or(0);
  const auto stopped = Ask(node.client().loop(), [&traces = node.traces(), owner, number] {
    return traces.Stop(owner, number);
  });
  if (!stopped) return TooSlow();
  return *stopped ? Outcome() : NoTrace(trace_id);
}

// One trace on all nodes: each writes its own, and a read merges them by time.
//
// The caller holds all state: `trace_id` names the trace on each node, and `cursor` says how far
// each was read. So any node can continue. A standalone node passes on its own numbers.

// What clocks of different nodes may differ by without a later event being shown first.
constexpr std::int64_t kSkewUs = 200'000;

struct TraceName {
  std::uint32_t events_max = 0;
  std::vector<std::pair<std::string, std::string>> traces;  // node, and its name for the trace
};

std::string TextOf(const TraceName& name) {
  FieldWriter writer;
  writer.Put(name.events_max);
  for (const auto& [node, trace_id] : name.traces) {
    writer.PutText(node);
    writer.PutText(trace_id);
  }
  return CursorText(writer.Take());
}

// Without traces: this is no name.
TraceName ParseName(const std::string& text) {
  const auto bytes = ParseCursor(text);
  if (!bytes) return {};
  FieldReader reader(*bytes);
  TraceName name;
  name.events_max = reader.Get<std::uint32_t>();
  while (reader.left() > 0) {
    std::string node(reader.GetText());
    // A forged name must not read one node many times.
    if (!name.traces.empty() && node <= name.traces.back().first) return {};
    name.traces.emplace_back(std::move(node), reader.GetText());
  }
  return reader.ok() ? name : TraceName();
}

// The events of one node, of which the first `taken` were given out.
struct Row {
  google::protobuf::RepeatedPtrField<v1::TraceEvent> events;
  int taken = 0;
  std::int64_t at_us = 0;  // of the last one; several loops write, so times may go back a little
  bool ended = false;

  [[nodiscard]] bool empty() const { return taken == events.size(); }
  [[nodiscard]] std::int64_t NextUs() const {
    using google::protobuf::util::TimeUtil;
    return std::max(at_us, TimeUtil::TimestampToMicroseconds(events[taken].time()));
  }
};

// Moves events to `response`, oldest first, as long as no row can have an older one later.
void Merge(std::vector<Row>& rows, std::int64_t until_us, std::uint32_t limit,
           v1::ReadTraceResponse& response) {
  for (; limit > 0; --limit) {
    Row* first = nullptr;
    for (Row& row : rows) {
      // A row that was cut off goes on with what may be older than all others have.
      if (row.empty() && row.events.size() == static_cast<int>(kEventsAtOnce)) return;
      if (!row.empty() && (first == nullptr || row.NextUs() < first->NextUs())) first = &row;
    }
    if (first == nullptr) return;
    // An event that lies further ahead has its time from a clock that is wrong or was set back.
    constexpr std::int64_t kHoldUsMax = 10'000'000;
    if (first->NextUs() > until_us && first->NextUs() - until_us < kHoldUsMax) return;
    first->at_us = first->NextUs();
    response.add_events()->Swap(first->events.Mutable(first->taken++));
  }
}

std::int64_t NowUs() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::string PlacesText(const std::vector<std::uint32_t>& places) {
  FieldWriter writer;
  for (const std::uint32_t place : places) writer.Put(place);
  return CursorText(writer.Take());
}

// How far each of `count` nodes was read.
std::optional<std::vector<std::uint32_t>> ParsePlaces(const std::string& cursor,
                                                      std::size_t count) {
  std::vector<std::uint32_t> places(count);
  if (cursor.empty()) return places;
  const auto bytes = ParseCursor(cursor);
  if (!bytes) return std::nullopt;
  FieldReader reader(*bytes);
  for (std::uint32_t& place : places) place = reader.Get<std::uint32_t>();
  if (!reader.Complete()) return std::nullopt;
  return places;
}

Outcome StartClusterTrace(const Cluster& cluster, const v1::StartTraceRequest& request,
                          v1::Trace& response) {
  const auto replies = cluster.CallAll(rpc::StartTrace, request);
  if (Outcome started = replies.RequireAny(); !started.done()) return started;
  TraceName name;
  for (const auto& reply : replies) {
    if (reply.done()) name.traces.emplace_back(reply.node, reply.response.trace_id());
    response.MergeFrom(reply.response);
  }
  replies.AddMissing(response);
  name.events_max = response.events_max();
  if (!cluster.is_standalone()) response.set_trace_id(TextOf(name));
  return {};
}

Outcome StopClusterTrace(const Cluster& cluster, const v1::StopTraceRequest& request,
                         v1::StopTraceResponse& response) {
  if (cluster.is_standalone())
    return cluster.CallNode(cluster.self(), rpc::StopTrace, request, response);
  Replies<v1::StopTraceRequest, v1::StopTraceResponse> calls;
  for (const auto& [node, id] : ParseName(request.trace_id()).traces) {
    calls.push_back({node, request});
    calls.back().request.set_trace_id(id);
  }
  cluster.CallEach(rpc::StopTrace, calls);
  return !calls.empty() && calls.RequireAny().done() ? Outcome() : NoTrace(request.trace_id());
}

Outcome ReadClusterTrace(const Cluster& cluster, const v1::ReadTraceRequest& request,
                         v1::ReadTraceResponse& response) {
  if (cluster.is_standalone())
    return cluster.CallNode(cluster.self(), rpc::ReadTrace, request, response);
  const TraceName name = ParseName(request.trace_id());
  if (name.traces.empty()) return NoTrace(request.trace_id());
  auto places = ParsePlaces(request.cursor(), name.traces.size());
  if (!places) return RejectCursor();

  const std::int64_t began_us = NowUs();
  std::vector<NodeCall<v1::ReadTraceRequest, v1::ReadTraceResponse>> readings;
  for (std::size_t i = 0; i < name.traces.size(); ++i) {
    auto& reading = readings.emplace_back();
    reading.node = name.traces[i].first;
    reading.request.set_trace_id(name.traces[i].second);
    reading.request.set_cursor(std::to_string((*places)[i]));
    reading.request.set_tenant(request.tenant());
    reading.request.set_limit(kEventsAtOnce);
  }
  cluster.CallEach(rpc::ReadTrace, readings);

  std::vector<Row> rows(readings.size());
  bool known = false;
  for (std::size_t i = 0; i < readings.size(); ++i) {
    const Outcome& outcome = readings[i].outcome;
    // A node that was started again knows nothing of it.
    rows[i].ended = !outcome.done() || readings[i].response.ended();
    known |= outcome.kind() != Kind::kNotFound;
    rows[i].events.Swap(readings[i].response.mutable_events());
    if (!outcome.done()) AddMissing(readings[i].node, outcome, response);
  }
  if (!known) return NoTrace(request.trace_id());

  const bool all_ended = std::ranges::all_of(rows, &Row::ended);
  const std::uint32_t seen = std::accumulate(places->begin(), places->end(), 0U);
  const std::uint32_t left = name.events_max - std::min(seen, name.events_max);
  const std::uint32_t limit =
      request.limit() == 0 ? kEventsAtOnce : std::min(request.limit(), kEventsAtOnce);
  Merge(rows, all_ended ? INT64_MAX : began_us - kSkewUs, std::min(limit, left), response);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    (*places)[i] += static_cast<std::uint32_t>(rows[i].taken);
  }
  response.set_next(PlacesText(*places));
  const bool full = static_cast<std::uint32_t>(response.events_size()) == left;
  response.set_ended(full || (all_ended && std::ranges::all_of(rows, &Row::empty)));
  return {};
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
