// The work budget of one turn for tasks that grow with the state: becoming leader, stepping down,
// advertising all routes, and sweeping old ones.
//
// The same thread sends the shards' heartbeats. A turn that outlasts the election timeout loses the
// leadership, and the next leader needs an equally long turn, so a large cluster would never
// settle.
#pragma once

#include <algorithm>
#include <cstddef>

namespace tern::replica {

// Sessions, subscriptions, retained messages, filters or claims: some milliseconds of work.
inline constexpr std::size_t kSliceItems = 2048;

// The slice of each of `shards` shards, of which a node leads many at once.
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
