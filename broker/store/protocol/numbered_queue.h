// Requests that await a response, by consecutive numbers. Most are answered in order, so they lie
// side by side. One that waits much longer moves to a map, which bounds the gaps behind it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "storage/base/block_queue.h"
#include "storage/base/check.h"

namespace tern::replica {

template <typename Item>
class NumberedQueue {
 public:
  // Numbers begin with 1 and are never reused.
  [[nodiscard]] std::uint64_t next_number() const { return first_ + recent_.size(); }
  // next_number() if it is empty.
  [[nodiscard]] std::uint64_t oldest_number() const {
    return overdue_.empty() ? first_ : overdue_.begin()->first;
  }

  // May move the other items.
  template <typename... Arguments>
  Item& Add(Arguments&&... arguments) {
    while (2 * gaps_ > recent_.size() + kSlack) MoveOldestToMap();
    return *recent_.emplace_back(std::in_place, std::forward<Arguments>(arguments)...);
  }

  [[nodiscard]] const Item* Find(std::uint64_t number) const {
    if (number - first_ < recent_.size()) {
      const std::optional<Item>& item = recent_[number - first_];
      return item ? &*item : nullptr;
    }
    const auto found = overdue_.find(number);
    return found == overdue_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const Item& Get(std::uint64_t number) const {
    const Item* const item = Find(number);
    TERN_CHECK(item != nullptr, "the request is unanswered");
    return *item;
  }
  [[nodiscard]] Item& Edit(std::uint64_t number) { return const_cast<Item&>(Get(number)); }

  // The item must exist.
  void Erase(std::uint64_t number) {
    if (number == first_) {
      PopFront();
    } else if (number < first_) {
      overdue_.erase(number);
    } else {
      recent_[number - first_].reset();
      ++gaps_;
    }
  }

  // The oldest one that matches, or null.
  template <typename Predicate>
  [[nodiscard]] const Item* FindIf(const Predicate& matches) const {
    for (const auto& entry : overdue_) {
      if (matches(entry.second)) return &entry.second;
    }
    for (const std::optional<Item>& item : recent_) {
      if (item && matches(*item)) return &*item;
    }
    return nullptr;
  }

  // In rising order.
  [[nodiscard]] std::vector<std::uint64_t> ListNumbers() const {
    std::vector<std::uint64_t> numbers;
    numbers.reserve(overdue_.size() + recent_.size() - gaps_);
    for (const auto& entry : overdue_) numbers.push_back(entry.first);
    for (std::size_t index = 0; index < recent_.size(); ++index) {
      if (recent_[index]) numbers.push_back(first_ + index);
    }
    return numbers;
  }

  // For a queue that has never had an item: it goes on from `number`, and may take older ones.
  void StartAt(std::uint64_t number) {
    TERN_CHECK(next_number() == 1, "numbers are never reused");
    first_ = number;
  }
  void Inherit(std::uint64_t number, Item&& item) { overdue_.emplace(number, std::move(item)); }

  void Clear() {
    overdue_.clear();
    while (!recent_.empty()) PopFront();
  }

 private:
  static constexpr std::size_t kSlack = 1024;

  void PopFront() {
    recent_.pop_front();
    for (++first_; gaps_ > 0 && !recent_.front(); ++first_, --gaps_) recent_.pop_front();
  }
  [[gnu::noinline]] void MoveOldestToMap() {
    overdue_.emplace_hint(overdue_.end(), first_, std::move(*recent_.front()));
    PopFront();
  }

  BlockQueue<std::optional<Item>> recent_;  // The first one is never a gap.
  std::uint64_t first_ = 1;
  std::size_t gaps_ = 0;
  std::map<std::uint64_t, Item> overdue_;
};

}  // namespace tern::replica
