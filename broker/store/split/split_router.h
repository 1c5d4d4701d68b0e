// Gets each request of one shard thread to the shards that it is meant for, whichever splits have
// happened since it was made. README.md has the rules.

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <absl/functional/function_ref.h>
#include "broker/store/leader/node_context.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

class Store;

class SplitRouter {
 public:
  SplitRouter(Store& store, NodeContext& node) : store_(store), node_(node) {}

  // For a shard of this thread, which need not exist yet.
  void Submit(std::uint32_t shard, Request&& request);
  // True for the first of the two answers to a publish that was copied. Nobody else may see it.
  [[nodiscard]] bool Absorb(const Event& event) { return !copies_.empty() && AbsorbAnswer(event); }
  // The connection has ended. What it has published for a future shard would now come too late.
  void DropWaiting(net::ConnectionHandle connection);

  // NodeContext::shards has just risen to include `child`, a shard of this thread.
  void Divide(std::uint32_t child, absl::FunctionRef<bool(net::ConnectionHandle)> is_ending);
  // This node's incarnation has ended.
  void Clear();

 private:
  void SubmitPublish(std::uint32_t shard, request::Publish&& publish);
  [[nodiscard]] std::uint32_t CountRouted(const request::Publish& publish) const;
  // Nothing if the child is not owed one.
  [[nodiscard]] std::optional<request::Publish> Copy(request::Publish& publish,
                                                     std::uint32_t child);
  [[nodiscard]] bool AbsorbAnswer(const Event& event);

  Store& store_;
  NodeContext& node_;
  // Both are bounded by the publishers' windows.
  std::vector<request::Publish> waiting_;  // for a shard whose split this thread has not heard of
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint32_t> copies_;  // by ticket
};

}  // namespace tern::replica
