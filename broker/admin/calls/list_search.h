// A list of clients or sessions that has a filter or an order is answered by a search. Without
// those, it keeps its own order and cursors, and needs no full scan.
#pragma once

#include "broker/admin/nodes/cluster.h"
#include "ternmq/admin/v1/search.pb.h"

namespace tern::admin {

// Empty if the request has no filter and no order.
ternmq::admin::v1::SearchClientsRequest MakeListSearch(const auto& request) {
  ternmq::admin::v1::SearchClientsRequest search;
  search.set_prefix(request.prefix());
  search.set_user(request.user());
  search.set_address(request.address());
  search.set_node(request.node());
  search.set_sort(request.sort());
  return search;
}

// `add_row` takes each v1::ClientSummary.
Outcome RunListSearch(const Cluster& cluster, ternmq::admin::v1::SearchClientsRequest search,
                      const auto& request, auto& list, const auto& add_row) {
  search.set_tenant(request.tenant());
  search.set_cursor(request.cursor());
  search.set_limit(request.limit());
  ternmq::admin::v1::SearchClientsResponse found;
  Outcome outcome = cluster.Call(rpc::SearchClients, search, found);
  for (auto& summary : *found.mutable_clients()) add_row(summary);
  list.set_next(found.next());
  list.mutable_missing()->Swap(found.mutable_missing());
  return outcome;
}

}  // namespace tern::admin
