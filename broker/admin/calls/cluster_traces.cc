#include "broker/admin/calls/cluster_traces.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "broker/admin/calls/page.h"
#include "storage/base/fields.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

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

}  // namespace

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

}  // namespace tern::admin
