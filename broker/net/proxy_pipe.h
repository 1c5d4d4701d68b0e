// A socket whose peer is a load balancer: the PROXY header in front is taken off, and the client
// that it names counts as the peer. After Open() it is a TcpPipe and nothing else.
//
// The header is looked at without being taken (MSG_PEEK) until it is complete, so not one byte
// behind it is read and nothing has to be kept.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "broker/net/address.h"
#include "broker/net/network.h"
#include "broker/net/proxy_header.h"
#include "broker/net/tcp_pipe.h"

namespace tern::net {

class ProxyPipe final : public TcpPipe {
 public:
  // `from`: the networks that may send a header; outlives the pipe.
  ProxyPipe(int fd, const PeerAddress& peer, std::span<const Network> from,
            ProxyCertificateRules rules = {}) noexcept
      : TcpPipe(fd), peer_(peer), rules_(rules), trusted_(AnyContains(from, peer)) {}

  IoResult Open() override;
  [[nodiscard]] std::string_view trouble() const override { return trouble_; }
  void Describe(TransportFacts& facts) const override;

 private:
  IoResult Refuse(const char* why) noexcept;
  IoResult TakeCertificate(const ProxyHeader& header);

  PeerAddress peer_;
  const ProxyCertificateRules rules_;
  const bool trusted_ : 1;
  bool done_ : 1 = false;
  const char* trouble_ = "";
  std::unique_ptr<const std::string> user_name_;
};

}  // namespace tern::net
