// Answers that a service has allowed to be reused for a while. Bounded in bytes and entries: the
// oldest entry is evicted first. Time is a parameter; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace tern::auth {

template <typename Value>
class ExpiringCache {
 public:
  explicit ExpiringCache(std::size_t bytes_max, std::size_t entries_max = SIZE_MAX)
      : bytes_max_(bytes_max), entries_max_(entries_max) {}
  ExpiringCache(const ExpiringCache&) = delete;
  ExpiringCache& operator=(const ExpiringCache&) = delete;

  // Valid until the next call.
  [[nodiscard]] const Value* Find(std::string_view key, std::uint64_t now_ms) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return nullptr;
    if (now_ms < found->second->until_ms) return &found->second->value;
    Erase(found->second);
    return nullptr;
  }

  // `value_bytes`: what the value holds on the heap.
  void Put(std::string_view key, Value value, std::size_t value_bytes, std::uint64_t until_ms) {
    if (const auto found = by_key_.find(key); found != by_key_.end()) Erase(found->second);
    const std::size_t bytes = kNodeBytes + sizeof(Entry) + key.size() + value_bytes;
    if (bytes > bytes_max_ / 8 || entries_max_ == 0) return;
    while (bytes_ + bytes > bytes_max_ || entries_.size() >= entries_max_) Erase(entries_.begin());
    entries_.push_back({std::string(key), std::move(value), bytes, until_ms});
    by_key_.emplace(entries_.back().key, std::prev(entries_.end()));
    bytes_ += bytes;
  }

  void Clear() {
    by_key_.clear();
    entries_.clear();
    bytes_ = 0;
  }

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  static constexpr std::size_t kNodeBytes = 96;  // of the list and the map

  struct Entry {
    std::string key;
    Value value;
    std::size_t bytes;
    std::uint64_t until_ms;
  };
  using Position = typename std::list<Entry>::iterator;

  void Erase(Position entry) {
    bytes_ -= entry->bytes;
    by_key_.erase(entry->key);
    entries_.erase(entry);
  }

  const std::size_t bytes_max_;
  const std::size_t entries_max_;
  std::size_t bytes_ = 0;
  std::list<Entry> entries_;
  std::unordered_map<std::string_view, Position> by_key_;
};

}  // namespace tern::auth
