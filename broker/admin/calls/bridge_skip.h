// Discards the message that blocks the queue of a bridge or a client.
#pragma once

#include <string>

#include "broker/admin/api/outcome.h"
#include "broker/store/loop/shard_loop.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// At the queue's store leader; returns after the commit. If the bridge is connected, the remote
// broker first gets 2 seconds to acknowledge the message, in which case nothing is discarded.
Outcome SkipBridgeMessage(replica::ShardLoop& store, const std::string& name,
                          ternmq::admin::v1::BridgeMessage& skipped);
// The same for a client.
Outcome SkipSessionMessage(replica::ShardLoop& store, const std::string& client_id, bool force,
                           ternmq::admin::v1::SkippedMessage& skipped);

}  // namespace tern::admin
