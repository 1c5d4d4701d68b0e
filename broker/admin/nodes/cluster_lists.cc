// Lists that several nodes make together: one node after the other, in the order of their names,
// each page by page. A cursor names the node that it is the turn of, and that node's own cursor; so
// whichever node is asked next can go on, and none remembers anything.
#include <algorithm>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/nodes/cluster_calls.h"
#include "storage/base/fields.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// A part of a list: what one node has of one kind.
struct Part {
  std::string key;  // their order, the same on every node
  std::string node;
  std::string kind = {};  // of subscriptions
};

struct Place {
  std::string key;
  std::string cursor;  // of the node; empty: from its beginning
};

std::string TextOf(const Place& place) {
  FieldWriter writer;
  writer.PutText(place.key);
  writer.PutBytes(AsBytes(place.cursor));
  return CursorText(writer.Take());
}

std::optional<Place> ParsePlace(const std::string& cursor) {
  if (cursor.empty()) return Place();
  const auto bytes = ParseCursor(cursor);
  if (!bytes) return std::nullopt;
  FieldReader reader(*bytes);
  Place place;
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

void Choose(const Part&, v1::ListClientsRequest&) {}
void Choose(const Part& part, v1::ListSubscriptionsRequest& request) {
  request.set_kind(part.kind);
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

template <typename Request, typename Answer>
Outcome ListParts(Nodes& nodes, std::string_view method, Request request,
                  const std::vector<Part>& parts, Answer& answer) {
  auto place = ParsePlace(request.cursor());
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
    Choose(*part, request);
    Answer rows;
    Outcome outcome = AskForPage(nodes, part->node, method, request, rows);
    if (outcome.kind() == Kind::kInvalid) return outcome;
    if (outcome.kind() == Kind::kNotFound) {
      nothing = std::move(outcome);
    } else {
      found = true;
      if (!outcome.done()) AddMissing(part->node, outcome, answer);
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
  return ListParts(nodes, "ListClients", request, parts, answer);
}

Outcome ListSubscriptions(Nodes& nodes, const v1::ListSubscriptionsRequest& request,
                          v1::ListSubscriptionsResponse& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Part> parts;
  if (request.kind() != "ephemeral") {
    const auto leading = std::ranges::find_if(*places, &Nodes::Place::leads);
    if (leading == places->end()) return NobodyLeads();
    parts.push_back({"durable", leading->name, "durable"});
  }
  if (request.kind() != "durable") {
    for (const Nodes::Place& place : *places) {
      parts.push_back({"ephemeral " + place.name, place.name, "ephemeral"});
    }
  }
  return ListParts(nodes, "ListSubscriptions", request, parts, answer);
}

// All of them are where the store leads. The cursor means the same on every node.
Outcome ListSessions(Nodes& nodes, v1::ListSessionsRequest request,
                     v1::ListSessionsResponse& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  const auto leading = std::ranges::find_if(*places, &Nodes::Place::leads);
  if (leading == places->end()) return NobodyLeads();
  if (request.limit() == 0) request.set_limit(Page::kRowsUsual);
  return AskForPage(nodes, leading->name, "ListSessions", request, answer);
}

}  // namespace

void AddClusterWideLists(Nodes& nodes, CallTable& table) {
  table.Add<v1::ListClientsRequest, v1::ListClientsResponse>(
      "ListClients",
      [&nodes](const auto& request, auto& answer) { return ListClients(nodes, request, answer); });
  table.Add<v1::ListSessionsRequest, v1::ListSessionsResponse>(
      "ListSessions",
      [&nodes](const auto& request, auto& answer) { return ListSessions(nodes, request, answer); });
  table.Add<v1::ListSubscriptionsRequest, v1::ListSubscriptionsResponse>(
      "ListSubscriptions", [&nodes](const auto& request, auto& answer) {
        return ListSubscriptions(nodes, request, answer);
      });
}

}  // namespace tern::admin
