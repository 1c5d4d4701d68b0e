#include "broker/net/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/un.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <stdexcept>

namespace tern::net {
namespace {

constexpr std::array<std::uint8_t, 12> kMappedPrefix = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

}  // namespace

PeerAddress::PeerAddress(const sockaddr_storage& address) noexcept {
  if (address.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address);
    std::copy(kMappedPrefix.begin(), kMappedPrefix.end(), bytes_.begin());
    std::memcpy(bytes_.data() + kMappedPrefix.size(), &v4.sin_addr, sizeof(v4.sin_addr));
    port_ = ntohs(v4.sin_port);
    kind_ = Kind::kIp;
  } else if (address.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address);
    std::memcpy(bytes_.data(), &v6.sin6_addr, sizeof(v6.sin6_addr));
    port_ = ntohs(v6.sin6_port);
    kind_ = Kind::kIp;
  }
}

bool PeerAddress::is_v4() const noexcept {
  return std::equal(kMappedPrefix.begin(), kMappedPrefix.end(), bytes_.begin());
}

bool PeerAddress::is_loopback() const noexcept {
  if (is_unix()) return true;
  if (!known()) return false;
  if (is_v4()) return bytes_[kMappedPrefix.size()] == 127;
  in6_addr address{};
  std::memcpy(&address, bytes_.data(), sizeof(address));
  return IN6_IS_ADDR_LOOPBACK(&address) != 0;
}

std::string PeerAddress::Host() const {
  if (!known()) return is_unix() ? "unix" : "unknown";
  std::array<char, INET6_ADDRSTRLEN> text{};
  const int family = is_v4() ? AF_INET : AF_INET6;
  const std::uint8_t* from = is_v4() ? bytes_.data() + kMappedPrefix.size() : bytes_.data();
  ::inet_ntop(family, from, text.data(), text.size());
  return text.data();
}

std::string PeerAddress::ToString() const {
  if (!known()) return Host();
  const std::string host = is_v4() ? Host() : '[' + Host() + ']';
  return host + ':' + std::to_string(port_);
}

BindAddress ParseBindAddress(std::string_view bind) {
  const auto wrong = [&](const char* why) {
    return std::invalid_argument("bind \"" + std::string(bind) + "\": " + why);
  };
  constexpr std::string_view kUnix = "unix:";
  if (bind.starts_with(kUnix)) {
    BindAddress address;
    address.unix_path = bind.substr(kUnix.size());
    if (address.unix_path.empty()) throw wrong("expected a path after unix:");
    if (address.unix_path.size() >= sizeof(sockaddr_un::sun_path)) {
      throw wrong("a Unix domain socket path must not exceed 107 bytes");
    }
    return address;
  }
  const std::size_t colon = bind.rfind(':');
  if (colon == std::string_view::npos) throw wrong("expected host:port");
  BindAddress address;
  const std::string_view port = bind.substr(colon + 1);
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), address.port);
  if (error != std::errc{} || end != port.data() + port.size()) {
    throw wrong("the port must be a number from 0 to 65535");
  }
  std::string_view host = bind.substr(0, colon);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) throw wrong("expected ] before the port");
    host = host.substr(1, host.size() - 2);
    if (host.empty()) throw wrong("no address between [ and ]");
  } else if (host.find(':') != std::string_view::npos) {
    throw wrong("an IPv6 address must be enclosed in [ and ]");
  }
  if (host != "*") address.host = host;
  return address;
}

}  // namespace tern::net
