// Answers the CONNECT of a new connection to a drained node with "use another server" (MQTT 3:
// "server unavailable"). The client is not authenticated, and takes over no session.
#pragma once

#include "broker/net/handler.h"
#include "broker/session/sessions.h"

namespace tern::node {

// On the connection's reactor, to which `sessions` belongs. The handler ends with the connection.
[[nodiscard]] net::Handler* MakeDrainRefusal(session::Sessions& sessions,
                                             net::Connection& connection);

}  // namespace tern::node
