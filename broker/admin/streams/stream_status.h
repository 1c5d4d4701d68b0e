// Collects the status of streams and queues from the shards.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include "broker/admin/streams/shard_rpc.h"
#include "broker/admin/streams/stream_info.h"

namespace tern::admin {

// The console polls the status, and only four calls may run at once.
inline constexpr auto kStreamStatusTimeout = std::chrono::seconds(2);

// Asks the leaders of the shards that hold `only`, or any stream if that is null. Blocks.
[[nodiscard]] StreamStatus FetchStreamStatus(NodeCalls& node,
                                             std::shared_ptr<const streams::Catalog> catalog,
                                             const streams::Stream* only,
                                             std::chrono::milliseconds timeout = kPatience);

// On that loop. Covers those of its shards that this node leads.
[[nodiscard]] StreamStatus ReadLedStreams(replica::ShardLoop& store);

}  // namespace tern::admin
