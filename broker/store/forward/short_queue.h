// A vector from which items are mostly removed at the front, in constant time. Unlike std::deque it
// allocates nothing while it is empty, so each connection can have one.
#pragma once

#include <cstddef>
#include <cstdint>

namespace tern::replica {

template <typename Vector>
class ShortQueue {
 public:
  using Item = typename Vector::value_type;
  using Iterator = typename Vector::iterator;

  [[nodiscard]] Iterator begin() { return items_.begin() + first_; }
  [[nodiscard]] Iterator end() { return items_.end(); }
  [[nodiscard]] bool empty() const { return items_.empty(); }

  // The caller fills it in: copying a temporary that was just written stalls the CPU.
  [[nodiscard]] Item& Append() { return items_.emplace_back(); }
  void Erase(Iterator at) {
    if (at == begin()) {
      ++first_;
    } else {
      items_.erase(at);
    }
    if (2 * std::size_t{first_} >= items_.size()) Compact();
  }

 private:
  static constexpr std::size_t kKeptItemsMax = 64;

  [[gnu::noinline]] void Compact() {
    items_.erase(items_.begin(), begin());
    first_ = 0;
    if (items_.empty() && items_.capacity() > kKeptItemsMax) items_.shrink_to_fit();
  }

  Vector items_;
  std::uint32_t first_ = 0;  // Those before it have been removed.
};

}  // namespace tern::replica
