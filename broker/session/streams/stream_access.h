// Whether a client may read a stream or join a queue. `text` is a subscription that names one.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "broker/auth/access_decision.h"
#include "broker/session/handshake/negotiation.h"
#include "broker/streams/subscription.h"

namespace tern::session {

class Client;

[[nodiscard]] bool HasStreamAccess(const auth::Gate& gate, const auth::Identity& identity,
                                   std::string_view text);

// Also checks the limits, and logs a refusal. `new_feeds` are earlier ones of the same SUBSCRIBE.
[[nodiscard]] std::optional<Refusal> CheckStreamTarget(Client& client,
                                                       const streams::Target& target,
                                                       std::string_view text, mqtt::QoS qos,
                                                       std::size_t new_feeds = 0);

}  // namespace tern::session
