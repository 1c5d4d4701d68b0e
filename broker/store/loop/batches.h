// Helpers for batches of requests and events that move between threads.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "broker/net/task.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

inline constexpr std::size_t kReservedItemsMax = 1024;

// So many the reactor carries out itself while the store sleeps. A CONNECT then costs no wake-up:
// measured, 58 us instead of 67, and 93 instead of 151 when clients come one by one.
inline constexpr std::size_t kBriefRequests = 4;

template <typename Function>
std::unique_ptr<net::Task> MakeTask(Function function) {
  return std::make_unique<net::CallTask<Function>>(std::move(function));
}

// The next batch is likely about as large as this one, and growing would move all of its items.
template <typename Item>
std::vector<Item> TakeBatch(std::vector<Item>& open) {
  std::vector<Item> batch = std::exchange(open, {});
  open.reserve(std::min(2 * batch.size(), kReservedItemsMax));
  return batch;
}

inline void PrefetchMessage(const RoutedRequest& routed) {
  const Request& request = routed.request;
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    publish->message.Prefetch();
  if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request))
    qos2->message.Prefetch();
  if (const auto* const append = std::get_if<request::Append>(&request)) append->message.Prefetch();
}

inline void PrefetchMessage(const Event& event) {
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
