// A reactor that the test's own thread turns, with handlers that the test scripts. No thread runs
// beside the test, so each turn's effect can be looked at.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <thread>
#include "broker/net/reactor.h"
#include "tests/net/sockets.h"

namespace tern::net {

inline std::span<const std::uint8_t> AsBytes(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}
inline std::string AsText(std::span<const std::uint8_t> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

inline constexpr std::chrono::seconds kDeadline{30};

// Records what happens; by default consumes everything it is given.
class TestHandler final : public Handler {
 public:
  using OnBytesScript = std::function<InputResult(Connection&, std::span<const std::uint8_t>)>;

  InputResult OnBytes(Connection& connection, std::span<const std::uint8_t> bytes) override {
    ++deliveries;
    if (script) return script(connection, bytes);
    received += AsText(bytes);
    return {bytes.size(), 0};
  }
  void OnDrained(Connection& connection) override {
    ++drained;
    if (on_drained) on_drained(connection);
  }
  bool OnStop(Connection&) override { return outstays_stop; }
  void OnClosed(Connection& connection, CloseCause cause) override {
    ++closed_calls;
    closed = cause;
    if (on_closed) on_closed(connection);
  }

  OnBytesScript script;
  bool outstays_stop = false;
  std::function<void(Connection&)> on_drained;
  std::function<void(Connection&)> on_closed;
  std::string received;
  int deliveries = 0;
  int drained = 0;
  int closed_calls = 0;
  std::optional<CloseCause> closed;
};

// One connection: its handler, its far end, and the connection while it lives.
struct Link {
  TestHandler handler;
  std::optional<TestSocket> far;
  Connection* connection = nullptr;
  ConnectionHandle handle;
};

class ReactorTest : public ::testing::Test, private HandlerFactory {
 protected:
  explicit ReactorTest(ReactorOptions options = {}) : reactor_(0, options) {}

  Link* Connect(std::pair<std::unique_ptr<Pipe>, TestSocket> ends = ConnectedPair()) {
    links_.push_back(std::make_unique<Link>());
    Link* link = links_.back().get();
    auto [pipe, far] = std::move(ends);
    link->far.emplace(std::move(far));
    next_handler_ = &link->handler;
    link->connection = reactor_.Adopt(std::move(pipe), PeerAddress(), *this);
    link->handle = link->connection->handle();
    return link;
  }

  // Turns until `fact` holds. False when it does not within the deadline.
  bool TurnUntil(const std::function<bool()>& fact) {
    const auto deadline = std::chrono::steady_clock::now() + kDeadline;
    while (!fact()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      reactor_.RunTurn(1);
    }
    return true;
  }
  void Turn(int times = 1) {
    for (int i = 0; i < times; ++i) reactor_.RunTurn(0);
  }
  // Sends all of `bytes`, turning while the socket is full.
  bool SendAll(Link& link, std::string_view bytes) {
    return TurnUntil([&] {
      bytes.remove_prefix(link.far->Send(bytes));
      return bytes.empty();
    });
  }
  // Receives until the far end has seen the end of the stream or a reset.
  std::string ReceiveToEnd(Link& link) {
    std::string all;
    TurnUntil([&] {
      all += link.far->Receive();
      return link.far->ended() || link.far->broken();
    });
    return all;
  }
  std::int64_t partial_bytes() const { return reactor_.counters().partial_input_bytes.Value(); }
  std::int64_t output_bytes() const { return reactor_.counters().output_bytes.Value(); }
  std::int64_t connections() const { return reactor_.counters().connections.Value(); }

 private:
  std::vector<std::unique_ptr<Link>> links_;  // Outlive the reactor, which tells their handlers.

 protected:
  Reactor reactor_;

 private:
  Handler* MakeHandler(Connection& connection) override {
    (void)connection;
    return next_handler_;
  }
  Handler* next_handler_ = nullptr;
};

// Units of a four-byte length (big endian, of what follows) and that many bytes.
inline std::string Unit(std::string_view payload) {
  const auto size = static_cast<std::uint32_t>(payload.size());
  std::string unit;
  for (int shift = 24; shift >= 0; shift -= 8) unit += static_cast<char>(size >> shift & 0xff);
  return unit.append(payload);
}

// Takes the units in `bytes` apart; `on_unit` gets each payload and says whether to go on.
inline InputResult ParseUnits(std::span<const std::uint8_t> bytes,
                              const std::function<bool(std::span<const std::uint8_t>)>& on_unit) {
  std::size_t at = 0;
  while (bytes.size() - at >= 4) {
    const std::size_t size = std::size_t{bytes[at]} << 24 | std::size_t{bytes[at + 1]} << 16 |
                             std::size_t{bytes[at + 2]} << 8 | bytes[at + 3];
    if (bytes.size() - at < 4 + size) return {at, 4 + size};
    at += 4 + size;
    if (!on_unit(bytes.subspan(at - size, size))) break;
  }
  return {at, 0};
}

// Waits for what another thread brings about. False at the deadline.
inline bool Until(const std::function<bool()>& fact) {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  while (!fact()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace tern::net
