// Claims that wait until a failover has finished, or for the next slice (slice.h) when many clients
// connect at once. Bounded: one per connection.
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>
#include <utility>

#include "broker/session/store.h"
#include "storage/base/counter.h"

namespace tern::replica {

class ClaimQueue {
 public:
  // `length` outlives it.
  explicit ClaimQueue(Gauge& length) : length_(length) {}

  void Push(session::ClaimRequest request) { Insert(++last_, std::move(request)); }
  void PushFront(session::ClaimRequest request) { Insert(-(++last_), std::move(request)); }
  // The first; there is one.
  [[nodiscard]] session::ClaimRequest Pop() {
    session::ClaimRequest request = std::move(claims_.begin()->second);
    Drop(request.connection);
    return request;
  }
  // Its claim, if it has one here.
  void Drop(net::ConnectionHandle connection) {
    const auto number = numbers_.extract(connection);
    if (!number) return;
    claims_.erase(number.mapped());
    length_.Add(-1);
  }
  template <typename IsOver>
  void DropIf(const IsOver& is_over) {
    for (auto next = claims_.begin(); next != claims_.end();) {
      const net::ConnectionHandle connection = (next++)->second.connection;
      if (is_over(connection)) Drop(connection);
    }
  }

  [[nodiscard]] bool empty() const { return claims_.empty(); }
  // Claims are numbered in the order of the queue.
  [[nodiscard]] std::int64_t last() const { return last_; }
  [[nodiscard]] bool IsThrough(std::int64_t number) const {
    return empty() || claims_.begin()->first > number;
  }

 private:
  void Insert(std::int64_t number, session::ClaimRequest request) {
    Drop(request.connection);
    numbers_[request.connection] = number;
    claims_.emplace_hint(claims_.end(), number, std::move(request));
    length_.Add(1);
  }

  Gauge& length_;
  std::map<std::int64_t, session::ClaimRequest> claims_;  // by number
  std::unordered_map<net::ConnectionHandle, std::int64_t> numbers_;
  std::int64_t last_ = 0;
};

}  // namespace tern::replica
