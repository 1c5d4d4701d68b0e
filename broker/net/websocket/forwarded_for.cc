#include "broker/net/websocket/forwarded_for.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <optional>
#include <string>

namespace tern::net::websocket {
namespace {

// "192.0.2.1", "192.0.2.1:4711", "2001:db8::1", "[2001:db8::1]" or "[2001:db8::1]:4711".
std::optional<PeerAddress> ParseForwardedAddress(std::string_view entry) {
  std::uint16_t port = 0;
  const std::size_t colon = entry.rfind(':');
  const bool bracketed = entry.starts_with('[');
  if (colon != std::string_view::npos &&
      (bracketed ? entry[colon - 1] == ']' : colon == entry.find(':'))) {
    const char* const end = entry.data() + entry.size();
    const auto parsed = std::from_chars(entry.data() + colon + 1, end, port);
    if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
    entry = entry.substr(0, colon);
  }
  if (bracketed) {
    if (!entry.ends_with(']')) return std::nullopt;
    entry = entry.substr(1, entry.size() - 2);
  }
  if (entry.contains('\0')) return std::nullopt;
  const std::string host(entry);
  sockaddr_storage address{};
  if (sockaddr_in v4{}; !bracketed && ::inet_pton(AF_INET, host.c_str(), &v4.sin_addr) == 1) {
    v4.sin_family = AF_INET;
    v4.sin_port = htons(port);
    std::memcpy(&address, &v4, sizeof(v4));
  } else if (sockaddr_in6 v6{}; ::inet_pton(AF_INET6, host.c_str(), &v6.sin6_addr) == 1) {
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(port);
    std::memcpy(&address, &v6, sizeof(v6));
  } else {
    return std::nullopt;
  }
  return PeerAddress(address);
}

// Removes the last element of a comma-separated list and returns it without surrounding spaces.
std::string_view PopListElement(std::string_view& list) {
  const std::size_t comma = list.rfind(',');
  const bool is_only = comma == std::string_view::npos;
  std::string_view element = is_only ? list : list.substr(comma + 1);
  list = list.substr(0, is_only ? 0 : comma);
  element.remove_prefix(std::min(element.find_first_not_of(" \t"), element.size()));
  return element.substr(0, element.find_last_not_of(" \t") + 1);
}

}  // namespace

PeerAddress FindForwardedClient(std::span<const HttpField> fields, const PeerAddress& peer,
                                std::span<const Network> trusted) {
  PeerAddress client = peer;
  for (auto field = fields.rbegin(); field != fields.rend(); ++field) {
    if (!EqualIgnoringCase(field->name, "X-Forwarded-For")) continue;
    for (std::string_view list = field->value; !list.empty();) {
      if (!AnyContains(trusted, client)) return client;
      const std::string_view entry = PopListElement(list);
      if (entry.empty()) continue;
      const std::optional<PeerAddress> address = ParseForwardedAddress(entry);
      if (!address) return client;
      client = *address;
    }
  }
  return client;
}

}  // namespace tern::net::websocket
