// A FIFO queue for items that wait for a commit, by which time they have left the CPU's cache.
//
// As in std::deque, items keep their addresses. Unlike it, this prefetches at both ends, has blocks
// of a chosen size, and allocates nothing before the first item.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "storage/base/prefetch.h"

namespace tern {

template <typename Item, std::size_t kBlockItems = 32>
class BlockQueue {
 public:
  template <typename Queue>
  struct Iterator {
    auto& operator*() const { return (*queue)[index]; }
    void operator++() { ++index; }
    bool operator==(const Iterator&) const = default;

    Queue* queue;
    std::size_t index;
  };

  BlockQueue() = default;
  BlockQueue(const BlockQueue&) = delete;
  BlockQueue& operator=(const BlockQueue&) = delete;
  ~BlockQueue() {
    clear();
    if (!blocks_.empty()) std::allocator<Item>().deallocate(blocks_.front(), kBlockItems);
  }

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  Item& operator[](std::size_t index) { return *Locate(first_ + index); }
  const Item& operator[](std::size_t index) const { return *Locate(first_ + index); }
  [[nodiscard]] Item& front() { return *Locate(first_); }
  [[nodiscard]] const Item& front() const { return *Locate(first_); }
  [[nodiscard]] Iterator<BlockQueue> begin() { return {this, 0}; }
  [[nodiscard]] Iterator<BlockQueue> end() { return {this, size_}; }
  [[nodiscard]] Iterator<const BlockQueue> begin() const { return {this, 0}; }
  [[nodiscard]] Iterator<const BlockQueue> end() const { return {this, size_}; }

  template <typename... Arguments>
  Item& emplace_back(Arguments&&... arguments) {
    const std::size_t position = first_ + size_;
    if (position == blocks_.size() * kBlockItems) AddBlock();
    Item* const item = Locate(position);
    if (position % kBlockItems + 2 < kBlockItems) Prefetch(item + 2, sizeof(Item));
    std::construct_at(item, std::forward<Arguments>(arguments)...);
    ++size_;
    return *item;
  }

  void pop_front() {
    constexpr std::size_t kAhead = 6;
    if (size_ > kAhead) Prefetch(Locate(first_ + kAhead), sizeof(Item));
    std::destroy_at(Locate(first_++));
    if (--size_ == 0 || first_ % kBlockItems == 0) LeaveBlock();
  }

  void clear() {
    while (!empty()) pop_front();
  }

 private:
  [[nodiscard]] Item* Locate(std::size_t position) const {
    return blocks_[position / kBlockItems] + position % kBlockItems;
  }

  [[gnu::noinline]] void AddBlock() {
    blocks_.push_back(std::allocator<Item>().allocate(kBlockItems));
    Prefetch(blocks_.back(), 2 * sizeof(Item));
  }

  [[gnu::noinline]] void LeaveBlock() {
    // An empty queue begins again in its last block.
    const std::size_t freed = empty() ? blocks_.size() - 1 : first_ / kBlockItems;
    if (!empty()) {
      std::allocator<Item>().deallocate(blocks_[freed - 1], kBlockItems);
      if (2 * freed < blocks_.size()) return;
    }
    blocks_.erase(blocks_.begin(), blocks_.begin() + static_cast<std::ptrdiff_t>(freed));
    first_ = 0;
  }

  std::vector<Item*> blocks_;  // Those before the first item's are freed.
  std::size_t first_ = 0;
  std::size_t size_ = 0;
};

}  // namespace tern
