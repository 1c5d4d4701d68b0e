// A sorted map from topic filter to a small value, for the subscriptions of one session.
//
// Entries are packed into blocks of a few dozen: one array of values and one of the filters' bytes.
// An entry costs its value, its filter and 4 bytes, and no allocation of its own. Lookup is
// logarithmic; a change moves the bytes of one block. The order is that of std::string.
//
// Insert and Erase invalidate all iterators, views and pointers. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tern::replica {

template <typename Value>
class FilterMap {
  class Block;

 public:
  // Yields (filter, value) by value: bind it with `const auto& [filter, value]`.
  template <typename BlockType, typename ValueType>
  class Iterator {
   public:
    Iterator(BlockType* block, std::size_t index) : block_(block), index_(index) {}

    std::pair<std::string_view, ValueType&> operator*() const {
      return {block_->filter(index_), block_->value(index_)};
    }
    Iterator& operator++() {
      if (++index_ == block_->size()) {
        ++block_;
        index_ = 0;
      }
      return *this;
    }
    bool operator==(const Iterator&) const = default;

   private:
    BlockType* block_;
    std::size_t index_;
  };
  using MutableIterator = Iterator<Block, Value>;
  using ConstIterator = Iterator<const Block, const Value>;

  FilterMap() = default;
  FilterMap(const FilterMap&) = default;
  FilterMap& operator=(const FilterMap&) = default;
  FilterMap(FilterMap&& other) noexcept
      : blocks_(std::exchange(other.blocks_, {})), size_(std::exchange(other.size_, 0)) {}
  FilterMap& operator=(FilterMap&& other) noexcept {
    blocks_ = std::exchange(other.blocks_, {});
    size_ = std::exchange(other.size_, 0);
    return *this;
  }
  ~FilterMap() = default;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] bool contains(std::string_view filter) const { return Find(filter) != nullptr; }
  void clear() { *this = FilterMap(); }

  [[nodiscard]] MutableIterator begin() { return {blocks_.data(), 0}; }
  [[nodiscard]] MutableIterator end() { return {blocks_.data() + blocks_.size(), 0}; }
  [[nodiscard]] ConstIterator begin() const { return {blocks_.data(), 0}; }
  [[nodiscard]] ConstIterator end() const { return {blocks_.data() + blocks_.size(), 0}; }

  void PrefetchFirst() const {
    if (empty()) return;
    __builtin_prefetch(&blocks_.front().value(0));
    __builtin_prefetch(blocks_.front().filter(0).data());
  }

  // The first entry with a greater filter.
  [[nodiscard]] ConstIterator UpperBound(std::string_view filter) const {
    if (empty()) return end();
    const Block& block = blocks_[FindBlock(filter)];
    const std::size_t index = block.UpperBound(filter);
    return index < block.size() ? ConstIterator(&block, index) : ConstIterator(&block + 1, 0);
  }

  // Null if absent.
  [[nodiscard]] const Value* Find(std::string_view filter) const {
    if (empty()) return nullptr;
    const Block& block = blocks_[FindBlock(filter)];
    const std::size_t after = block.UpperBound(filter);
    return after > 0 && block.filter(after - 1) == filter ? &block.value(after - 1) : nullptr;
  }
  [[nodiscard]] Value* Find(std::string_view filter) {
    return const_cast<Value*>(std::as_const(*this).Find(filter));
  }

  // Returns false and changes nothing if the filter is present.
  bool Insert(std::string_view filter, const Value& value) {
    if (empty()) blocks_.emplace_back();
    const auto block = blocks_.begin() + static_cast<std::ptrdiff_t>(FindBlock(filter));
    const std::size_t after = block->UpperBound(filter);
    if (after > 0 && block->filter(after - 1) == filter) return false;
    block->Insert(after, filter, value);
    ++size_;
    if (block->is_overfull()) blocks_.insert(std::next(block), block->SplitOffUpperHalf());
    return true;
  }

  // Returns false if the filter is absent.
  bool Erase(std::string_view filter) {
    if (empty()) return false;
    const auto block = blocks_.begin() + static_cast<std::ptrdiff_t>(FindBlock(filter));
    const std::size_t after = block->UpperBound(filter);
    if (after == 0 || block->filter(after - 1) != filter) return false;
    --size_;
    if (block->size() > 1) {
      block->Erase(after - 1);
      return true;
    }
    blocks_.erase(block);
    if (blocks_.size() <= blocks_.capacity() / 4) blocks_.shrink_to_fit();
    return true;
  }

  // Heap memory, without the allocator's overhead.
  [[nodiscard]] std::size_t CountBytes() const {
    std::size_t bytes = blocks_.capacity() * sizeof(Block);
    for (const Block& block : blocks_) bytes += block.CountBytes();
    return bytes;
  }

 private:
  class Block {
   public:
    [[nodiscard]] std::size_t size() const { return items_.size(); }
    [[nodiscard]] std::string_view filter(std::size_t index) const {
      const std::size_t start = StartOf(index);
      return {text_.data() + start, items_[index].end - start};
    }
    [[nodiscard]] Value& value(std::size_t index) { return items_[index].value; }
    [[nodiscard]] const Value& value(std::size_t index) const { return items_[index].value; }
    [[nodiscard]] bool is_overfull() const {
      return size() > kMaxItems || (size() > 1 && text_.size() > kMaxTextBytes);
    }
    [[nodiscard]] std::size_t CountBytes() const {
      return items_.capacity() * sizeof(Item) + text_.capacity();
    }

    [[nodiscard]] std::size_t UpperBound(std::string_view wanted) const {
      std::size_t low = 0;
      for (std::size_t high = size(); low < high;) {
        const std::size_t middle = low + (high - low) / 2;
        if (wanted < filter(middle)) {
          high = middle;
        } else {
          low = middle + 1;
        }
      }
      return low;
    }

    void Insert(std::size_t index, std::string_view added, const Value& initial) {
      Reserve(size() + 1, text_.size() + added.size());
      const auto start = static_cast<std::uint32_t>(StartOf(index));
      text_.insert(start, added);
      items_.insert(items_.begin() + static_cast<std::ptrdiff_t>(index), Item{initial, start});
      for (; index < size(); ++index) items_[index].end += static_cast<std::uint32_t>(added.size());
    }

    void Erase(std::size_t index) {
      const auto length = static_cast<std::uint32_t>(filter(index).size());
      text_.erase(StartOf(index), length);
      items_.erase(items_.begin() + static_cast<std::ptrdiff_t>(index));
      for (; index < size(); ++index) items_[index].end -= length;
      if (size() < items_.capacity() / 2) items_.shrink_to_fit();
      if (text_.size() < text_.capacity() / 2) text_.shrink_to_fit();
    }

    [[nodiscard]] Block SplitOffUpperHalf() {
      const std::size_t half = size() / 2;
      const auto start = static_cast<std::uint32_t>(StartOf(half));
      Block upper;
      upper.items_.assign(items_.begin() + static_cast<std::ptrdiff_t>(half), items_.end());
      for (Item& item : upper.items_) item.end -= start;
      upper.text_ = text_.substr(start);
      items_.resize(half);
      items_.shrink_to_fit();
      text_.resize(start);
      text_.shrink_to_fit();
      return upper;
    }

   private:
    static constexpr std::size_t kMaxItems = 64;
    static constexpr std::size_t kMaxTextBytes = 4096;

    struct Item {
      Value value;
      std::uint32_t end = 0;  // of its filter in text_
    };

    [[nodiscard]] std::size_t StartOf(std::size_t index) const {
      return index == 0 ? 0 : items_[index - 1].end;
    }

    // Grows by an eighth: doubling would waste a third of the memory on average.
    void Reserve(std::size_t items, std::size_t text_bytes) {
      if (items > items_.capacity()) items_.reserve(items + items / 8);
      if (text_bytes <= text_.capacity()) return;
      std::string grown;  // text_.reserve() would double.
      grown.reserve(text_bytes + text_bytes / 8);
      grown.append(text_);
      text_.swap(grown);
    }

    std::vector<Item> items_;
    std::string text_;
  };

  // The last block that starts at or before the filter, else the first. Requires a block.
  [[nodiscard]] std::size_t FindBlock(std::string_view filter) const {
    const auto after =
        std::partition_point(std::next(blocks_.begin()), blocks_.end(),
                             [filter](const Block& block) { return block.filter(0) <= filter; });
    return static_cast<std::size_t>(after - blocks_.begin()) - 1;
  }

  std::vector<Block> blocks_;  // none is empty
  std::size_t size_ = 0;
};

}  // namespace tern::replica
