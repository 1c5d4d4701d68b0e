// The way into a loop: any thread pushes tasks, the loop's home thread runs them.
//
// Tasks of one sender run in the order in which it pushed them; between senders there is no order.
// A push is one compare-and-swap for the whole chain. The home thread is woken only when it sleeps:
// it says so by PrepareToSleep(), and exactly the one push that finds this mark has to wake it.
// The inbox has no bound of its own: whoever posts holds credits for what it posts (promise G9);
// depth() shows how much waits.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "broker/net/task.h"

namespace tern::net {

class Inbox {
 public:
  Inbox() = default;
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;
  // Destroys what was never run. No thread may push any more.
  ~Inbox();

  // Any thread. Returns true when the home thread sleeps and the caller must wake it.
  [[nodiscard]] bool Push(std::unique_ptr<Task> task) noexcept;
  [[nodiscard]] bool Push(TaskChain chain) noexcept;
  // Any thread. If the home thread sleeps, waking it is left to the next Push(). Afterwards the
  // caller sees what other threads did before their earlier pushes.
  void PushQuietly(std::unique_ptr<Task> task) noexcept;

  // Home thread. Runs at most `max_tasks`, only such as were pushed before the call. Returns how
  // many ran.
  std::size_t Run(std::size_t max_tasks);

  // Home thread. True: nothing waits, and the next push reports that a wake-up is needed; the
  // caller may sleep. False: something waits, do not sleep.
  [[nodiscard]] bool PrepareToSleep() noexcept;
  // Home thread, after waking up: further pushes need no wake-up.
  void Awake() noexcept;

  // Home thread: destroys the tasks that wait, without running them.
  void Clear() noexcept;
  // Home thread: whether Run() would find work.
  [[nodiscard]] bool HasWork() const noexcept;
  // Any thread: tasks pushed and not yet run. A snapshot.
  [[nodiscard]] std::size_t depth() const noexcept {
    return depth_.load(std::memory_order_relaxed);
  }

 private:
  bool PushLinked(Task* newest, Task* oldest, std::size_t count,
                  std::uintptr_t kept_bits = 0) noexcept;
  void TakePushed() noexcept;

  // The address of the newest pushed task, or 0; with kSleepBit while the owner sleeps.
  alignas(64) std::atomic<std::uintptr_t> pushed_{0};
  std::atomic<std::size_t> depth_{0};
  // Taken from pushed_ and put in order, oldest first. Home thread only.
  alignas(64) Task* pending_ = nullptr;
  Task* pending_last_ = nullptr;
};

}  // namespace tern::net
