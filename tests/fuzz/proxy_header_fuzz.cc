// The first bytes of a connection from a load balancer.
//
// Demands: the answer for a prefix agrees with the answer for the whole (incomplete stays possible,
// a fault stays a fault, a complete header has the same length and client whatever follows).
#include <cstddef>
#include <cstdint>

#include "broker/net/proxy_header.h"
#include "tests/fuzz/expect.h"

using tern::fuzz::Expect;
using tern::net::ParseProxyHeader;
using tern::net::ProxyHeader;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ProxyHeader whole = ParseProxyHeader({data, size});
  if (whole.status == ProxyHeader::Status::kComplete) {
    Expect(whole.bytes <= size, "a header is not longer than the bytes");
    if (whole.client) Expect(!whole.client->ToString().empty(), "a client has a text");
  }
  for (const char c : whole.common_name) {
    Expect(whole.certificate == ProxyHeader::Certificate::kVerified, "a name is verified");
    Expect(static_cast<unsigned char>(c) >= 0x20, "a name has no control character");
  }
  bool decided = false;
  for (std::size_t n = 0; n <= size && n <= 600; ++n) {
    const ProxyHeader part = ParseProxyHeader({data, n});
    if (part.status == ProxyHeader::Status::kIncomplete) {
      Expect(!decided, "what was decided stays decided");
      continue;
    }
    decided = true;
    Expect(part.status == whole.status, "more bytes change nothing");
    if (part.status == ProxyHeader::Status::kComplete) {
      Expect(part.bytes == whole.bytes && part.bytes <= n, "the length is that of the header");
      Expect(part.certificate == whole.certificate && part.common_name == whole.common_name,
             "the certificate comes from the header alone");
    }
  }
  return 0;
}
