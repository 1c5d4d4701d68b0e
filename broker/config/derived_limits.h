// Defaults that depend on other settings: storage buffers, retained messages and durable queues.
#pragma once

#include "broker/config/load.h"

namespace tern::config {

// Lowers the storage buffers that are not set to their share of the memory budget, and warns if
// those that are set leave too little of it.
void DeriveStorageBuffers(Loaded& loaded);

// Lowers mqtt.retain_max_bytes, if it is not set, to what the memory budget can hold.
void DeriveRetainedLimit(Loaded& loaded);

// Warns if the memory budget is too small for an idle node, or for the default queue of a
// subscriber that stops reading. That default cannot follow the budget, because log entries from
// before format 6 are replayed with it. Must run after the limits of a connection are final.
void CheckMemoryBudget(Loaded& loaded);

// Resolves mqtt.durable_queue_messages and mqtt.durable_queue_bytes where they are 0. Must run
// before any derived value of mqtt.max_queued_bytes is recorded in `loaded.origins`.
void DeriveDurableQueueLimits(Loaded& loaded);

}  // namespace tern::config
