// How much one turn of the worker does of work that grows with the state: taking office, leaving
// it, telling all routes, sweeping old ones.
//
// The same thread sends heartbeats and renews the lease. A turn that outlasts them costs the
// office, whose next holder has the same turn to make: a cluster of that size would never settle.
#pragma once

#include <algorithm>
#include <cstddef>

namespace tern::replica {

// Sessions, subscriptions, retained messages, filters or claims: some milliseconds of work.
inline constexpr std::size_t kSliceItems = 2048;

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
