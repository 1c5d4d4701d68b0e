// The header of the PROXY protocol, versions 1 and 2, with which a load balancer says whom a
// connection really comes from. Bytes in, an address or a named fault out; no state.
//
// Source: "The PROXY protocol", versions 1 & 2, of HAProxy (proxy-protocol.txt, 2020/03/05).
//
//   version 1   "PROXY TCP4 192.0.2.1 192.0.2.2 1234 1883\r\n", at most 107 bytes
//   version 2   12 bytes of signature, version and command, family, length of the rest, addresses,
//               TLVs
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "broker/net/address.h"

namespace tern::net {

struct ProxyHeader {
  enum class Status : std::uint8_t { kIncomplete, kComplete, kMalformed };
  enum class Certificate : std::uint8_t { kNone, kUnverified, kVerified };

  Status status = Status::kIncomplete;
  std::size_t bytes = 0;  // kComplete: so long is the header.
  // kComplete: the client. Nothing when the balancer speaks for itself (LOCAL, UNKNOWN) or of a
  // family without addresses: then the connection's own peer counts.
  std::optional<PeerAddress> client;
  std::string_view fault;  // kMalformed: a string literal.
  // What the client has shown to a balancer that ends TLS.
  Certificate certificate = Certificate::kNone;
  // kVerified: points into the header. Empty unless there is exactly one that can be a user name.
  std::string_view common_name;
};

// How a listener uses that certificate. By default it is ignored.
struct ProxyCertificateRules {
  bool is_required : 1 = false;
  bool names_user : 1 = false;
};

// A header longer than this, TLVs included, is refused; HAProxy's own stay below 600.
inline constexpr std::size_t kProxyHeaderBytesMax = 4096;

// `bytes` begins with the header and may be of any length.
[[nodiscard]] ProxyHeader ParseProxyHeader(std::span<const std::uint8_t> bytes);

}  // namespace tern::net
