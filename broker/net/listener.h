// One configured listener: the sockets of its bind string, what it counts, and how many of its
// connections are open.
//
// One loop at a time watches it and accepts, its home, which may hand it over to another (see
// Acceptor). What only the home may call is marked; the rest is for any thread. There is no lock: a
// new home would be woken while the old one holds it, and wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/net/address.h"
#include "broker/net/counters.h"
#include "broker/net/listener_state.h"
#include "broker/net/loop.h"
#include "broker/net/unix_socket_file.h"
#include "storage/base/line_limit.h"
#include "storage/base/token_bucket.h"

namespace tern::net {

class Listener {
 public:
  static constexpr int kBacklog = 4096;

  // Binds and listens. Throws std::system_error or std::invalid_argument whose text names the bind
  // string. `number` is the key of its events.
  explicit Listener(const ListenerOptions& options, std::uint32_t number = 0);
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener();

  // The real port, also when `bind` says 0; 0 for a Unix domain socket.
  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }
  [[nodiscard]] const std::string& bind() const noexcept { return state()->options().bind; }
  [[nodiscard]] bool needs_handshake() const noexcept {
    return state()->options().needs_handshake();
  }
  [[nodiscard]] ListenerState* state() const noexcept { return state_.listener(); }
  [[nodiscard]] bool full() const noexcept {
    const std::uint32_t max = state()->options().max_connections;
    return max != 0 && state()->open() >= max;
  }
  [[nodiscard]] ListenerCounters& counters() noexcept { return counters_; }
  [[nodiscard]] const ListenerCounters& counters() const noexcept { return counters_; }

  // The descriptors are there until the end of this object, also when it is closed.
  [[nodiscard]] const std::vector<int>& sockets() const noexcept { return sockets_; }

  [[nodiscard]] bool IsAt(const Loop& loop) const noexcept {
    return home_.load(std::memory_order_acquire) == &loop;
  }
  // Home, or before there is one: from here on it is `to`'s. False (errno says why) when the kernel
  // has no memory to watch it there; it is `to`'s all the same.
  [[nodiscard]] bool MoveTo(Loop& to) noexcept;
  // Whether `loop` has events while callers wait.
  [[nodiscard]] bool Watch(Loop& loop) const noexcept;
  void Ignore(Loop& loop) const noexcept;

  // Home: how many callers to take in the loop's turn of this number: one, as a rule, because to
  // ask for one too many is a system call more. When some have waited in each of the last turns,
  // twice as many every few turns.
  [[nodiscard]] std::uint32_t TakeAtOnce(std::uint64_t turn) noexcept;
  void NobodyWaits() noexcept { busy_turns_ = 0; }

  // Home: within the listener's rate of new connections.
  [[nodiscard]] bool TakeConnect(std::uint64_t now_ms) noexcept {
    return connects_.TryTake({.per_second = state()->options().connect_rate}, now_ms);
  }

  // Home: counts and logs a connection that is closed at once for want of a file descriptor.
  void RecordNoDescriptor(std::uint64_t now_ms);

  // Nobody can connect any more, and whoever accepts is told; what waits in the backlog is reset by
  // the kernel. The file of a Unix domain socket goes.
  void Close() noexcept;
  [[nodiscard]] bool is_closed() const noexcept { return is_closed_; }

 private:
  void BindInternet(const BindAddress& bind);
  void BindUnix(const std::string& path);
  [[noreturn]] void Fail(const char* what);

  const std::uint32_t number_;
  const ListenerTicket state_;
  std::atomic<bool> is_closed_{false};
  std::atomic<Loop*> home_{nullptr};
  std::uint64_t last_turn_ = 0;
  std::uint32_t busy_turns_ = 0;
  std::vector<int> sockets_;
  std::uint16_t port_ = 0;
  std::unique_ptr<UnixSocketFile> file_;  // Of a Unix domain socket.
  ListenerCounters counters_;
  TokenBucket connects_;
  log::LineLimit no_descriptor_log_{1};
};

}  // namespace tern::net
