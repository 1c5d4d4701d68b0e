// How much one turn of the worker does of work that grows with the state: taking office, leaving
// it, telling all routes, sweeping old ones.
//
// The same thread sends the shards' heartbeats. A turn that outlasts them costs the
// office, whose next holder has the same turn to make: a cluster of that size would never settle.
#pragma once

#include <algorithm>
#include <cstddef>

namespace tern::replica {

// Sessions, subscriptions, retained messages, filters or claims: some milliseconds of work.
inline constexpr std::size_t kSliceItems = 2048;

// The slice of each of `shards` per-shard sets, of which a node leads many at once.
[[nodiscard]] constexpr std::size_t DivideSlice(std::size_t items, std::size_t shards) {
  constexpr std::size_t kItemsMin = 16;
  return std::max(items / std::max<std::size_t>(shards / 4, 1), std::min(items, kItemsMin));
}

// What is left of one slice. The item that uses it up is finished.
class Slice {
 public:
  explicit Slice(std::size_t items) : left_(items) {}

  void Spend(std::size_t items) { left_ -= std::min(left_, items); }
  [[nodiscard]] bool spent() const { return left_ == 0; }

 private:
  std::size_t left_;
};

}  // namespace tern::replica
