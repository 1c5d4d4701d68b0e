// Finds how far the durable readers of a stream are behind, and what they have lost. Their
// positions are in the shards of their sessions, so it asks all shards.
#pragma once

#include "broker/admin/streams/stream_status.h"

namespace tern::admin {

// Needs format 13, and a `status` with all partitions of `stream`. Blocks for a few seconds at
// most.
[[nodiscard]] ternmq::admin::v1::StreamReaders FetchDurableReaders(NodeCalls& node,
                                                                   const StreamStatus& status,
                                                                   const streams::Stream& stream);

}  // namespace tern::admin
