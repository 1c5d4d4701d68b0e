// Passes the events of one shard set on to something that all sets share: at once on the store
// thread, and from a worker when the fork has ended. Their order is kept.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "broker/replica/office/store_event.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

class SerialEvents final : public EventSink {
 public:
  explicit SerialEvents(EventSink& target) : target_(target) {}

  void Submit(StoreEvent&& event) override {
    if (waiting_.empty()) {
      if (!WorkerPool::IsForked()) return target_.Submit(std::move(event));
      WorkerPool::RunSerially([this] { Flush(); });
    }
    waiting_.push_back(std::move(event));
  }
  [[nodiscard]] bool empty() const { return waiting_.empty(); }

 private:
  static constexpr std::size_t kKeptEventsMax = 1024;

  void Flush() {
    std::vector<StoreEvent> events = std::exchange(waiting_, {});
    for (StoreEvent& event : events) target_.Submit(std::move(event));
    events.clear();
    if (events.capacity() <= kKeptEventsMax) waiting_ = std::move(events);
  }

  EventSink& target_;
  std::vector<StoreEvent> waiting_;
};

}  // namespace tern::replica
