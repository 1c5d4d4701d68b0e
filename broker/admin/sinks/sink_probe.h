// `ternctl sink test`: tries a sink's target over a connection of its own, and writes nothing.
#pragma once

#include "broker/admin/sinks/sink_report.h"

namespace tern::admin {

// Blocks for up to about 10 seconds. The sink need only be in this node's configuration.
Outcome ProbeSink(NodeCalls& node, const sink::Sinks& sinks,
                  const ternmq::admin::v1::TestSinkRequest& request,
                  ternmq::admin::v1::TestSinkResponse& response);

}  // namespace tern::admin
