// Lists the hooks of a whole cluster. Each node has its own connections to the services.
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/nodes/cluster_calls.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

Outcome ListClusterHooks(Nodes& nodes, v1::ListHooksResponse& response) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::ListHooksRequest, v1::ListHooksResponse>> calls;
  for (const Nodes::Place& place : *places) calls.push_back({place.name, {}});
  nodes.Run("ListHooks", calls);
  for (const auto& call : calls) {
    if (!call.outcome.done()) AddMissing(call.node, call.outcome, response);
    response.mutable_hooks()->MergeFrom(call.answer.hooks());
  }
  return {};
}

}  // namespace

void AddClusterWideHooks(Nodes& nodes, CallTable& table) {
  table.Add<v1::ListHooksRequest, v1::ListHooksResponse>(
      "ListHooks",
      [&nodes](const auto&, auto& response) { return ListClusterHooks(nodes, response); });
}

}  // namespace tern::admin
