#include "broker/admin/search/search_calls.h"

#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/search/coordinator.h"
#include "broker/admin/search/node_scan.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

Outcome RunSearch(const Cluster& cluster, const v1::SearchClientsRequest& request,
                  v1::SearchClientsResponse& response) {
  std::vector<Cluster::Member> members;
  if (Outcome listing = cluster.nodes().ListMembers(members); !listing.done()) return listing;
  const auto run = [&cluster](std::vector<ScanCall>& calls) {
    cluster.CallEach(rpc::ScanClients, calls, kPatience);
  };
  return SearchClients(members, run, request, response);
}

}  // namespace

void AddSearchCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ScanClients, node.Bind(RunScanStep));
  cluster.Add(rpc::SearchClients, nullptr, RunSearch);
}

}  // namespace tern::admin
