#include "broker/replica/office/serial_events.h"

#include <algorithm>

namespace tern::replica {

void SerialEvents::Defer(StoreEvent&& event) {
  if (!std::exchange(has_deferred_, true)) WorkerPool::RunSerially([this] { Flush(); });
  const Relay relay = may_batch_ ? target_.ChooseRelay(event) : Relay::kInOrder;
  may_batch_ = relay != Relay::kInOrder;
  if (relay != Relay::kBatched) return waiting_.push_back(std::move(event));
  const std::uint32_t reactor = event.connection.reactor();
  auto batch = std::ranges::lower_bound(batches_, reactor, {}, &Batch::reactor);
  if (batch == batches_.end() || batch->reactor != reactor)
    batch = batches_.insert(batch, {reactor});
  if (batch->events.empty()) batch->events.reserve(std::min(batch->last_size, kReservedItemsMax));
  batch->unsharer.Unshare(event);
  batch->events.push_back(std::move(event));
}

void SerialEvents::Flush() {
  has_deferred_ = false;
  may_batch_ = true;
  for (Batch& batch : batches_) {
    if (batch.events.empty()) continue;
    batch.unsharer = {};
    batch.last_size = batch.events.size();
    target_.SubmitBatch(std::exchange(batch.events, {}));
  }
  std::vector<StoreEvent> events = std::exchange(waiting_, {});
  VisitBatch(events, [this](StoreEvent& event) { target_.Submit(std::move(event)); });
  events.clear();
  if (events.capacity() <= kReservedItemsMax) waiting_ = std::move(events);
}

}  // namespace tern::replica
