#include "broker/net/proxy_pipe.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "broker/net/proxy_header.h"
#include "broker/net/transport_facts.h"

namespace tern::net {

IoResult ProxyPipe::Refuse(const char* why) noexcept {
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
      return Refuse(header.fault.data());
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
  if (rules_.is_required || rules_.names_user) result = TakeCertificate(header);
  done_ = result.status == IoStatus::kOk;
  return result;
}

IoResult ProxyPipe::TakeCertificate(const ProxyHeader& header) {
  if (header.certificate == ProxyHeader::Certificate::kNone) {
    if (!rules_.is_required) return {};
    // The balancer's own health check is not logged.
    return Refuse(header.client ? "proxy: the header reports no client certificate" : "");
  }
  if (header.certificate == ProxyHeader::Certificate::kUnverified) {
    return Refuse("proxy: the load balancer could not verify the client certificate");
  }
  if (!rules_.names_user) return {};
  if (header.common_name.empty()) {
    return Refuse(
        "proxy: the header has no usable common name; HAProxy needs send-proxy-v2-ssl-cn");
  }
  user_name_ = std::make_unique<const std::string>(header.common_name);
  return {};
}

void ProxyPipe::Describe(TransportFacts& facts) const {
  facts.peer = peer_;
  if (user_name_ != nullptr) facts.user_name = *user_name_;
}

}  // namespace tern::net
