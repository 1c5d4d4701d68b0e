// Helpers for batches of requests and events that move between threads.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "broker/replica/office/store_event.h"
#include "broker/replica/office/store_request.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

inline constexpr std::size_t kReservedItemsMax = 1024;

// The next batch is likely as large as this one, so it starts with that capacity.
template <typename Item>
std::vector<Item> TakeBatch(std::vector<Item>& open) {
  std::vector<Item> batch = std::exchange(open, {});
  open.reserve(std::min(batch.size(), kReservedItemsMax));
  return batch;
}

// A message's holders are counted by one thread. Deliveries in a row share one copy.
// It must be gone before the events move to another thread.
class MessageUnsharer {
 public:
  void Unshare(StoreEvent& event) {
    if (auto* const page = std::get_if<event::RetainedPage>(&event.body)) page->UnshareMessages();
    auto* const sent = std::get_if<event::Delivery>(&event.body);
    if (sent == nullptr || sent->delivery.message.is_unique()) return;
    if (original_.get() != sent->delivery.message.get()) {
      original_ = sent->delivery.message;
      copy_ = original_.Clone();
    }
    sent->delivery.message = copy_;
  }

 private:
  session::MessageRef original_;
  session::MessageRef copy_;
};

inline void PrefetchMessage(const StoreRequest& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    publish->message.Prefetch();
  if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request))
    qos2->message.Prefetch();
}

inline void PrefetchMessage(const StoreEvent& event) {
  if (const auto* const sent = std::get_if<event::Delivery>(&event.body))
    sent->delivery.message.Prefetch();
}

// Another thread has written the batch, so each item and each message would be a cache miss.
template <typename Item, typename Visit>
void VisitBatch(std::vector<Item>& batch, const Visit& visit) {
  constexpr std::size_t kAhead = 4;
  for (std::size_t at = 0; at < batch.size(); ++at) {
    if (at + 3 * kAhead < batch.size()) Prefetch(&batch[at + 3 * kAhead], sizeof(Item));
    if (at + kAhead < batch.size()) PrefetchMessage(batch[at + kAhead]);
    visit(batch[at]);
  }
}

}  // namespace tern::replica
