// The slow, obvious version of DeliveryQueue: a plain list that is walked for every question.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/model/delivery_queue.h"

namespace tern::replica {

class SlowQueue {
 public:
  struct Item {
    std::uint64_t sequence;
    std::string payload;
    std::uint64_t cost;
    std::int64_t expires_at_ms;
    bool sent = false;       // on this connection or an earlier one
    bool received = false;   // PUBREC came
    bool in_flight = false;  // on this connection
  };
  struct Step {
    std::uint64_t sequence;
    bool release;
    bool duplicate;
  };

  DeliveryQueue::Pushed Push(const std::string& payload, std::uint64_t cost,
                             std::int64_t expires_at_ms, const QueueLimits& limits) {
    DeliveryQueue::Pushed result{true, 0};
    const auto full = [&] {
      return unsent() >= limits.messages || (unsent() > 0 && unsent_bytes() + cost > limits.bytes);
    };
    while (full()) {
      const auto oldest = std::find_if(items.begin(), items.end(), Unsent);
      if (limits.when_full == config::QueueFull::kRejectNewest || oldest == items.end()) {
        return {false, result.dropped};
      }
      items.erase(oldest);
      ++result.dropped;
    }
    items.push_back({next_++, payload, cost, expires_at_ms});
    return result;
  }

  // Everything of the last connection is in doubt: what it got is sent again.
  void EndConnection(std::uint64_t sent_up_to) {
    for (Item& item : items) {
      const bool got_it = item.received || item.sequence <= sent_up_to || resent_(item);
      if (item.in_flight && !got_it) item.sent = false;
      item.in_flight = false;
    }
    for (Item& item : items) {
      if (item.sent) again_up_to_ = std::max(again_up_to_, item.sequence);
    }
  }

  std::optional<Step> Next(std::int64_t now_ms, std::uint32_t window, std::uint64_t& expired) {
    for (;;) {
      const auto at = std::find_if(items.begin(), items.end(),
                                   [](const Item& item) { return !item.in_flight; });
      if (at == items.end()) return std::nullopt;
      if (Unsent(*at) && at->expires_at_ms <= now_ms) {
        items.erase(at);
        ++expired;
        continue;
      }
      const auto flying = std::count_if(items.begin(), items.end(),
                                        [](const Item& item) { return item.in_flight; });
      if (!at->received) {
        if (flying >= static_cast<std::ptrdiff_t>(window)) return std::nullopt;
        // Two unfinished deliveries never share a packet identifier.
        for (const Item& item : items) {
          if (item.in_flight && item.sequence % 32767 == at->sequence % 32767) return std::nullopt;
        }
      }
      const Step step{at->sequence, at->received, at->sent};
      at->sent = at->in_flight = true;
      return step;
    }
  }

  bool Finish(std::uint64_t sequence) {
    return std::erase_if(items, [&](const Item& item) {
             return item.sequence == sequence && item.in_flight;
           }) > 0;
  }

  bool Receive(std::uint64_t sequence) {
    for (Item& item : items) {
      if (item.sequence != sequence || !item.in_flight) continue;
      item.received = true;
      return true;
    }
    return false;
  }

  std::uint64_t Expire(std::int64_t now_ms) {
    return std::erase_if(
        items, [&](const Item& item) { return Unsent(item) && item.expires_at_ms <= now_ms; });
  }

  [[nodiscard]] std::uint32_t unsent() const {
    return static_cast<std::uint32_t>(std::count_if(items.begin(), items.end(), Unsent));
  }
  [[nodiscard]] std::uint64_t unsent_bytes() const {
    std::uint64_t sum = 0;
    for (const Item& item : items) sum += Unsent(item) ? item.cost : 0;
    return sum;
  }

  std::vector<Item> items;

 private:
  static bool Unsent(const Item& item) { return !item.sent; }
  // It had been sent on an earlier connection already.
  [[nodiscard]] bool resent_(const Item& item) const { return item.sequence <= again_up_to_; }

  std::uint64_t next_ = 1;
  std::uint64_t again_up_to_ = 0;
};

}  // namespace tern::replica
