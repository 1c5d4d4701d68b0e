// What a loop sleeps on: an epoll set and an eventfd that other threads write to wake it.
//
// Connections are registered edge-triggered, once in their life. Measured on loopback, a read and a
// write of 90 bytes with their wait cost the same either way (11.1 to 12.2 us edge-triggered, 11.8
// to 12.0 us level-triggered, both ends), but each epoll_ctl costs 1.4 us, and level-triggered
// needs one to pause a reader, one to wait for room to write, and one to go back. The price is that
// the owner must remember that a socket is still readable; Connection does. The eventfd is never
// read for the same reason: each write is a new edge.
//
// Whoever asks for writability is told at once that a new socket is writable, which costs a turn.
// Most sockets never wait for it, so it can be asked for later.
#pragma once

#include <sys/epoll.h>

#include <cstdint>
#include <span>
#include <vector>

namespace tern::net {

class Poller {
 public:
  // Throws std::system_error when the process is out of descriptors (start-up only).
  explicit Poller(std::size_t max_events);
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;
  ~Poller();

  // Registers `fd` for both directions, edge-triggered. `key` comes back in the events and must
  // not be kWakeKey. False (errno says why) when the kernel has no memory or no more watches.
  [[nodiscard]] bool Add(int fd, std::uint64_t key) noexcept;
  // The same for reading only, until AddWriting(): if there is room by then, an event says so.
  [[nodiscard]] bool AddReading(int fd, std::uint64_t key) noexcept;
  [[nodiscard]] bool AddWriting(int fd, std::uint64_t key) noexcept;
  // Registers a listening socket, level-triggered: accepting is bounded per turn and goes on.
  // Any thread may do it and take it back.
  [[nodiscard]] bool AddListener(int fd, std::uint64_t key) noexcept;
  void Remove(int fd) noexcept;
  // The input events that hold for `fd` now, whether or not Wait() has reported them.
  [[nodiscard]] static std::uint32_t PollInput(int fd) noexcept;

  // Any thread: ends the current or the next Wait().
  void Wake() noexcept;
  // At start-up, once. Throws std::system_error when the process is out of descriptors.
  void CreateAlarm();
  // Has Wake() happen at this time of CLOCK_MONOTONIC, instead of at the time set before. Does
  // nothing without CreateAlarm().
  void SetAlarm(std::uint64_t due_ns) noexcept;

  // Waits at most `timeout_ms` (-1: without end, 0: not at all). The events are valid until the
  // next call; a wake-up is not among them.
  std::span<const epoll_event> Wait(int timeout_ms) noexcept;
  // The last Wait() ended early because the process was stopped and continued, or got a signal. It
  // returned no events, although sockets may be ready.
  [[nodiscard]] bool interrupted() const noexcept { return interrupted_; }
  // The last Wait() filled its batch, so more sockets may be ready.
  [[nodiscard]] bool truncated() const noexcept { return truncated_; }

 private:
  static constexpr std::uint64_t kWakeKey = ~std::uint64_t{0};

  bool Control(int operation, int fd, std::uint32_t events, std::uint64_t key) noexcept;

  int epoll_fd_;
  int wake_fd_;
  int alarm_fd_ = -1;
  std::vector<epoll_event> events_;
  bool interrupted_ = false;
  bool truncated_ = false;
};

}  // namespace tern::net
