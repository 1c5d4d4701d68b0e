// A circular scan of the routing index that several jobs share. A job joins at any position and is
// done one lap later, so the shards of a failed node cost one lap together, not one each.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "broker/routing/index.h"

namespace tern::replica {

class IndexScan {
 public:
  struct Position {
    std::uint64_t lap = 0;
    std::size_t part = 0;

    auto operator<=>(const Position&) const = default;  // NOLINT(modernize-use-nullptr): no pointer
  };

  [[nodiscard]] Position position() const { return position_; }
  // Where a job that starts now is done.
  [[nodiscard]] Position GetLapEnd() const { return {position_.lap + 1, position_.part}; }
  [[nodiscard]] bool HasReached(const Position& position) const { return position_ >= position; }
  // Requires that no job is running. A small index then takes a single step.
  void Rewind() { position_ = {}; }

  // Visits about `count` filters, or fewer at the end of the index.
  void Advance(const routing::Index& index, std::size_t count,
               const std::function<void(const routing::EnumeratedFilter&)>& visit) {
    routing::EnumerateCursor cursor{position_.part, false};
    index.Enumerate(cursor, count, visit);
    position_ = cursor.done ? Position{position_.lap + 1, 0} : Position{position_.lap, cursor.part};
  }

 private:
  Position position_;
};

}  // namespace tern::replica
