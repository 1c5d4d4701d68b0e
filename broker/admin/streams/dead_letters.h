// Retries or deletes the dead letters of a queue or sink, from any node. Both calls block, and take
// only the dead letters that exist when they begin, because one that fails again comes back.
#pragma once

#include <memory>

#include "broker/admin/streams/shard_rpc.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {

Outcome RetryDeadLetters(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                         const streams::Queue& queue,
                         const ternmq::admin::v1::DeadLetterSelection& selection,
                         ternmq::admin::v1::RetryQueueResponse& response);

// Refuses an empty selection.
Outcome DiscardDeadLetters(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                           const streams::Queue& queue,
                           const ternmq::admin::v1::DeadLetterSelection& selection,
                           ternmq::admin::v1::DiscardResponse& response);

}  // namespace tern::admin
