#include "broker/net/inbox.h"

#include <utility>

namespace tern::net {
namespace {

// Set in `pushed_` while the home thread sleeps. Tasks are aligned, so no address has it.
constexpr std::uintptr_t kSleepBit = 1;

Task* GetNewest(std::uintptr_t pushed) noexcept {
  return reinterpret_cast<Task*>(pushed & ~kSleepBit);
}

}  // namespace

Inbox::~Inbox() {
  Clear();
}

void Inbox::Clear() noexcept {
  TakePushed();
  while (pending_ != nullptr) {
    delete std::exchange(pending_, pending_->next_);
    depth_.fetch_sub(1, std::memory_order_relaxed);
  }
}

bool Inbox::Push(std::unique_ptr<Task> task) noexcept {
  Task* one = task.release();
  return PushLinked(one, one, 1);
}

bool Inbox::Push(TaskChain chain) noexcept {
  if (chain.empty()) return false;
  return PushLinked(std::exchange(chain.newest_, nullptr), chain.oldest_, chain.size_);
}

void Inbox::PushQuietly(std::unique_ptr<Task> task) noexcept {
  Task* one = task.release();
  PushLinked(one, one, 1, kSleepBit);
}

bool Inbox::PushLinked(Task* newest, Task* oldest, std::size_t count,
                       std::uintptr_t kept_bits) noexcept {
  depth_.fetch_add(count, std::memory_order_relaxed);
  const auto address = reinterpret_cast<std::uintptr_t>(newest);
  std::uintptr_t seen = pushed_.load(std::memory_order_relaxed);
  do {
    oldest->next_ = GetNewest(seen);
  } while (!pushed_.compare_exchange_weak(seen, address | (seen & kept_bits),
                                          std::memory_order_acq_rel, std::memory_order_relaxed));
  return (seen & kSleepBit) != 0;
}

void Inbox::TakePushed() noexcept {
  if (pushed_.load(std::memory_order_relaxed) == 0) return;
  Task* newest = GetNewest(pushed_.exchange(0, std::memory_order_acquire));
  // The list is newest first: turn it round, then hang it behind what is still pending.
  Task* last = newest;
  Task* first = nullptr;
  while (newest != nullptr) {
    Task* older = std::exchange(newest->next_, first);
    first = std::exchange(newest, older);
  }
  if (first == nullptr) return;
  if (pending_ == nullptr) {
    pending_ = first;
  } else {
    pending_last_->next_ = first;
  }
  pending_last_ = last;
}

std::size_t Inbox::Run(std::size_t max_tasks) {
  TakePushed();
  std::size_t ran = 0;
  while (pending_ != nullptr && ran < max_tasks) {
    const std::unique_ptr<Task> task(std::exchange(pending_, pending_->next_));
    task->Run();
    ++ran;
  }
  if (ran != 0) depth_.fetch_sub(ran, std::memory_order_relaxed);
  return ran;
}

bool Inbox::PrepareToSleep() noexcept {
  if (pending_ != nullptr) return false;
  std::uintptr_t nothing = 0;
  return pushed_.compare_exchange_strong(nothing, kSleepBit, std::memory_order_relaxed);
}

void Inbox::Awake() noexcept {
  if ((pushed_.load(std::memory_order_relaxed) & kSleepBit) == 0) return;
  pushed_.fetch_and(~kSleepBit, std::memory_order_relaxed);
}

bool Inbox::HasWork() const noexcept {
  return pending_ != nullptr || GetNewest(pushed_.load(std::memory_order_relaxed)) != nullptr;
}

}  // namespace tern::net
