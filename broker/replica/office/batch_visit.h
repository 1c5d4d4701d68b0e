// Iterates over a batch of requests or events, with prefetching.
#pragma once

#include <cstddef>
#include <variant>
#include <vector>

#include "broker/replica/office/store_event.h"
#include "broker/replica/office/store_request.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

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
