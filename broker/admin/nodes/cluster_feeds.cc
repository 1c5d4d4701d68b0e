// Reads a live feed on all nodes. Each message is tapped once, on the node that routes it.
#include <algorithm>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/nodes/cluster_calls.h"
#include "ternmq/admin/v1/feed.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

bool IsPublishedEarlier(const v1::FeedMessage* left, const v1::FeedMessage* right) {
  return std::pair(left->time().seconds(), left->time().nanos()) <
         std::pair(right->time().seconds(), right->time().nanos());
}

Outcome ReadClusterFeed(Nodes& nodes, const char* method, const v1::ReadFeedRequest& request,
                        v1::ReadFeedResponse& response) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::ReadFeedRequest, v1::ReadFeedResponse>> calls;
  for (const Nodes::Place& place : *places) calls.push_back({place.name, request});
  // A silent node must not stall the feed of the others for long.
  nodes.Run(method, calls, std::chrono::seconds(2));
  Outcome failure = TooSlow();
  bool answered = false;
  for (const auto& call : calls) {
    if (call.outcome.done()) {
      answered = true;
      response.mutable_messages()->MergeFrom(call.answer.messages());
      response.set_skipped(response.skipped() + call.answer.skipped());
      continue;
    }
    AddMissing(call.node, call.outcome, response);
    // What is wrong with the request says more than a node that cannot be reached.
    const Outcome::Kind kind = failure.kind();
    if (kind != Outcome::Kind::kInvalid && kind != Outcome::Kind::kConflict) failure = call.outcome;
  }
  if (!answered) return failure;
  std::stable_sort(response.mutable_messages()->pointer_begin(),
                   response.mutable_messages()->pointer_end(), IsPublishedEarlier);
  return {};
}

}  // namespace

void AddClusterWideFeeds(Nodes& nodes, CallTable& table) {
  for (const char* method : {"ReadFeed", "ExportFeed"}) {
    table.Add<v1::ReadFeedRequest, v1::ReadFeedResponse>(
        method, [&nodes, method](const auto& request, auto& response) {
          return ReadClusterFeed(nodes, method, request, response);
        });
  }
}

}  // namespace tern::admin
