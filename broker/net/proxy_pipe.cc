#include "broker/net/proxy_pipe.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "broker/net/proxy_header.h"
#include "broker/net/transport_facts.h"

namespace tern::net {

IoResult ProxyPipe::Refuse(std::string_view why) noexcept {
  trouble_ = why;
  IoResult result;
  result.status = IoStatus::kError;
  result.error = EPROTO;
  return result;
}

IoResult ProxyPipe::Open() {
  if (done_) return {};
  if (!trusted_) return Refuse("proxy: source address is not in proxy_from");
  IoResult result;
  std::array<std::uint8_t, kProxyHeaderBytesMax> bytes;
  const ssize_t n = ::recv(fd(), bytes.data(), bytes.size(), MSG_PEEK);
  if (n < 0) {
    const bool again = errno == EAGAIN || errno == EINTR;
    result.status = again ? IoStatus::kWouldBlock : IoStatus::kReset;
    result.error = errno;
    return result;
  }
  if (n == 0) {
    result.status = IoStatus::kClosed;
    return result;
  }
  const ProxyHeader header = ParseProxyHeader({bytes.data(), static_cast<std::size_t>(n)});
  switch (header.status) {
    case ProxyHeader::Status::kMalformed:
      return Refuse(header.fault);
    case ProxyHeader::Status::kIncomplete:
      // The end behind half a header shows as no event of its own kind: peeking sees the same
      // bytes again. The deadline ends that.
      result.status = IoStatus::kWouldBlock;
      return result;
    case ProxyHeader::Status::kComplete:
      break;
  }
  // These bytes are there, so they all come.
  ::recv(fd(), bytes.data(), header.bytes, 0);
  if (header.client) peer_ = *header.client;
  done_ = true;
  return result;
}

void ProxyPipe::Describe(TransportFacts& facts) const {
  facts.peer = peer_;
}

}  // namespace tern::net
