// Blocking calls to the leaders of shards, for the threads of the admin port.
#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/streams/calls.h"

namespace tern::admin {

using StreamReply = std::shared_ptr<const streams::Reply>;

// Runs all calls at once, and returns their replies in the same order. A reply is null if it has
// not come in time; the call is cancelled then, but may have taken effect. Ignores Call::id.
[[nodiscard]] std::vector<StreamReply> CallShards(NodeCalls& node, std::vector<streams::Call> calls,
                                                  std::chrono::milliseconds timeout = kPatience);

[[nodiscard]] inline std::shared_ptr<const streams::Catalog> GetCatalog(NodeCalls& node) {
  return node.store().shared().catalog_source.Get();
}

// Whether calls may have the fields of cluster format 13.
[[nodiscard]] inline bool HasFormat13(NodeCalls& node) {
  return node.store().shared().catalog_source.has_format_13();
}

}  // namespace tern::admin
