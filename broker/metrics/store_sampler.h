// Reads a value on each shard thread for a scrape. While one of them stalls, scrapes get the
// previous values. Any thread; must be owned by a shared_ptr.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "broker/store/loop/shard_loops.h"

namespace tern::metrics {

template <typename Value>
class StoreSampler : public std::enable_shared_from_this<StoreSampler<Value>> {
 public:
  StoreSampler(replica::ShardLoops& store, std::function<Value(replica::ShardLoop&)> read)
      : store_(store), read_(std::move(read)), values_(store.all().size()) {}

  std::vector<Value> Sample() {
    std::unique_lock lock(mutex_);
    if (pending_ == 0) {
      pending_ = values_.size();
      deadline_ = std::chrono::steady_clock::now() + kWait;
      lock.unlock();
      store_.PostToAll(
          [self = this->shared_from_this()](replica::ShardLoop& each) { self->Refresh(each); });
      lock.lock();
    }
    const auto deadline = deadline_;
    refreshed_.wait_until(lock, deadline, [this] { return pending_ == 0; });
    return values_;
  }

 private:
  static constexpr auto kWait = std::chrono::milliseconds(100);

  void Refresh(replica::ShardLoop& loop) {
    Value value = read_(loop);
    const std::scoped_lock lock(mutex_);
    std::swap(values_[loop.loop().id()], value);
    if (--pending_ == 0) refreshed_.notify_all();
  }

  replica::ShardLoops& store_;
  const std::function<Value(replica::ShardLoop&)> read_;
  std::mutex mutex_;
  std::condition_variable refreshed_;
  std::size_t pending_ = 0;
  std::chrono::steady_clock::time_point deadline_;  // of the pending refresh
  std::vector<Value> values_;                       // by loop
};

// For a collector: copies the value, because its source may be gone before the scrape ends.
template <typename Number>
auto MakeConstantReader(Number value) {
  return [value] { return static_cast<double>(value); };
}

}  // namespace tern::metrics
