// A set of addresses that begin alike: "10.0.0.0/8", "2001:db8::/32", one address alone, or "unix"
// for everybody behind a Unix domain socket.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "broker/net/address.h"

namespace tern::net {

class Network {
 public:
  // Nothing when the text is none. Bits behind the prefix must be zero, because "10.1.2.3/8" is
  // more often a slip than meant.
  [[nodiscard]] static std::optional<Network> Parse(std::string_view text);

  [[nodiscard]] bool Contains(const PeerAddress& address) const noexcept;

  [[nodiscard]] bool is_unix() const noexcept { return unix_; }
  [[nodiscard]] const std::array<std::uint8_t, 16>& bytes() const noexcept { return bytes_; }
  [[nodiscard]] int prefix_bits() const noexcept { return prefix_bits_; }

 private:
  Network() noexcept = default;

  std::array<std::uint8_t, 16> bytes_{};
  int prefix_bits_ = 0;  // Of the IPv4-mapped form for IPv4.
  bool unix_ = false;
};

[[nodiscard]] inline bool AnyContains(std::span<const Network> networks,
                                      const PeerAddress& address) noexcept {
  for (const Network& network : networks) {
    if (network.Contains(address)) return true;
  }
  return false;
}

}  // namespace tern::net
