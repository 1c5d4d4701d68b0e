// Passes the events of one shard set on to something that all sets share: at once on the store
// thread, and from a worker when the fork has ended. Each connection's events keep their order.
//
// Where the target allows it, the worker builds the reactors' batches itself, so that the store
// thread does nothing per event.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/replica/office/batches.h"
#include "broker/replica/office/store_event.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

class SerialEvents final : public EventSink {
 public:
  explicit SerialEvents(EventSink& target) : target_(target) {}

  void Submit(StoreEvent&& event) override {
    if (empty() && !WorkerPool::IsForked()) return target_.Submit(std::move(event));
    Defer(std::move(event));
  }
  [[nodiscard]] bool empty() const { return !has_deferred_; }

 private:
  struct Batch {
    std::uint32_t reactor;
    std::vector<StoreEvent> events = {};
    std::size_t last_size = 0;
    MessageUnsharer unsharer = {};
  };

  void Defer(StoreEvent&& event);
  void Flush();

  EventSink& target_;
  std::vector<Batch> batches_;       // sorted by reactor
  std::vector<StoreEvent> waiting_;  // They follow the batches.
  bool has_deferred_ = false;
  bool may_batch_ = true;
};

}  // namespace tern::replica
