// Reads a value on the store's loop for a scrape. While that loop stalls, scrapes get the previous
// value. Any thread; must be owned by a shared_ptr.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "broker/net/loop.h"

namespace tern::metrics {

template <typename Value>
class StoreSampler : public std::enable_shared_from_this<StoreSampler<Value>> {
 public:
  StoreSampler(net::Loop& loop, std::function<Value()> read)
      : loop_(loop), read_(std::move(read)) {}

  Value Sample() {
    std::unique_lock lock(mutex_);
    if (!std::exchange(pending_, true)) {
      deadline_ = std::chrono::steady_clock::now() + kWait;
      lock.unlock();
      loop_.PostCall([self = this->shared_from_this()] { self->Refresh(); });
      lock.lock();
    }
    const auto deadline = deadline_;
    refreshed_.wait_until(lock, deadline, [this] { return !pending_; });
    return value_;
  }

 private:
  static constexpr auto kWait = std::chrono::milliseconds(100);

  void Refresh() {
    Value value = read_();
    const std::scoped_lock lock(mutex_);
    std::swap(value_, value);
    pending_ = false;
    refreshed_.notify_all();
  }

  net::Loop& loop_;
  const std::function<Value()> read_;
  std::mutex mutex_;
  std::condition_variable refreshed_;
  bool pending_ = false;
  std::chrono::steady_clock::time_point deadline_;  // of the pending refresh
  Value value_;
};

// For a collector: copies the value, because its source may be gone before the scrape ends.
template <typename Number>
auto MakeConstantReader(Number value) {
  return [value] { return static_cast<double>(value); };
}

}  // namespace tern::metrics
