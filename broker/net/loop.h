// A thread that turns: wait, read the clock once, handle events, run the inbox, fire timers, call
// the turn hooks, flush, and again. It sleeps only when nothing is pending.
//
// Life: made by the composition root, Start()ed, told to stop by RequestStop(), Join()ed,
// destroyed. A test may call RunTurn() by hand instead of Start(); then its own thread is the home
// thread. Home thread: everything except Post(), PostBrief(), RequestStop(), id(), name() and the
// counters. State that lives on a loop needs no lock, because one thread at a time turns it: the
// home thread, or a guest while that one sleeps (PostBrief), which is then the home thread in all
// that is said here. A Reactor is a loop with connections; a WorkerLoop (store worker) is a loop
// with nothing but these parts.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/net/inbox.h"
#include "broker/net/peer_deadlines.h"
#include "broker/net/poller.h"
#include "broker/net/task.h"
#include "broker/net/timer_wheel.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::net {

// Something that is done once at the end of every turn: posting outgoing batches, passing a quiet
// point. Hooks are called in the order in which they were added.
class TurnHook {
 public:
  // What the turn's events brought is handled, the inbox comes next: an answer that somebody gives
  // at once to what is asked now (Loop::PostBrief) belongs to this turn.
  virtual void BeforeInbox() {}
  // Returns true when it needs another turn at once (the loop then does not sleep).
  virtual bool OnTurn(std::uint64_t now_ms) = 0;
  // After everything of the turn is flushed: how long the turn took, from the end of its wait.
  virtual void AfterTurn(std::uint64_t turn_ns) { (void)turn_ns; }
  // Around a wait that may last: from BeforeSleep() to AfterSleep() the thread holds no reference
  // into shared structures and must hold back nobody's reclaiming. After it the loop's time is that
  // of the new turn.
  virtual void BeforeSleep() {}
  virtual void AfterSleep() {}

 protected:
  ~TurnHook() = default;
};

struct LoopOptions {
  // Bounds of one turn. Smaller: fairer and lower latency; larger: more messages share a flush.
  std::size_t events_per_turn = 512;
  std::size_t tasks_per_turn = 1024;
  std::size_t timers_per_turn = 1024;
  // Nanoseconds of a clock that never goes back, read once per turn. Tests put their own time here.
  std::uint64_t (*clock_ns)() noexcept = nullptr;  // null: CLOCK_MONOTONIC
};

// Bounds for the time of a turn: 5 us to 1 s.
inline constexpr double kTurnBounds[] = {5e-6, 1e-5, 2e-5, 5e-5, 1e-4, 2e-4, 5e-4, 1e-3,
                                         2e-3, 5e-3, 1e-2, 2e-2, 5e-2, 0.1,  1.0};

struct LoopCounters {
  Counter turns;
  Counter sleeps;
  Counter guest_turns;  // Run by other loops, see Loop::PostBrief().
  Counter tasks;
  Histogram turn_seconds{kTurnBounds};  // From the end of the wait to the end of the turn.
};

class Loop {
 public:
  // `id` counts loops of one kind from 0. `name` becomes the thread's name (15 characters count).
  Loop(std::uint32_t id, std::string name, LoopOptions options);
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  // The thread must have been joined (or never started). Tasks that never ran are destroyed.
  virtual ~Loop();

  [[nodiscard]] std::uint32_t id() const noexcept { return id_; }
  [[nodiscard]] const std::string& name() const noexcept { return name_; }

  // Any thread. Tasks of one thread run in the order in which it posts them. After the loop has
  // ended they are kept and destroyed with it.
  void Post(std::unique_ptr<Task> task) noexcept {
    if (inbox_.Push(std::move(task))) poller_.Wake();
  }
  void Post(TaskChain chain) noexcept {
    if (!chain.empty() && inbox_.Push(std::move(chain))) poller_.Wake();
  }
  // The same for what is soon done. If the loop sleeps and the caller is another loop, the caller
  // runs a turn of it here and now, as its guest: waking a thread costs both of them more than a
  // small batch does. Whoever has much for a loop uses Post(), so that two processors share it.
  void PostBrief(std::unique_ptr<Task> task) {
    if (inbox_.Push(std::move(task)) && !TurnAsGuest()) poller_.Wake();
  }
  // The same without a wake-up: the task runs in the next turn that something else causes.
  void PostQuietly(std::unique_ptr<Task> task) noexcept { inbox_.PushQuietly(std::move(task)); }
  template <typename Function>
  void PostCall(Function function) {
    Post(std::make_unique<CallTask<Function>>(std::move(function)));
  }
  // Tasks that wait; any thread.
  [[nodiscard]] std::size_t inbox_depth() const noexcept { return inbox_.depth(); }

  // The time of this turn, monotonic; home thread.
  [[nodiscard]] std::uint64_t now_ms() const noexcept { return now_ns_ / 1'000'000; }
  [[nodiscard]] std::uint64_t now_ns() const noexcept { return now_ns_; }
  [[nodiscard]] TimerWheel& timers() noexcept { return timers_; }
  void ArmAfter(Timer& timer, std::uint64_t delay_ms) noexcept {
    timers_.Arm(timer, now_ms() + delay_ms);
  }
  // See Poller::SetAlarm(). Timers have a resolution of 1 ms, and may fire 1 ms late.
  void CreateAlarm() { poller_.CreateAlarm(); }
  void SetAlarm(std::uint64_t due_ns) noexcept { poller_.SetAlarm(due_ns); }
  // For a timer that ends a connection because its peer was too slow; see PeerDeadlines.
  void ArmDeadline(Timer& timer, std::uint64_t due_ms) noexcept { deadlines_.Arm(timer, due_ms); }

  // Home thread or before Start(). The hook must stay until it is removed or the loop is joined.
  void AddTurnHook(TurnHook& hook) { hooks_.push_back(&hook); }
  void RemoveTurnHook(TurnHook& hook);
  // Any thread: a listening socket is watched by this loop, or no longer. While it has waiting
  // callers, each turn gets an event with `key`. False as Poller::Add().
  [[nodiscard]] bool WatchListener(int fd, std::uint32_t key) noexcept {
    return poller_.AddListener(fd, key);
  }
  void IgnoreListener(int fd) noexcept { poller_.Remove(fd); }
  // Home thread: asks for another turn without sleeping.
  void TurnAgain() noexcept { again_ = true; }

  // Starts the thread.
  void Start();
  // Any thread: asks the loop to end in good order (see the subclass). Returns at once.
  void RequestStop();
  // Waits for the thread to end.
  void Join();
  // Home thread: true after RequestStop() has arrived.
  [[nodiscard]] bool stopping() const noexcept { return stopping_; }

  // One turn, waiting at most `max_wait_ms` for something to do (-1: without end). For the loop's
  // own thread and for tests that drive a loop by hand.
  void RunTurn(int max_wait_ms);
  // Turns until the loop has stopped.
  void Run();

  // The loop whose home thread is calling; null on other threads.
  [[nodiscard]] static Loop* Current() noexcept;
  [[nodiscard]] bool OnHomeThread() const noexcept { return Current() == this; }

  [[nodiscard]] const LoopCounters& loop_counters() const noexcept { return loop_counters_; }

  // In a turn: a guest runs it, who has work of its own. What is left when the turn ends
  // (HasWork()) is the home thread's, which is woken for it.
  [[nodiscard]] bool has_guest() const noexcept {
    return turner_.load(std::memory_order_relaxed) == Turner::kGuest;
  }

 protected:
  // The steps of a turn that a subclass fills in, in this order.
  virtual void OnEvents(std::span<const epoll_event> events) { (void)events; }
  virtual void AfterInbox() {}
  virtual void AfterTimers() {}
  virtual void EndTurn() {}
  // Asked before waiting: something is left to do at once.
  [[nodiscard]] virtual bool HasWork() const { return false; }
  // An upper bound on the connections in this loop's epoll set.
  [[nodiscard]] virtual std::size_t CountSockets() const { return 0; }
  // Called once, on the home thread, when the request to stop arrives.
  virtual void OnStop() {}
  // Asked after each turn since then; the loop ends when true.
  [[nodiscard]] virtual bool CanEnd() { return true; }

  [[nodiscard]] Poller& poller() noexcept { return poller_; }
  [[nodiscard]] PeerDeadlines& deadlines() noexcept { return deadlines_; }
  // For destructors of subclasses whose tasks refer to them: destroys what never ran.
  void DropTasks() noexcept { inbox_.Clear(); }

 private:
  // Who turns the loop. Changes when the home thread falls asleep and wakes up, and with guests.
  enum class Turner : int { kHomeThread, kNobody, kGuest };

  int WaitTime(int max_wait_ms) noexcept;
  std::uint64_t NextTimerMs() noexcept;
  std::span<const epoll_event> Wait(int timeout_ms);
  void RecordWait(std::uint64_t start_ms, int timeout_ms);
  void BeginTurns();
  void LeaveTurns();
  void Turn(std::span<const epoll_event> events);
  // False: it cannot be done here, the home thread must be woken.
  bool TurnAsGuest();
  void BeginStop();

  const std::uint32_t id_;
  const std::string name_;
  const LoopOptions options_;
  std::uint64_t (*const clock_ns_)() noexcept;
  LoopCounters loop_counters_;
  Poller poller_;
  std::uint64_t now_ns_;
  std::uint64_t turn_end_ns_;
  TimerWheel timers_;
  PeerDeadlines deadlines_;
  std::vector<TurnHook*> hooks_;
  std::atomic<Turner> turner_{Turner::kHomeThread};
  // When the timer is due for which the home thread wakes up by itself.
  std::uint64_t sleep_until_ms_ = 0;
  bool again_ = false;
  bool stopping_ = false;
  std::thread thread_;
  // Last, so that it goes first: tasks may refer to the parts above.
  Inbox inbox_;
};

}  // namespace tern::net
