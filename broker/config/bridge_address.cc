#include "broker/config/bridge_address.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/config/field.h"

namespace tern::config {
namespace {

struct UrlScheme {
  std::string_view name;
  std::uint16_t port;
  bool tls;
  bool websocket;
};

constexpr std::array kUrlSchemes{
    UrlScheme{"mqtt", 1883, false, false}, UrlScheme{"tcp", 1883, false, false},
    UrlScheme{"mqtts", 8883, true, false}, UrlScheme{"ssl", 8883, true, false},
    UrlScheme{"tls", 8883, true, false},   UrlScheme{"ws", 80, false, true},
    UrlScheme{"wss", 443, true, true}};

std::string ToLowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

// Parses HOST[:PORT]. Without a port, `address` keeps the one it has.
std::optional<std::string> ParseUrlAuthority(std::string_view text, BridgeAddress& address) {
  if (text.starts_with('[')) {
    const std::size_t close = text.find(']');
    if (close == std::string_view::npos) return "expected ']' after the IPv6 address";
    address.host = ToLowerCase(text.substr(1, close - 1));
    if (!address.host.contains(':') || !IsNumericAddress(address.host)) {
      return "expected an IPv6 address in the brackets";
    }
    text.remove_prefix(close + 1);
  } else {
    if (std::ranges::count(text, ':') > 1) {
      return "put an IPv6 address in brackets, for example mqtt://[2001:db8::1]:1883";
    }
    address.host = ToLowerCase(text.substr(0, text.find(':')));
    if (!IsHostName(address.host)) return "expected a host name or an IP address";
    text.remove_prefix(address.host.size());
  }
  if (text.empty()) return std::nullopt;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data() + 1, end, address.port);
  if (text.front() != ':' || error != std::errc{} || rest != end || address.port == 0) {
    return "expected ':' and a port from 1 to 65535 after the host";
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> ParseBridgeAddress(std::string_view url, BridgeAddress& address) {
  // The path goes into an HTTP request line as it is.
  if (!std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~' && c != '#'; })) {
    return "a URL cannot contain spaces, '#', control or non-ASCII characters; percent-encode them";
  }
  std::string_view rest = url;
  std::string scheme_name = "mqtt";
  if (const std::size_t end = url.find("://"); end != std::string_view::npos) {
    scheme_name = ToLowerCase(url.substr(0, end));
    rest.remove_prefix(end + 3);
  }
  const auto scheme = std::ranges::find(kUrlSchemes, scheme_name, &UrlScheme::name);
  if (scheme == kUrlSchemes.end()) return "expected the scheme mqtt, mqtts, ws or wss";

  const std::string_view authority = rest.substr(0, rest.find_first_of("/?"));
  if (authority.contains('@')) {
    return "a URL cannot contain credentials; use user_name and password_file";
  }
  BridgeAddress parsed;
  parsed.url = url;
  parsed.port = scheme->port;
  parsed.tls = scheme->tls;
  parsed.websocket = scheme->websocket;
  if (auto problem = ParseUrlAuthority(authority, parsed)) return problem;

  const std::string_view path = rest.substr(authority.size());
  if (parsed.websocket) {
    if (!path.starts_with('/')) parsed.path = "/mqtt";
    parsed.path += path;
  } else if (!path.empty() && path != "/") {
    return "only ws and wss URLs can have a path";
  }
  address = std::move(parsed);
  return std::nullopt;
}

std::string RedactCredentials(std::string_view url) {
  const std::size_t at = url.rfind('@');
  if (at == std::string_view::npos) return std::string(url);
  const std::size_t scheme_end = url.substr(0, at).find("://");
  const std::size_t begin = scheme_end == std::string_view::npos ? 0 : scheme_end + 3;
  return std::string(url.substr(0, begin)).append("***").append(url.substr(at));
}

}  // namespace tern::config
