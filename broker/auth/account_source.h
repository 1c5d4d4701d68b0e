// Hands the current accounts from the thread that replicates them to the threads that use them.
// Any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>

#include "broker/auth/accounts.h"

namespace tern::auth {

class AccountSource {
 public:
  void Publish(std::shared_ptr<const Accounts> accounts) {
    const std::lock_guard lock(mutex_);
    current_.swap(accounts);
    address_.store(current_.get(), std::memory_order_release);
  }

  // Never null.
  [[nodiscard]] std::shared_ptr<const Accounts> Get() const {
    const std::lock_guard lock(mutex_);
    return current_;
  }

  // Takes no lock. The caller must hold a reference to `accounts`.
  [[nodiscard]] bool IsCurrent(const Accounts* accounts) const noexcept {
    return address_.load(std::memory_order_acquire) == accounts;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const Accounts> current_ = std::make_shared<const Accounts>();
  std::atomic<const Accounts*> address_{current_.get()};
};

}  // namespace tern::auth
