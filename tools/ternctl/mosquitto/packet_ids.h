// Chooses which unfinished QoS 2 deliveries keep their packet identifiers in an import.
//
// The broker derives an identifier from a message's position in the queue, and skips positions to
// reach a given one (replica::SessionImport). That works for identifiers of session::kQueueNumbered
// that rise through less than one cycle, and only in the first request of a session.
#pragma once

#include <cstddef>
#include <vector>

#include "tools/ternctl/mosquitto/database.h"

namespace tern::ctl::mosquitto {

// Clears the packet identifiers that the broker is to choose. A delivery with Stage::kReceived that
// loses its identifier becomes Stage::kSent: its message must be sent again, because the client may
// hold it back until the PUBREL. Returns the number of QoS 2 messages that may now arrive twice.
//
// `may_keep`: false for a queue that is appended to an existing one.
std::size_t AssignPacketIds(const Database& database, bool may_keep, std::vector<Delivery>& queue);

}  // namespace tern::ctl::mosquitto
