// What a bridge adds to the claim of its durable session, `$bridge/NAME`.
//
// Such a claim takes the session over only from a connection of the same reactor. Its owner is
// therefore the one node that runs the bridge. With a clean start, which a restore and
// `queue.keep_offline: false` ask for, it takes the session over from any connection.
#pragma once

#include <cstdint>

#include "broker/config/bridge_settings.h"

namespace tern::session {

struct BridgeClaim {
  config::BridgeQueue queue;     // replaces the queue limits of `mqtt`
  std::uint64_t definition = 0;  // a hash, to detect nodes whose files differ

  bool operator==(const BridgeClaim&) const = default;
};

}  // namespace tern::session
