// The right to read a stream or join a queue (client_streams.cc).
#pragma once

#include <string_view>

#include "broker/auth/access_decision.h"

namespace tern::session {

// `text` is a subscription that names a stream or queue.
[[nodiscard]] bool HasStreamAccess(const auth::Gate& gate, const auth::Identity& identity,
                                   std::string_view text);

}  // namespace tern::session
