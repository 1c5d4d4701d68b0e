// The routes of sinks.proto. Each works from any node.
#pragma once

#include "broker/admin/nodes/nodes.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/sink/sinks.h"

namespace tern::admin {

// `nodes` is null on a standalone node.
void AddSinkCalls(NodeCalls& node, Nodes* nodes, const sink::Sinks& sinks,
                  DefinitionService& definitions, CallTable& table);

}  // namespace tern::admin
