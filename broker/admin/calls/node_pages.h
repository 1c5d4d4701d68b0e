// Lists that several nodes make together: one part after the other, each page by page. A cursor
// names the current part and holds that node's own cursor. So any node can continue the list, and
// none keeps state for it.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/page.h"
#include "broker/admin/nodes/cluster.h"

namespace tern::admin {

// Halves the request's limit while the page is too large to forward.
template <typename Request, typename Response>
Outcome CallForPage(const Cluster& cluster, const std::string& node,
                    rpc::Method<Request, Response> method, Request& request, Response& page) {
  for (;;) {
    Outcome outcome = cluster.CallNode(node, method, request, page);
    if (outcome.kind() != Outcome::Kind::kTooLarge || request.limit() < 2) return outcome;
    request.set_limit(request.limit() / 2);
  }
}

// `parts` are sorted. `read(part, request, page, node)` reads a page of one, and sets `node` to the
// node that it has called, if any. A node that fails is listed in `missing`, unless it is
// standalone.
template <typename Request, typename Response>
Outcome ListParts(const Cluster& cluster, const std::vector<std::string>& parts, const auto& read,
                  int (Response::*count_rows)() const, Request request, Response& response) {
  std::string first_part;
  std::vector<std::uint8_t> cursor;  // within the part; empty at its beginning
  if (!DecodeCursor(request.cursor(), first_part, cursor)) return RejectCursor();
  auto part = std::ranges::lower_bound(parts, first_part);
  // The node of that part has gone, and its clients with it.
  if (part != parts.end() && *part != first_part) cursor.clear();
  Outcome not_found;
  bool is_found = false;
  Page page(request.limit());
  for (std::uint32_t wanted = 0; part != parts.end() && (wanted = page.wanted()) != 0;) {
    request.set_limit(wanted);
    request.set_cursor(std::string(AsText(cursor)));
    Response rows;
    std::string node;
    Outcome outcome = read(*part, request, rows, node);
    if (outcome.kind() == Outcome::Kind::kInvalid || node.empty()) return outcome;
    if (outcome.kind() == Outcome::Kind::kNotFound) {
      not_found = std::move(outcome);
    } else {
      is_found = true;
      if (!outcome.done() && cluster.is_standalone()) return outcome;
      if (!outcome.done()) AddMissing(node, outcome, response);
    }
    page.Took(static_cast<std::size_t>((rows.*count_rows)()));
    cursor.assign(rows.next().begin(), rows.next().end());
    rows.clear_next();
    response.MergeFrom(rows);
    if (cursor.empty()) ++part;
  }
  if (part == parts.end()) return is_found ? Outcome() : not_found;
  response.set_next(EncodeCursor(*part, cursor));
  return {};
}

}  // namespace tern::admin
