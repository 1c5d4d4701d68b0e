// A loop on which connections do what precedes MQTT: PROXY header, TLS and WebSocket handshakes.
//
// A private key operation takes up to some milliseconds, and a reconnecting fleet asks for
// thousands at once; on a reactor each would stand in the way of every connected client. So
// handshakes have threads of their own, which the system's scheduler shares out against the
// reactors, and a connection reaches its reactor, and has a handler there, only when the first
// byte of MQTT may follow. That also keeps half-open connections away from reactors.
//
// Life: made by the composition root, Start()ed before the acceptor, told to stop after it has been
// joined and before the reactors are told; what is unfinished then is closed. Bounds: `at_once`
// handshakes, each with its listener's deadline. A refused peer's connection lingers a moment, so
// that what it was told is not destroyed by a reset; at most `lingering` of them, so that nobody is
// kept out by those who were refused.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "broker/net/address.h"
#include "broker/net/door.h"
#include "broker/net/listener_state.h"
#include "broker/net/loop.h"
#include "broker/net/placement.h"
#include "broker/net/reactor.h"
#include "storage/base/line_limit.h"

namespace tern::net {

struct HandshakerOptions {
  // Few events a turn, because each may cost a millisecond and done ones wait for the turn's end.
  LoopOptions loop{.events_per_turn = 16};
  // At once on this handshaker; the acceptor closes what is above it.
  std::uint32_t at_once = 2000;
  // While three quarters of those are taken, or the listener is nearly full, none may take longer.
  std::uint32_t flood_timeout_ms = 10'000;
  std::uint32_t lingering = 256;
  std::uint32_t linger_ms = 1000;
  std::uint32_t log_lines_per_second = 20;
  // Shown the client whom a PROXY header names; outlives the handshaker. Null: all are welcome.
  Door* door = nullptr;
};

class Handshaker final : public Loop {
 public:
  Handshaker(std::uint32_t id, std::vector<Reactor*> reactors, HandshakerOptions options = {});
  ~Handshaker() override;

  // Home thread: takes the connected non-blocking socket over, with the load that was added for it
  // when it was sent here.
  void Begin(int fd, const PeerAddress& peer, ListenerTicket ticket);

  // Any thread: handshakes here or on their way here.
  [[nodiscard]] std::uint32_t load() const noexcept {
    return load_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] bool full() const noexcept { return load() >= options_.at_once; }
  // Any thread: a connection is on its way here; one that was on its way will not come.
  void AddLoad() noexcept { load_.fetch_add(1, std::memory_order_relaxed); }
  void DropLoad() noexcept { load_.fetch_sub(1, std::memory_order_relaxed); }

 protected:
  void OnEvents(std::span<const epoll_event> events) override;
  void EndTurn() override;
  [[nodiscard]] std::size_t CountSockets() const override { return openings_.size(); }
  void OnStop() override;

 private:
  class Opening;

  void Await(Opening& opening, Readiness readiness);
  void Advance(Opening& opening);
  void Opened(Opening& opening);
  [[nodiscard]] bool Admits(const Opening& opening, const PeerAddress& client);
  void Failed(Opening& opening, IoStatus status);
  void CheckDeadline(Opening& opening, std::uint64_t read_until_ms);
  void Linger(Opening& opening);
  void EndLingering(Opening& opening);
  void End(Opening& opening, HandshakeEnd end);
  void Log(const Opening& opening, std::string_view reason);

  const HandshakerOptions options_;
  Placement placement_;
  std::unordered_map<std::uint64_t, std::unique_ptr<Opening>> openings_;  // By the poller's key.
  std::uint64_t next_key_ = 0;
  std::size_t steps_in_turn_ = 0;  // Calls of Advance(), at most `events_per_turn`.
  std::uint32_t lingering_ = 0;
  log::LineLimit log_limit_;
  alignas(64) std::atomic<std::uint32_t> load_{0};
};

}  // namespace tern::net
