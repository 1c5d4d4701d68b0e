// The calls of streams.proto that create, change and delete streams and queues.
#pragma once

#include "broker/admin/api/call_table.h"

namespace tern::admin {

class DefinitionService;

// After AddStreamCalls().
void AddDefinitionCalls(DefinitionService& service, CallTable& table);

}  // namespace tern::admin
