#include "broker/session/presence.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace tern::session {
namespace {

constexpr std::array<std::string_view, 11> kDisconnectReasonNames = {
    "unknown",        "disconnect",     "connection_lost", "keep_alive_timeout",
    "taken_over",     "node_lost",      "server_shutdown", "kicked",
    "not_authorized", "protocol_error", "server_error"};
static_assert(kDisconnectReasonNames.size() == static_cast<std::size_t>(kLastDisconnectReason) + 1);

bool MatchesClientPattern(std::string_view pattern, std::string_view text) {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, star))) return false;
  text.remove_prefix(star);
  pattern.remove_prefix(star + 1);
  // The earliest match of each inner part leaves the most for the rest: no backtracking.
  while ((star = pattern.find('*')) != std::string_view::npos) {
    const std::size_t found = text.find(pattern.substr(0, star));
    if (found == std::string_view::npos) return false;
    text.remove_prefix(found + star);
    pattern.remove_prefix(star + 1);
  }
  return text.ends_with(pattern);
}

}  // namespace

std::string_view GetReasonName(DisconnectReason reason) {
  return kDisconnectReasonNames[static_cast<std::size_t>(reason)];
}

DisconnectReason ClassifyClose(mqtt::Reason reason) {
  switch (reason) {
    case mqtt::Reason::kUnspecifiedError:
      return DisconnectReason::kConnectionLost;
    case mqtt::Reason::kKeepAliveTimeout:
      return DisconnectReason::kKeepAliveTimeout;
    case mqtt::Reason::kSessionTakenOver:
      return DisconnectReason::kTakenOver;
    case mqtt::Reason::kServerShuttingDown:
    case mqtt::Reason::kUseAnotherServer:
      return DisconnectReason::kServerShutdown;
    case mqtt::Reason::kAdministrativeAction:
      return DisconnectReason::kKicked;
    case mqtt::Reason::kNotAuthorized:
    case mqtt::Reason::kBadUserNameOrPassword:
    case mqtt::Reason::kBanned:
      return DisconnectReason::kNotAuthorized;
    case mqtt::Reason::kServerUnavailable:
    case mqtt::Reason::kServerBusy:
    case mqtt::Reason::kImplementationSpecificError:
    case mqtt::Reason::kQuotaExceeded:
      return DisconnectReason::kServerError;
    default:
      return DisconnectReason::kProtocolError;
  }
}

bool MatchesAnyPattern(std::span<const std::string> patterns, std::string_view client_id) {
  return std::ranges::any_of(patterns, [client_id](const std::string& pattern) {
    return MatchesClientPattern(pattern, client_id);
  });
}

}  // namespace tern::session
