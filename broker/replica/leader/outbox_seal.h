// Stops a shard's outbox at a clean point before the change to one leader per shard.
//
// An item that was begun and not trimmed is sent again by the next leader. Which member of a shared
// group has it is known only within its shard set, so no such item may exist when the sets change
// (G2). The leader finishes the items that it or an earlier leader may have begun, then logs a
// SealEntry. No leader of a founding set begins an item after that, unless the attempt is aborted.
//
// Pure. Home: the worker.
#pragma once

#include <cstdint>
#include <optional>

namespace tern::replica {

// What the directory says, as far as this node knows.
struct SealOrder {
  std::uint32_t attempt = 0;  // that is being prepared; 0: none
  // Seals up to this attempt no longer bind. For the leader of a per-shard set, none does.
  std::uint32_t aborted = UINT32_MAX;
};

class OutboxSeal {
 public:
  // Before items are begun in a turn. `logged`: the shard's last seal.
  void Update(const SealOrder& order, std::uint32_t logged, std::uint64_t last_item) {
    if (logged > order.aborted) {
      limit_ = 0;
      is_due_ = false;
    } else if (order.attempt == 0) {
      *this = {};
    } else if (order.attempt != attempt_) {
      attempt_ = order.attempt;
      limit_ = last_item;
      is_due_ = true;
    }
  }

  // Update() has no seal to begin or to end.
  [[nodiscard]] bool IsIdle(const SealOrder& order) const {
    return order.attempt == 0 && attempt_ == 0;
  }
  [[nodiscard]] bool MayBegin(std::uint64_t item) const { return item <= limit_; }

  // The attempt to log, once. The trim up to `trimmed` has been proposed.
  [[nodiscard]] std::optional<std::uint32_t> TakeDueSeal(std::uint64_t trimmed) {
    if (!is_due_ || trimmed < limit_) return std::nullopt;
    is_due_ = false;
    return attempt_;
  }

 private:
  std::uint32_t attempt_ = 0;
  std::uint64_t limit_ = UINT64_MAX;
  bool is_due_ = false;
};

}  // namespace tern::replica
