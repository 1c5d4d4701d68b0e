// Passes the latest value from one thread to another. A new value replaces an unread one, so a
// reader that stalls costs no memory.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <utility>

namespace tern::life {

template <typename Value>
class Mailbox {
 public:
  // Returns true if the previous value has been taken, so that the reader needs a new wake-up.
  bool Put(Value value) {
    const std::scoped_lock lock(mutex_);
    value_ = std::move(value);
    return !is_full_.exchange(true);
  }

  // Takes no lock while the mailbox is empty.
  [[nodiscard]] std::optional<Value> Take() {
    if (!is_full_.load()) return std::nullopt;
    const std::scoped_lock lock(mutex_);
    is_full_.store(false);
    return std::move(value_);
  }

 private:
  std::mutex mutex_;
  std::atomic<bool> is_full_{false};
  Value value_;
};

}  // namespace tern::life
