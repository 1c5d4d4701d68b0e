// Passes the latest value from one thread to up to 64 others, which can all see it from the same
// moment on. A new value replaces an unread one, so a reader that stalls costs no memory.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

namespace tern::life {

template <typename Value>
class Mailbox {
 public:
  // Returns a bit for each reader that has taken the previous value, and so needs a new wake-up.
  std::uint64_t Put(Value value) {
    const std::scoped_lock lock(mutex_);
    value_ = std::move(value);
    return ~unread_.exchange(UINT64_MAX);
  }

  [[nodiscard]] bool IsUnread(std::uint32_t reader) const {
    return (unread_.load() >> reader & 1U) != 0;
  }
  // Takes no lock unless there is a new value.
  [[nodiscard]] std::optional<Value> Take(std::uint32_t reader = 0) {
    if (!IsUnread(reader)) return std::nullopt;
    const std::scoped_lock lock(mutex_);
    unread_ &= ~(std::uint64_t{1} << reader);
    return value_;
  }

 private:
  std::mutex mutex_;
  std::atomic<std::uint64_t> unread_{0};
  Value value_;
};

}  // namespace tern::life
