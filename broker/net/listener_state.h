// What the connections of one listener keep of it: its options, how many of them are open, and how
// their handshakes ended. Whoever accepts counts up, reactors count down, handshakers count
// handshakes, hence atomic; a few times per connection, never per message.
// Life: held by the listener and by the ticket of each connection, which may outlive it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/net/handler.h"
#include "broker/net/network.h"
#include "broker/net/pipe_layer.h"
#include "broker/net/proxy_header.h"

namespace tern::net {

// While its bytes keep arriving, a handshake or a CONNECT may take this many times its timeout.
inline constexpr std::uint64_t kTimeoutsPerSlowPeer = 10;

struct ListenerOptions {
  // See ParseBindAddress(). A host name is bound on each of its addresses. "[::]" is IPv6 only.
  // "unix:/path" is a Unix domain socket.
  std::string bind;
  // At once; further clients are closed at once. 0: no limit.
  std::uint32_t max_connections = 0;
  // New connections a second; more are turned away. 0: no limit.
  std::uint32_t connect_rate = 0;
  HandlerFactory* factory = nullptr;
  // What lies between the socket and the handler, from the bottom up. They outlive all reactors.
  std::vector<PipeLayer*> layers = {};
  // Each connection begins with a header of the PROXY protocol, version 1 or 2, which is taken from
  // these networks only; anybody else is closed.
  bool proxy_protocol = false;
  std::vector<Network> proxy_from = {};
  ProxyCertificateRules proxy_certificate = {};
  // Proxies whose clients the WebSocket layer identifies by X-Forwarded-For.
  std::vector<Network> forwarded_for_from = {};
  // Of silence during the PROXY header and the handshakes of all layers.
  std::uint32_t handshake_timeout_ms = 40'000;
  // Permissions of the socket file of a Unix domain socket.
  std::uint32_t unix_mode = 0660;
  // What the configuration calls this kind of listener; for logs.
  std::string type = "mqtt";

  // A connection has something to do before its first MQTT byte.
  [[nodiscard]] bool needs_handshake() const noexcept { return proxy_protocol || !layers.empty(); }
  // The client's address is only known after the handshake.
  [[nodiscard]] bool IsProxy(const PeerAddress& peer) const noexcept {
    return proxy_protocol || AnyContains(forwarded_for_from, peer);
  }
};

// How what precedes MQTT on a connection ended.
enum class HandshakeEnd : std::uint8_t {
  kDone,
  kFailed,    // The peer did not keep to the protocol, or was refused.
  kTimeout,   // Not done when the deadline came.
  kSilent,    // The peer left before it had sent a byte: a balancer's health check.
  kRefused,   // Too many handshakes at once: closed before the first byte was read.
  kShutdown,  // The broker stopped.
};
inline constexpr std::size_t kHandshakeEnds = 6;
[[nodiscard]] std::string_view ToString(HandshakeEnd end) noexcept;

class ListenerState {
 public:
  explicit ListenerState(ListenerOptions options = {}) : options_(std::move(options)) {}

  [[nodiscard]] const ListenerOptions& options() const noexcept { return options_; }

  // Connections that are open. For the listener and whoever knows that it is there.
  [[nodiscard]] std::uint32_t open() const noexcept {
    return holders_.load(std::memory_order_relaxed) - 1;
  }

  [[nodiscard]] bool IsNearlyFull() const noexcept {
    const std::uint32_t max = options_.max_connections;
    return max != 0 && open() >= max - max / 10;
  }

  void CountHandshake(HandshakeEnd end) noexcept {
    handshakes_[static_cast<std::size_t>(end)].fetch_add(1, std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t handshakes(HandshakeEnd end) const noexcept {
    return handshakes_[static_cast<std::size_t>(end)].load(std::memory_order_relaxed);
  }

 private:
  friend class ListenerTicket;

  const ListenerOptions options_;
  std::atomic<std::uint32_t> holders_{0};
  std::array<std::atomic<std::uint64_t>, kHandshakeEnds> handshakes_{};
};

// Counts one connection of a listener as open for as long as it exists. The first ticket is the
// listener's own; the state ends with the last.
class ListenerTicket {
 public:
  ListenerTicket() noexcept = default;  // Of no listener.
  explicit ListenerTicket(ListenerState* listener) noexcept : listener_(listener) {
    listener_->holders_.fetch_add(1, std::memory_order_relaxed);
  }
  ListenerTicket(ListenerTicket&& other) noexcept
      : listener_(std::exchange(other.listener_, nullptr)) {}
  ListenerTicket& operator=(ListenerTicket&& other) noexcept {
    std::swap(listener_, other.listener_);
    return *this;
  }
  ~ListenerTicket() {
    if (listener_ == nullptr) return;
    if (listener_->holders_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete listener_;
  }

  // Null: of no listener.
  [[nodiscard]] ListenerState* listener() const noexcept { return listener_; }

 private:
  ListenerState* listener_ = nullptr;
};

}  // namespace tern::net
