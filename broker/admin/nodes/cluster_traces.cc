// One trace on all nodes: each writes its own, and reading merges them by time.
//
// Who asks keeps everything that names a trace and a place in it: `trace_id` says which trace it is
// on each node, `cursor` how far each was read. So any node can be asked to go on.
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/trace_reading.h"
#include "broker/admin/nodes/cluster_calls.h"
#include "storage/base/fields.h"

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

// ---- Start and stop ---------------------------------------------------------------------------

Outcome Start(Nodes& nodes, const v1::StartTraceRequest& request, v1::Trace& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::StartTraceRequest, v1::Trace>> errands;
  for (const Nodes::Place& place : *places) errands.push_back({place.name, request});
  nodes.Run("StartTrace", errands);
  TraceName name;
  Outcome refused = TooSlow();
  for (auto& errand : errands) {
    if (errand.outcome.done()) {
      name.traces.emplace_back(errand.node, errand.answer.trace_id());
      name.events_max = errand.answer.events_max();
      answer.MergeFrom(errand.answer);
    } else {
      AddMissing(errand.node, errand.outcome, answer);
      refused = errand.outcome;
    }
  }
  if (name.traces.empty()) return refused;
  answer.set_trace_id(TextOf(name));
  return {};
}

Outcome Stop(Nodes& nodes, const v1::StopTraceRequest& request) {
  const std::string& trace_id = request.trace_id();
  std::vector<Nodes::Errand<v1::StopTraceRequest, v1::StopTraceResponse>> errands;
  for (const auto& [node, id] : ParseName(trace_id).traces) {
    errands.push_back({node, request});
    errands.back().request.set_trace_id(id);
  }
  nodes.Run("StopTrace", errands);
  const bool stopped =
      std::ranges::any_of(errands, [](const auto& errand) { return errand.outcome.done(); });
  return stopped ? Outcome() : NoTrace(trace_id);
}

// ---- Reading ----------------------------------------------------------------------------------

using Reading = Nodes::Errand<v1::ReadTraceRequest, v1::ReadTraceResponse>;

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

// Moves events to `answer`, oldest first, as long as no row can have an older one later.
void Merge(std::vector<Row>& rows, std::int64_t until_us, std::uint32_t limit,
           v1::ReadTraceResponse& answer) {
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
    answer.add_events()->Swap(first->events.Mutable(first->taken++));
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

Outcome Read(Nodes& nodes, const v1::ReadTraceRequest& request, v1::ReadTraceResponse& answer) {
  const TraceName name = ParseName(request.trace_id());
  if (name.traces.empty()) return NoTrace(request.trace_id());
  auto places = ParsePlaces(request.cursor(), name.traces.size());
  if (!places)
    return {Kind::kInvalid, "cursor: invalid; pass the value of next from the previous page"};

  const std::int64_t began_us = NowUs();
  std::vector<Reading> readings;
  for (std::size_t i = 0; i < name.traces.size(); ++i) {
    Reading& reading = readings.emplace_back();
    reading.node = name.traces[i].first;
    reading.request.set_trace_id(name.traces[i].second);
    reading.request.set_cursor(std::to_string((*places)[i]));
    reading.request.set_tenant(request.tenant());
    reading.request.set_limit(kEventsAtOnce);
  }
  nodes.Run("ReadTrace", readings);

  std::vector<Row> rows(readings.size());
  bool known = false;
  for (std::size_t i = 0; i < readings.size(); ++i) {
    const Outcome& outcome = readings[i].outcome;
    // A node that was started again knows nothing of it.
    rows[i].ended = !outcome.done() || readings[i].answer.ended();
    known |= outcome.kind() != Kind::kNotFound;
    rows[i].events.Swap(readings[i].answer.mutable_events());
    if (!outcome.done()) AddMissing(readings[i].node, outcome, answer);
  }
  if (!known) return NoTrace(request.trace_id());

  const bool all_ended = std::ranges::all_of(rows, &Row::ended);
  const std::uint32_t seen = std::accumulate(places->begin(), places->end(), 0U);
  const std::uint32_t left = name.events_max - std::min(seen, name.events_max);
  const std::uint32_t limit =
      request.limit() == 0 ? kEventsAtOnce : std::min(request.limit(), kEventsAtOnce);
  Merge(rows, all_ended ? INT64_MAX : began_us - kSkewUs, std::min(limit, left), answer);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    (*places)[i] += static_cast<std::uint32_t>(rows[i].taken);
  }
  answer.set_next(PlacesText(*places));
  const bool full = static_cast<std::uint32_t>(answer.events_size()) == left;
  answer.set_ended(full || (all_ended && std::ranges::all_of(rows, &Row::empty)));
  return {};
}

}  // namespace

void AddClusterWideTraces(Nodes& nodes, CallTable& table) {
  table.Add<v1::StartTraceRequest, v1::Trace>(
      "StartTrace",
      [&nodes](const auto& request, auto& answer) { return Start(nodes, request, answer); });
  table.Add<v1::ReadTraceRequest, v1::ReadTraceResponse>(
      "ReadTrace",
      [&nodes](const auto& request, auto& answer) { return Read(nodes, request, answer); });
  table.Add<v1::StopTraceRequest, v1::StopTraceResponse>(
      "StopTrace", [&nodes](const auto& request, auto&) { return Stop(nodes, request); });
}

}  // namespace tern::admin
