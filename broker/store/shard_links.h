// Carries requests, events and calls from one shard thread to the others: one batch per thread and
// turn. Each of the three keeps its order.
//
// Bounded like the requests that wait in a ShardProxy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"
#include "cluster/life/shard_range.h"

namespace tern::replica {

class Store;

struct ShardBatch {
  [[nodiscard]] std::size_t size() const { return requests.size() + events.size() + calls.size(); }

  std::uint64_t generation = 0;  // of the sender
  std::vector<RoutedRequest> requests;
  std::vector<Event> events;
  std::vector<std::function<void(Store&)>> calls;
};

class ShardLinks {
 public:
  // Has Store::Receive() called on that loop.
  using Post = std::function<void(std::uint32_t loop, ShardBatch&& batch)>;

  ShardLinks(Store& own, const life::ShardRange& range)
      : own_(own), range_(range), batches_(range.loops) {}

  [[nodiscard]] const life::ShardRange& range() const { return range_; }

  // For another loop.
  void Submit(std::uint32_t loop, std::uint32_t shard, Request&& request) {
    session::MessageRef* const message = FindMessage(request);
    if (message != nullptr && !message->is_unique()) *message = message->Clone();
    batches_[loop].requests.emplace_back(shard, std::move(request));
  }
  void Deliver(std::uint32_t loop, Event&& event);
  // Calls `function` with the Store of a loop: at once if that is this one.
  template <typename Function>
  void Call(std::uint32_t loop, Function function) {
    if (loop == range_.loop) return function(own_);
    batches_[loop].calls.emplace_back(std::move(function));
  }
  void WakeOthers();

  void Flush(std::uint64_t generation, const Post& post);
  void Clear() { batches_.assign(range_.loops, {}); }

 private:
  Store& own_;
  const life::ShardRange range_;
  std::vector<ShardBatch> batches_;
};

}  // namespace tern::replica
