#include "broker/admin/search/search_calls.h"

#include <type_traits>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/search/coordinator.h"
#include "broker/admin/search/node_scan.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr char kScanMethod[] = "ScanClients";

Outcome RunSearch(NodeCalls& node, Nodes* nodes, const v1::SearchClientsRequest& request,
                  v1::SearchClientsResponse& response) {
  if (nodes == nullptr) {
    const auto run = [&node](std::vector<ScanCall>& calls) {
      for (ScanCall& call : calls) call.outcome = RunScanStep(node, call.request, call.answer);
    };
    return SearchClients({{node.name(), "up", true, true}}, run, request, response);
  }
  const auto members = nodes->All();
  if (!members) return TooSlow();
  const auto run = [nodes](std::vector<ScanCall>& calls) {
    nodes->Run(kScanMethod, calls, kPatience);
  };
  return SearchClients(*members, run, request, response);
}

void RestrictToList(const v1::ListClientsRequest&, v1::SearchClientsRequest& search) {
  search.set_state("connected");
}
void RestrictToList(const v1::ListSessionsRequest&, v1::SearchClientsRequest& search) {
  search.set_kind("durable");
}

void AddListRow(v1::ClientSummary& summary, v1::ListClientsResponse& list) {
  if (summary.has_connection()) list.add_clients()->Swap(summary.mutable_connection());
}
void AddListRow(v1::ClientSummary& summary, v1::ListSessionsResponse& list) {
  list.add_sessions()->Swap(summary.mutable_session());
}

// Without a filter or an order, the list keeps its own order and cursors, and needs no full scan.
template <typename Request, typename Response>
void AddListFilters(NodeCalls& node, Nodes* nodes, const char* method, CallTable& table) {
  table.Add<Request, Response>(method,
                               [&node, nodes, list_all = table.FindMethod(method)->run](
                                   const Request& request, Response& list) -> Outcome {
                                 v1::SearchClientsRequest search;
                                 search.set_prefix(request.prefix());
                                 search.set_user(request.user());
                                 search.set_address(request.address());
                                 search.set_node(request.node());
                                 search.set_sort(request.sort());
                                 // The plain list of clients counts everybody's connections in its
                                 // cursor.
                                 const bool needs_search =
                                     std::is_same_v<Request, v1::ListClientsRequest> &&
                                     !request.tenant().empty();
                                 if (search.ByteSizeLong() == 0 && !needs_search)
                                   return list_all(request, list);
                                 search.set_tenant(request.tenant());
                                 search.set_cursor(request.cursor());
                                 search.set_limit(request.limit());
                                 RestrictToList(request, search);
                                 v1::SearchClientsResponse found;
                                 Outcome outcome = RunSearch(node, nodes, search, found);
                                 for (v1::ClientSummary& summary : *found.mutable_clients())
                                   AddListRow(summary, list);
                                 list.set_next(found.next());
                                 list.mutable_missing()->Swap(found.mutable_missing());
                                 return outcome;
                               });
}

}  // namespace

CallTable WithScanCall(NodeCalls& node, CallTable table) {
  table.DescribeInternal(*v1::ScanRequest::descriptor()->file(), "NodeScan");
  table.Add<v1::ScanRequest, v1::ScanResponse>(kScanMethod,
                                               [&node](const auto& request, auto& response) {
                                                 return RunScanStep(node, request, response);
                                               });
  return table;
}

void AddSearchCalls(NodeCalls& node, Nodes* nodes, CallTable& table) {
  table.Describe(*v1::ClientSummary::descriptor()->file());
  table.Add<v1::SearchClientsRequest, v1::SearchClientsResponse>(
      "SearchClients", [&node, nodes](const auto& request, auto& response) {
        return RunSearch(node, nodes, request, response);
      });
  AddListFilters<v1::ListClientsRequest, v1::ListClientsResponse>(node, nodes, "ListClients",
                                                                  table);
  AddListFilters<v1::ListSessionsRequest, v1::ListSessionsResponse>(node, nodes, "ListSessions",
                                                                    table);
}

}  // namespace tern::admin
