// Converts a client or a session into its message in the API.
#pragma once

#include "broker/admin/calls/node_calls.h"
#include "broker/session/observe/client_facts.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// Any thread.
void WriteClientRow(const NodeCalls& node, const session::ClientFacts& facts,
                    ternmq::admin::v1::Client& client);
// On the store's loop.
void WriteSessionRow(const replica::StoreView& leaders, const replica::SessionRecord& record,
                     ternmq::admin::v1::Session& session);

}  // namespace tern::admin
