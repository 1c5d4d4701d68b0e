// Takes connections off listening sockets and asks who may come in, before anything is spent on
// them. Used by every loop that accepts.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/net/address.h"
#include "broker/net/door.h"
#include "broker/net/listener.h"
#include "broker/net/listener_state.h"
#include "broker/net/transport_facts.h"

namespace tern::net {

// Who has connected and is let in.
struct Caller {
  int fd = -1;  // whoever takes the caller over closes it
  PeerAddress peer;
  ListenerTicket ticket;
  // Null, but for those who are let in only to be told why they cannot stay.
  std::unique_ptr<const TransportFacts> facts;
};

class Reception {
 public:
  enum class Result : std::uint8_t {
    kCame,  // `caller` is somebody
    kGone,  // not let in, or gone again: closed; others may wait
    kNobodyWaits,
    kNoDescriptors,  // or no memory for a socket; who waits goes on waiting
    kClosed,         // the listener is
  };

  // `door` is asked for each connection and outlives this. Null: everybody is welcome.
  // `client_fd_limit`: see AcceptorOptions.
  Reception(Door* door, std::uint32_t client_fd_limit) noexcept
      : door_(door), client_fd_limit_(client_fd_limit) {}

  // On the listener's home; `fd` is one of its sockets.
  [[nodiscard]] Result Accept(Listener& listener, int fd, std::uint64_t now_ms,
                              Caller& caller) const;

 private:
  [[nodiscard]] Entry Ask(Listener& listener, const PeerAddress& peer, std::uint64_t now_ms) const;
  [[nodiscard]] Result Receive(Listener& listener, std::uint64_t now_ms, Caller& caller) const;

  Door* const door_;
  const std::uint32_t client_fd_limit_;
};

}  // namespace tern::net
