// Answers of the store's leader to another node as bytes (FORMAT.md).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/replica/office/operation_writer.h"
#include "broker/replica/office/store_event.h"
#include "broker/session/store.h"

namespace tern::replica {

// Appends one event. A delivery of `last_message` refers to that one instead of repeating it, and
// any other delivery replaces it. The caller clears it unless both go into one record, in order.
void EncodeEvent(const StoreEvent& event, session::MessageRef& last_message, OperationWriter& out);

// As DecodeRequests().
[[nodiscard]] bool ReadEvents(std::span<const std::uint8_t> bytes, EventSink& events,
                              BodyReceiver* bodies = nullptr);

}  // namespace tern::replica
