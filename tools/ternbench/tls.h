// The client's side of TLS, as far as a load generator needs it: full or resumed handshakes,
// and bytes in the manner of send() and recv().
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tools/ternbench/settings.h"

namespace tern::bench {

// What all connections of one thread share. Throws std::runtime_error when a file cannot be used.
class TlsContext {
 public:
  explicit TlsContext(const TlsSettings& settings);
  ~TlsContext();

 private:
  friend class TlsStream;
  struct Free {
    void operator()(void* context) const noexcept;
  };
  struct FreeSession {
    void operator()(void* session) const noexcept;
  };
  std::unique_ptr<void, Free> context_;
  mutable std::vector<std::unique_ptr<void, FreeSession>> sessions_;  // of closed connections
  bool resume_;
  std::string server_name_;
};

// One connection's; belongs to the descriptor, which it does not close.
class TlsStream {
 public:
  TlsStream(const TlsContext& context, int fd);
  ~TlsStream();

  enum class Step { kDone, kWantRead, kWantWrite, kFailed };
  // Goes on with the handshake.
  Step Handshake();
  // With --tls-resume, leaves the session to a later connection. Call it last.
  void SaveSession();
  // After kFailed.
  [[nodiscard]] const std::string& Why() const noexcept { return why_; }

  // As send() and recv(): -1 and errno (EAGAIN, or EPROTO for what is no TLS), 0 for the end.
  ssize_t Send(const std::uint8_t* bytes, std::size_t size);
  ssize_t Receive(std::uint8_t* into, std::size_t size);
  // The last Receive() filled its buffer and there may be more, which no event will tell.
  [[nodiscard]] bool HasMore() const noexcept { return has_more_; }

 private:
  ssize_t Failed(int returned);

  struct Free {
    void operator()(void* stream) const noexcept;
  };
  const TlsContext& context_;
  std::unique_ptr<void, Free> stream_;
  std::string why_;
  bool has_more_ = false;
  bool offered_ticket_ = false;
};

}  // namespace tern::bench
