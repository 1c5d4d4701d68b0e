// Answers of the store's leader to another node as bytes (FORMAT.md).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/session/store.h"
#include "broker/store/body/operation_writer.h"
#include "broker/store/protocol/event.h"

namespace tern::replica {

// Appends one event. A delivery of `last_message` refers to that one instead of repeating it, and
// any other delivery replaces it. The caller clears it unless both go into one record, in order.
void EncodeEvent(const Event& event, session::MessageRef& last_message, OperationWriter& out);

// As DecodeRequests().
[[nodiscard]] bool ReadEvents(std::span<const std::uint8_t> bytes, EventSink& events,
                              BodyReceiver* bodies = nullptr);

}  // namespace tern::replica
