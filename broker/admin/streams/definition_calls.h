// The calls of streams.proto that create, change and delete streams and queues.
#pragma once

#include "broker/admin/streams/definition_service.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {

// DefinitionService::Change() for a user's request.
Outcome ChangeDefinitions(DefinitionService& service, const DefinitionService::Edit& edit,
                          ternmq::admin::v1::DefinitionChange& response);

void AddDefinitionCalls(DefinitionService& service, Cluster& cluster);

}  // namespace tern::admin
