#include "broker/net/loop.h"

#include <pthread.h>
#include <time.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "storage/base/check.h"

namespace tern::net {
namespace {

thread_local Loop* current_loop = nullptr;

std::uint64_t MonotonicNs() noexcept {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000U +
         static_cast<std::uint64_t>(now.tv_nsec);
}

}  // namespace

Loop::Loop(std::uint32_t id, std::string name, LoopOptions options)
    : id_(id),
      name_(std::move(name)),
      options_(options),
      clock_ns_(options.clock_ns != nullptr ? options.clock_ns : &MonotonicNs),
      poller_(options.events_per_turn),
      now_ns_(clock_ns_()),
      turn_end_ns_(now_ns_),
      timers_(now_ns_ / 1'000'000),
      deadlines_(now_ns_ / 1'000'000) {}

Loop::~Loop() {
  TERN_CHECK(!thread_.joinable(), "a loop is joined before it is destroyed");
  if (current_loop == this) current_loop = nullptr;
}

void Loop::RemoveTurnHook(TurnHook& hook) {
  std::erase(hooks_, &hook);
  // When it removes itself in a turn the next hook is passed over: another turn makes up for it.
  again_ = true;
}

void Loop::Start() {
  thread_ = std::thread([this] {
    ::pthread_setname_np(::pthread_self(), name_.substr(0, 15).c_str());
    Run();
  });
}

void Loop::RequestStop() {
  PostCall([this] { BeginStop(); });
}

void Loop::BeginStop() {
  if (stopping_) return;
  stopping_ = true;
  OnStop();
}

void Loop::Join() {
  if (thread_.joinable()) thread_.join();
}

void Loop::Run() {
  turn_end_ns_ = clock_ns_();  // The time before the start is no stall.
  while (!stopping_ || !CanEnd()) RunTurn(-1);
}

Loop* Loop::Current() noexcept {
  return current_loop;
}

std::uint64_t Loop::NextTimerMs() noexcept {
  return std::min(timers_.NextWork().value_or(UINT64_MAX),
                  deadlines_.NextWork().value_or(UINT64_MAX));
}

int Loop::WaitTime(int max_wait_ms) noexcept {
  if (max_wait_ms == 0 || again_ || HasWork() || inbox_.HasWork()) return 0;
  const std::uint64_t next_ms = NextTimerMs();
  if (next_ms == UINT64_MAX) return max_wait_ms;
  const std::uint64_t next_ns = next_ms * 1'000'000;
  if (next_ns <= turn_end_ns_) return 0;
  // Rounded up: waking a moment too early would mean an empty turn.
  const std::uint64_t wait_ms = (next_ns - turn_end_ns_ + 999'999) / 1'000'000;
  const auto bound = static_cast<std::uint64_t>(max_wait_ms < 0 ? INT_MAX : max_wait_ms);
  return static_cast<int>(std::min(wait_ms, bound));
}

std::span<const epoll_event> Loop::Wait(int timeout_ms) {
  // The mark is set last before the wait: a push that comes later sees it and wakes this thread.
  if (timeout_ms == 0 || !inbox_.PrepareToSleep()) {
    const auto events = poller_.Wait(0);
    now_ns_ = clock_ns_();
    return events;
  }
  loop_counters_.sleeps.Add();
  sleep_until_ms_ = NextTimerMs();
  LeaveTurns();
  const auto events = poller_.Wait(timeout_ms);
  // A guest that has begun a turn ends it first.
  Turner turner = Turner::kNobody;
  while (!turner_.compare_exchange_strong(turner, Turner::kHomeThread, std::memory_order_acquire)) {
    turner_.wait(turner);
    turner = Turner::kNobody;
  }
  BeginTurns();
  inbox_.Awake();
  return events;
}

void Loop::RecordWait(std::uint64_t start_ms, int timeout_ms) {
  // Where in an interrupted wait the process was stopped is unknown, so all of it counts.
  const std::uint64_t waited_ms = now_ms() - start_ms;
  std::uint64_t lost_ms = waited_ms;
  if (!poller_.interrupted()) {
    lost_ms -=
        timeout_ms < 0 ? waited_ms : std::min(waited_ms, static_cast<std::uint64_t>(timeout_ms));
    // epoll reports ready sockets in turn, so deadlines fire even if every batch is full. One batch
    // more is for listeners and the wake-up descriptor.
    deadlines_.RecordPoll(start_ms,
                          poller_.truncated() ? CountSockets() / options_.events_per_turn + 2 : 1);
  }
  if (lost_ms >= PeerDeadlines::kStallMs) deadlines_.StartGrace(now_ms(), lost_ms);
}

void Loop::BeginTurns() {
  now_ns_ = clock_ns_();
  for (TurnHook* hook : hooks_) hook->AfterSleep();
}

void Loop::LeaveTurns() {
  for (TurnHook* hook : hooks_) hook->BeforeSleep();
  // Sequentially consistent: libstdc++'s notify_one() then loads its count of waiters, and must not
  // do so before a waiter can see this store.
  turner_.store(Turner::kNobody);
}

void Loop::RunTurn(int max_wait_ms) {
  current_loop = this;
  const int timeout_ms = WaitTime(max_wait_ms);
  again_ = false;
  const std::uint64_t wait_start_ms = turn_end_ns_ / 1'000'000;
  const std::span<const epoll_event> events = Wait(timeout_ms);
  RecordWait(wait_start_ms, timeout_ms);
  Turn(events);
}

bool Loop::TurnAsGuest() {
  Loop* const own = current_loop;
  // Guests have no guests, or a chain of small batches would be one long turn.
  if (own == nullptr || own->has_guest()) return false;
  Turner turner = Turner::kNobody;
  if (!turner_.compare_exchange_strong(turner, Turner::kGuest, std::memory_order_acquire)) {
    return false;
  }
  current_loop = this;
  loop_counters_.guest_turns.Add();
  BeginTurns();
  Turn({});
  // The home thread goes on sleeping unless something is left or is due earlier than it knows.
  const bool done = !std::exchange(again_, false) && !stopping_ && !HasWork() &&
                    NextTimerMs() >= sleep_until_ms_ && inbox_.PrepareToSleep();
  LeaveTurns();
  turner_.notify_one();
  current_loop = own;
  return done;
}

void Loop::Turn(std::span<const epoll_event> events) {
  OnEvents(events);
  for (std::size_t i = 0; i < hooks_.size(); ++i) hooks_[i]->BeforeInbox();
  loop_counters_.tasks.Add(inbox_.Run(options_.tasks_per_turn));
  AfterInbox();
  if (!timers_.Advance(now_ms(), options_.timers_per_turn)) again_ = true;
  if (!deadlines_.FireDue(options_.timers_per_turn)) again_ = true;
  AfterTimers();
  for (std::size_t i = 0; i < hooks_.size(); ++i) {
    if (hooks_[i]->OnTurn(now_ms())) again_ = true;
  }
  EndTurn();

  turn_end_ns_ = clock_ns_();
  loop_counters_.turns.Add();
  const std::uint64_t turn_ns = turn_end_ns_ - now_ns_;
  if (turn_ns >= PeerDeadlines::kStallMs * 1'000'000) {
    deadlines_.StartGrace(turn_end_ns_ / 1'000'000, turn_ns / 1'000'000);
  }
  loop_counters_.turn_seconds.Observe(static_cast<double>(turn_ns) * 1e-9);
  for (std::size_t i = 0; i < hooks_.size(); ++i) hooks_[i]->AfterTurn(turn_ns);
}

}  // namespace tern::net
