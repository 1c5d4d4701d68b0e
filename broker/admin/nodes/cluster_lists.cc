// Lists that several nodes make together: one node after the other, in the order of their names,
// each page by page. A cursor names the node that it is the turn of, and that node's own cursor; so
// whichever node is asked next can go on, and none remembers anything.
#include <algorithm>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/record_pages.h"
#include "broker/admin/nodes/cluster_calls.h"
#include "broker/admin/nodes/shard_range.h"
#include "storage/base/fields.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// A part of a list: what one node has of one kind.
struct Part {
  std::string key;        // their order, the same on every node
  std::string node;       // empty: the leaders of the shards
  std::string kind = {};  // of subscriptions
};

struct ListPosition {
  std::string key;
  std::string cursor;  // of the node; empty: from its beginning
};

std::string TextOf(const ListPosition& place) {
  FieldWriter writer;
  writer.PutText(place.key);
  writer.PutBytes(AsBytes(place.cursor));
  return CursorText(writer.Take());
}

std::optional<ListPosition> ParseListPosition(const std::string& cursor) {
  if (cursor.empty()) return ListPosition();
  const auto bytes = ParseCursor(cursor);
  if (!bytes) return std::nullopt;
  FieldReader reader(*bytes);
  ListPosition place;
  place.key = reader.GetText();
  place.cursor = AsText(reader.GetBytes());
  if (!reader.Complete()) return std::nullopt;
  return place;
}

int RowsOf(const v1::ListClientsResponse& answer) {
  return answer.clients_size();
}
int RowsOf(const v1::ListSubscriptionsResponse& answer) {
  return answer.subscriptions_size();
}

// A page of one node. Rows may be so long that fewer have to do.
template <typename Request, typename Answer>
Outcome AskForPage(Nodes& nodes, const std::string& node, std::string_view method, Request& request,
                   Answer& answer) {
  for (;;) {
    Outcome outcome = nodes.RunOn(node, method, request, answer);
    if (outcome.kind() != Kind::kTooLarge || request.limit() < 2) return outcome;
    request.set_limit(request.limit() / 2);
  }
}

// A page of a part. `node` becomes the node that was asked, and stays empty if there is none.
Outcome ReadPart(Nodes& nodes, const Part& part, v1::ListClientsRequest& request,
                 v1::ListClientsResponse& rows, std::string& node) {
  node = part.node;
  return AskForPage(nodes, node, "ListClients", request, rows);
}

Outcome ReadPart(Nodes& nodes, const Part& part, v1::ListSubscriptionsRequest& request,
                 v1::ListSubscriptionsResponse& rows, std::string& node) {
  request.set_kind(part.kind);
  node = part.node;
  if (node.empty() && !request.client_id().empty()) {
    const auto leaders = nodes.LeadersOf({request.client_id()});
    if (!leaders) return TooSlow();
    node = leaders->front();
    if (node.empty()) return NobodyLeads();
  }
  if (!node.empty()) return AskForPage(nodes, node, "ListSubscriptions", request, rows);
  ShardRange range;
  if (Outcome found = FindShardRange(nodes, request.cursor(), range); !found.done()) return found;
  node = range.leader;
  Outcome outcome = AskForPage(nodes, node, "ListSubscriptions", request, rows);
  // After a failure too, so that the list continues with the next leader.
  ClipPage(range, MakeSubscriptionCursor(range.end), *rows.mutable_subscriptions(),
           *rows.mutable_next());
  return outcome;
}

template <typename Request, typename Answer>
Outcome ListParts(Nodes& nodes, Request request, const std::vector<Part>& parts, Answer& answer) {
  auto place = ParseListPosition(request.cursor());
  if (!place)
    return {Kind::kInvalid, "cursor: invalid; pass the value of next from the previous page"};
  auto part = std::ranges::lower_bound(parts, place->key, {}, &Part::key);
  // The node whose turn it was has gone, and its clients with it.
  if (part != parts.end() && part->key != place->key) place->cursor.clear();
  Outcome nothing;  // what the parts say that have not what was asked for
  bool found = false;
  Page page(request.limit());
  while (part != parts.end()) {
    const std::uint32_t wanted = page.wanted();
    if (wanted == 0) break;
    request.set_limit(wanted);
    request.set_cursor(place->cursor);
    Answer rows;
    std::string node;
    Outcome outcome = ReadPart(nodes, *part, request, rows, node);
    if (outcome.kind() == Kind::kInvalid || node.empty()) return outcome;
    if (outcome.kind() == Kind::kNotFound) {
      nothing = std::move(outcome);
    } else {
      found = true;
      if (!outcome.done()) AddMissing(node, outcome, answer);
    }
    page.Took(static_cast<std::size_t>(RowsOf(rows)));
    place->cursor = std::exchange(*rows.mutable_next(), {});
    answer.MergeFrom(rows);
    if (place->cursor.empty()) ++part;
  }
  if (part != parts.end()) {
    answer.set_next(TextOf({part->key, place->cursor}));
  } else if (!found && !nothing.done()) {
    return nothing;
  }
  return {};
}

Outcome ListClients(Nodes& nodes, const v1::ListClientsRequest& request,
                    v1::ListClientsResponse& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Part> parts;
  for (const Nodes::Place& place : *places) parts.push_back({place.name, place.name});
  return ListParts(nodes, request, parts, answer);
}

Outcome ListSubscriptions(Nodes& nodes, const v1::ListSubscriptionsRequest& request,
                          v1::ListSubscriptionsResponse& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Part> parts;
  if (request.kind() != "ephemeral") parts.push_back({"durable", "", "durable"});
  if (request.kind() != "durable") {
    for (const Nodes::Place& place : *places) {
      parts.push_back({"ephemeral " + place.name, place.name, "ephemeral"});
    }
  }
  return ListParts(nodes, request, parts, answer);
}

Outcome ListSessions(Nodes& nodes, v1::ListSessionsRequest request,
                     v1::ListSessionsResponse& answer) {
  Page page(request.limit());
  for (std::uint32_t wanted = std::max(page.wanted(), 1U); wanted > 0; wanted = page.wanted()) {
    ShardRange range;
    if (Outcome found = FindShardRange(nodes, request.cursor(), range); !found.done()) return found;
    request.set_limit(wanted);
    v1::ListSessionsResponse rows;
    Outcome outcome = AskForPage(nodes, range.leader, "ListSessions", request, rows);
    if (!outcome.done()) return outcome;
    ClipPage(range, TextOf(RecordPlace{range.end, {}}), *rows.mutable_sessions(),
             *rows.mutable_next());
    page.Took(static_cast<std::size_t>(rows.sessions_size()));
    answer.mutable_sessions()->MergeFrom(rows.sessions());
    answer.set_next(rows.next());
    if (GetShardOfCursor(rows.next()) != range.end) break;
    request.set_cursor(rows.next());
  }
  return {};
}

Outcome ExportWills(Nodes& nodes, const v1::ExportWillsRequest& request,
                    v1::ExportWillsResponse& answer) {
  ShardRange range;
  if (Outcome found = FindShardRange(nodes, request.cursor(), range); !found.done()) return found;
  Outcome outcome = nodes.RunOn(range.leader, "ExportWills", request, answer);
  const std::string end = TextOf(RecordPlace{range.end, {}});
  ClipPage(range, end, *answer.mutable_wills(), *answer.mutable_next());
  ClipPage(range, end, *answer.mutable_connections(), *answer.mutable_next());
  return outcome;
}

}  // namespace

void AddClusterWideLists(Nodes& nodes, CallTable& table) {
  table.Add<v1::ListClientsRequest, v1::ListClientsResponse>(
      "ListClients",
      [&nodes](const auto& request, auto& answer) { return ListClients(nodes, request, answer); });
  table.Add<v1::ListSessionsRequest, v1::ListSessionsResponse>(
      "ListSessions",
      [&nodes](const auto& request, auto& answer) { return ListSessions(nodes, request, answer); });
  table.Add<v1::ExportWillsRequest, v1::ExportWillsResponse>(
      "ExportWills",
      [&nodes](const auto& request, auto& answer) { return ExportWills(nodes, request, answer); });
  table.Add<v1::ListSubscriptionsRequest, v1::ListSubscriptionsResponse>(
      "ListSubscriptions", [&nodes](const auto& request, auto& answer) {
        return ListSubscriptions(nodes, request, answer);
      });
}

}  // namespace tern::admin
