// Listeners, and who accepts from them.
//
// A plain connection is accepted, adopted and read by its reactor in one turn: to accept on a
// thread of its own and to wake the reactor then costs more than the accept(2) does. So each plain
// listener is watched by one reactor at a time, the one with the fewest connections; when it has
// more than another it passes the listener on, and the reactors stay even though no connection
// changes hands.
//
// The acceptor's own loop has the listeners with handshakes, whose connections it gives to
// handshakers, and each plain one at the beginning and while something is amiss: without
// descriptors (EMFILE, ENFILE) it sheds a few waiting clients through a reserved one and then
// rests, so that neither clients hang for ever nor a thread spins. Accepting is bounded per turn.
// Accepted sockets have TCP_NODELAY and keepalive.
//
// Life: made by the composition root; Listen() for each listener; Start(); RequestStop() stops
// accepting and closes the listening sockets, connections stay; Join(). Handshakers and factories
// must outlive its thread, and it the reactors' threads; connections may outlive the acceptor.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/net/counters.h"
#include "broker/net/door.h"
#include "broker/net/handler.h"
#include "broker/net/handshaker.h"
#include "broker/net/listener.h"
#include "broker/net/loop.h"
#include "broker/net/placement.h"
#include "broker/net/reactor.h"
#include "broker/net/reception.h"

namespace tern::net {

struct AcceptorOptions {
  std::size_t accepts_per_turn = 256;  // Per listening socket, on the acceptor's own loop.
  // Out of descriptors: so many waiting clients are closed, then nothing is accepted for so long.
  std::size_t shed_per_rest = 32;
  std::uint32_t rest_ms = 100;
  // Asked for each connection; outlives the acceptor. Null: everybody is welcome.
  Door* door = nullptr;
  // A connection whose descriptor has this number or a higher one is closed at once, which keeps
  // those descriptors for the rest of the process.
  std::uint32_t client_fd_limit = UINT32_MAX;
};

class Acceptor final : public Loop, private Porter, private TimerOwner {
 public:
  // Before the reactors start. `handshakers` may be empty when no listener needs any.
  explicit Acceptor(const std::vector<Reactor*>& reactors, AcceptorOptions options = {},
                    std::vector<Handshaker*> handshakers = {});
  ~Acceptor() override;

  // Before Start(). Binds and listens; returns the port (the real one when `bind` says 0). Throws
  // std::system_error or std::invalid_argument whose text names the bind string.
  std::uint16_t Listen(const ListenerOptions& options);

  // Any thread, after Start(). Refuses new connections for good, while the loop keeps running.
  void CloseListeners();

  // Any thread, after the last Listen(); in the order of Listen().
  [[nodiscard]] std::size_t listeners() const noexcept { return listeners_.size(); }
  [[nodiscard]] const std::string& bind(std::size_t listener) const {
    return listeners_[listener]->bind();
  }
  [[nodiscard]] const ListenerCounters& listener_counters(std::size_t listener) const {
    return const_cast<const Listener&>(*listeners_[listener]).counters();
  }
  [[nodiscard]] std::uint32_t open_connections(std::size_t listener) const {
    return listeners_[listener]->state()->open();
  }
  [[nodiscard]] const ListenerState& listener_state(std::size_t listener) const {
    return *listeners_[listener]->state();
  }

 protected:
  void OnEvents(std::span<const epoll_event> events) override;
  void OnStop() override;

 private:
  class HandshakeBatch;

  void OnTimer(Timer& timer, std::uint64_t now_ms) override;
  // False: there were no descriptors.
  [[nodiscard]] bool AcceptFrom(Listener& listener);
  [[nodiscard]] bool AcceptFrom(Listener& listener, int fd);
  void BeginHandshake(Caller caller);
  void PostBatches();
  // On the reactor's thread; see Porter.
  void LetIn(Reactor& reactor, std::uint32_t listener) override;
  // For a loop that is told of callers: may it accept them?
  [[nodiscard]] bool Owns(Loop& loop, Listener& listener);
  // On the listener's home.
  void Give(Listener& listener, Loop& to);
  void Shed(Listener& listener, int fd);
  void Rest();

  const AcceptorOptions options_;
  const Reception reception_;
  Placement placement_;
  const std::vector<Handshaker*> handshakers_;
  std::vector<std::unique_ptr<HandshakeBatch>> handshake_batches_;  // By handshaker.
  std::vector<std::unique_ptr<Listener>> listeners_;
  Timer rest_timer_;
  int reserved_fd_;
};

}  // namespace tern::net
