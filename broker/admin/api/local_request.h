// Whether a request comes from this machine, as far as its headers tell. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace tern::admin {

// "localhost" or a loopback address, with or without a port.
[[nodiscard]] bool IsLocalHost(std::string_view host);

// Whether the headers (name and value) show a reverse proxy, unless they also name its client and
// every address and host in them is local. A proxy that adds no header cannot be detected.
[[nodiscard]] bool IsForwardedFromElsewhere(
    std::span<const std::pair<std::string, std::string>> headers);

}  // namespace tern::admin
