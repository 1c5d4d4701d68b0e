#include "broker/net/proxy_header.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <string>

#include "broker/mqtt/utf8.h"

namespace tern::net {
namespace {

using Bytes = std::span<const std::uint8_t>;
using Status = ProxyHeader::Status;

constexpr std::array<std::uint8_t, 12> kSignature = {0x0d, 0x0a, 0x0d, 0x0a, 0x00, 0x0d,
                                                     0x0a, 0x51, 0x55, 0x49, 0x54, 0x0a};
constexpr std::size_t kFixedBytes = 16;     // Of version 2.
constexpr std::size_t kTextBytesMax = 107;  // Of version 1, section 2.1.
constexpr std::string_view kText = "PROXY ";

ProxyHeader Malformed(std::string_view fault) {
  ProxyHeader header;
  header.status = Status::kMalformed;
  header.fault = fault;
  return header;
}

ProxyHeader Complete(std::size_t bytes, std::optional<PeerAddress> client = std::nullopt) {
  ProxyHeader header;
  header.status = Status::kComplete;
  header.bytes = bytes;
  header.client = client;
  return header;
}

// Whether `bytes` and `beginning` agree as far as both go.
bool MayBeginWith(Bytes bytes, Bytes beginning) {
  const std::size_t n = std::min(bytes.size(), beginning.size());
  return std::equal(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(n),
                    beginning.begin());
}

PeerAddress AddressOf(int family, const void* address, std::uint16_t port_network_order) {
  sockaddr_storage storage{};
  storage.ss_family = static_cast<sa_family_t>(family);
  if (family == AF_INET) {
    auto& v4 = reinterpret_cast<sockaddr_in&>(storage);
    std::memcpy(&v4.sin_addr, address, sizeof(v4.sin_addr));
    v4.sin_port = port_network_order;
  } else {
    auto& v6 = reinterpret_cast<sockaddr_in6&>(storage);
    std::memcpy(&v6.sin6_addr, address, sizeof(v6.sin6_addr));
    v6.sin6_port = port_network_order;
  }
  return PeerAddress(storage);
}

// The next word of a line of words with one blank between them; the rest stays in `line`.
std::string_view TakeWord(std::string_view& line) {
  const std::size_t blank = line.find(' ');
  const std::string_view word = line.substr(0, blank);
  line = blank == std::string_view::npos ? std::string_view() : line.substr(blank + 1);
  return word;
}

bool ParsePort(std::string_view text, std::uint16_t& port) {
  if (text.size() > 1 && text.front() == '0') return false;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc{} && end == text.data() + text.size();
}

// "TCP4 192.0.2.1 192.0.2.2 1234 1883" [section 2.1].
ProxyHeader ParseText(std::string_view line, std::size_t bytes) {
  const std::string_view protocol = TakeWord(line);
  // What follows UNKNOWN is to be ignored.
  if (protocol == "UNKNOWN") return Complete(bytes);
  int family = 0;
  if (protocol == "TCP4") family = AF_INET;
  if (protocol == "TCP6") family = AF_INET6;
  if (family == 0) return Malformed("proxy: v1 protocol must be TCP4, TCP6 or UNKNOWN");
  const std::string source(TakeWord(line));
  const std::string destination(TakeWord(line));
  const std::string_view source_port = TakeWord(line);
  const std::string_view destination_port = line;
  std::array<std::uint8_t, sizeof(in6_addr)> address{};
  std::array<std::uint8_t, sizeof(in6_addr)> ignored{};
  std::uint16_t port = 0;
  std::uint16_t ignored_port = 0;
  if (::inet_pton(family, source.c_str(), address.data()) != 1 ||
      ::inet_pton(family, destination.c_str(), ignored.data()) != 1) {
    return Malformed("proxy: invalid address in v1 header");
  }
  if (!ParsePort(source_port, port) || !ParsePort(destination_port, ignored_port)) {
    return Malformed("proxy: invalid port in v1 header");
  }
  return Complete(bytes, AddressOf(family, address.data(), htons(port)));
}

ProxyHeader ParseVersion1(Bytes bytes) {
  const std::string_view text(reinterpret_cast<const char*>(bytes.data()),
                              std::min(bytes.size(), kTextBytesMax));
  const std::size_t end = text.find('\r');
  if (end == std::string_view::npos || end + 1 == text.size()) {
    if (text.size() == kTextBytesMax) return Malformed("proxy: v1 header is too long");
    return {};
  }
  if (text[end + 1] != '\n') return Malformed("proxy: v1 header must end in CR LF");
  // inet_pton() would stop at it and take what comes before for the whole.
  if (text.substr(0, end).find('\0') != std::string_view::npos) {
    return Malformed("proxy: NUL byte in v1 header");
  }
  return ParseText(text.substr(kText.size(), end - kText.size()), end + 2);
}

// The value of the only TLV of that type. Empty if there are several, or if the list is truncated.
Bytes FindTlv(Bytes list, std::uint8_t type) {
  Bytes value;
  int count = 0;
  while (list.size() >= 3) {
    const std::size_t size = std::size_t{list[1]} << 8 | list[2];
    if (size > list.size() - 3) return {};
    if (list[0] == type && ++count == 1) value = list.subspan(3, size);
    list = list.subspan(3 + size);
  }
  return count == 1 && list.empty() ? value : Bytes();
}

// PP2_TYPE_SSL: a byte of flags, four with the result of the verification, and further TLVs.
ProxyHeader AddCertificate(ProxyHeader header, Bytes tlvs) {
  constexpr std::uint8_t kSslType = 0x20;
  constexpr std::uint8_t kCommonNameType = 0x22;
  constexpr unsigned kUsesTls = 0x01;
  constexpr unsigned kHasCertificate = 0x06;  // on this connection, or in the resumed session
  const Bytes ssl = FindTlv(tlvs, kSslType);
  if (ssl.size() < 5 || (ssl[0] & kUsesTls) == 0 || (ssl[0] & kHasCertificate) == 0) return header;
  header.certificate = ProxyHeader::Certificate::kUnverified;
  if ((ssl[1] | ssl[2] | ssl[3] | ssl[4]) != 0) return header;
  header.certificate = ProxyHeader::Certificate::kVerified;
  const Bytes name = FindTlv(ssl.subspan(5), kCommonNameType);
  const std::string_view text(reinterpret_cast<const char*>(name.data()), name.size());
  const auto is_control = [](std::uint8_t c) { return c < 0x20 || c == 0x7f; };
  if (name.size() <= 1024 && std::ranges::none_of(name, is_control) && mqtt::ValidUtf8(text))
    header.common_name = text;
  return header;
}

ProxyHeader ParseVersion2(Bytes bytes) {
  if (bytes.size() > kSignature.size() && bytes[12] >> 4 != 2) {
    return Malformed("proxy: unsupported version; expected 1 or 2");
  }
  if (bytes.size() < kFixedBytes) return {};
  const unsigned command = bytes[12] & 0x0fU;
  const unsigned family = bytes[13] >> 4;
  const unsigned protocol = bytes[13] & 0x0fU;
  const std::size_t length = std::size_t{bytes[14]} << 8 | bytes[15];
  const std::size_t whole = kFixedBytes + length;
  if (command > 1) return Malformed("proxy: unknown command; expected LOCAL or PROXY");
  if (family > 3 || protocol > 2) return Malformed("proxy: invalid address family or protocol");
  if (whole > kProxyHeaderBytesMax) return Malformed("proxy: header exceeds 4096 bytes");
  constexpr std::array<std::size_t, 4> kAddressBytes = {0, 12, 36, 216};
  if (command == 1 && length < kAddressBytes[family]) {
    return Malformed("proxy: header is too short for its addresses");
  }
  if (bytes.size() < whole) return {};
  // LOCAL: the balancer's own connection, e.g. a health check; what else it says is ignored.
  if (command == 0) return Complete(whole);
  const std::uint8_t* addresses = bytes.data() + kFixedBytes;
  const Bytes tlvs = bytes.first(whole).subspan(kFixedBytes + kAddressBytes[family]);
  std::uint16_t port = 0;
  switch (family) {
    case 1:
      if (protocol != 1) return Malformed("proxy: transport protocol is not STREAM");
      std::memcpy(&port, addresses + 8, sizeof(port));
      return AddCertificate(Complete(whole, AddressOf(AF_INET, addresses, port)), tlvs);
    case 2:
      if (protocol != 1) return Malformed("proxy: transport protocol is not STREAM");
      std::memcpy(&port, addresses + 32, sizeof(port));
      return AddCertificate(Complete(whole, AddressOf(AF_INET6, addresses, port)), tlvs);
    case 3:
      return AddCertificate(Complete(whole, PeerAddress::Unix()), tlvs);
    default:
      return Complete(whole);
  }
}

}  // namespace

ProxyHeader ParseProxyHeader(std::span<const std::uint8_t> bytes) {
  if (MayBeginWith(bytes, kSignature)) {
    return bytes.size() < kSignature.size() ? ProxyHeader{} : ParseVersion2(bytes);
  }
  const Bytes text{reinterpret_cast<const std::uint8_t*>(kText.data()), kText.size()};
  if (!MayBeginWith(bytes, text)) return Malformed("proxy: no PROXY header");
  return bytes.size() < text.size() ? ProxyHeader{} : ParseVersion1(bytes);
}

}  // namespace tern::net
