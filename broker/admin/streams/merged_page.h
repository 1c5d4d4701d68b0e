// Reads a page of a stream, merging its partitions by time.
//
// The cursor holds an offset for each partition. It therefore skips and repeats nothing, even if a
// partition later gets a record that is older than one of another partition.
#pragma once

#include <memory>

#include "broker/admin/calls/node_calls.h"
#include "broker/streams/catalog.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {

Outcome ReadMergedPage(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                       const streams::Stream& stream,
                       const ternmq::admin::v1::ReadStreamRequest& request,
                       ternmq::admin::v1::ReadStreamResponse& response);

}  // namespace tern::admin
