// The routes of sinks.proto. Each works from any node.
#pragma once

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/sink/sinks.h"

namespace tern::admin {

void AddSinkCalls(NodeCalls& node, const sink::Sinks& sinks, DefinitionService& definitions,
                  Cluster& cluster);

}  // namespace tern::admin
