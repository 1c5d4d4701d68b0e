// gRPC 1.51 answers each message with an HTTP/2 window update, which wakes the sender's peer thread
// for nothing. While a stream brings small messages in quick succession, its receiver therefore
// corks the socket (TCP_CORK), and the updates share a packet.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <mutex>
#include <utility>

namespace tern::peer {

class SocketCork {
 public:
  using Clock = std::chrono::steady_clock;

  // Replies to pings wait too, so this is far below their timeout.
  static constexpr auto kHoldMax = std::chrono::milliseconds(50);
  // Half of HTTP/2's default window, so that the sender of small messages never waits.
  static constexpr std::size_t kBytesMax = std::size_t{32} << 10U;
  // So many messages within both limits cork the socket.
  static constexpr std::size_t kMessagesMin = 4;

  // `duplicate` returns a new descriptor of the socket, or -1.
  explicit SocketCork(std::function<int()> duplicate) : duplicate_(std::move(duplicate)) {}
  SocketCork(const SocketCork&) = delete;
  SocketCork& operator=(const SocketCork&) = delete;
  ~SocketCork() { Release(); }

  // True if it has corked the socket. The caller must then call Release() within kHoldMax.
  [[nodiscard]] bool RecordMessage(std::size_t bytes, Clock::time_point now);
  // Sends what was held back. Any thread. `continues`: the next message may cork the socket again.
  void Release(bool continues = false);

 private:
  void Uncork();

  const std::function<int()> duplicate_;
  std::mutex mutex_;
  int fd_ = -1;  // while it is corked
  std::size_t messages_ = 0;
  std::size_t bytes_ = 0;
  Clock::time_point last_message_;
};

}  // namespace tern::peer
