// One node's part of explaining a message: every subscription of its connections, or of the shards
// that it leads, is compared with the topic.
//
// The subscription index is not used, because it cannot find filters that almost match.
#pragma once

#include "broker/admin/calls/node_calls.h"
#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

// Waits for the loops, each of which does a small part per turn.
Outcome MatchTopic(NodeCalls& node, const ternmq::admin::v1::MatchTopicRequest& request,
                   ternmq::admin::v1::MatchTopicResponse& response);

}  // namespace tern::admin
