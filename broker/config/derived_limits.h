// Defaults that depend on other settings: storage buffers and the queues of durable sessions.
#pragma once

#include "broker/config/load.h"

namespace tern::config {

// Lowers the storage buffers that are not set to their share of the memory budget, and warns if
// those that are set leave too little of it.
void DeriveStorageBuffers(Loaded& loaded);

// Warns if the memory budget is too small for a node, or for the default limits. Those do not
// follow the budget, because a node would then refuse or drop what an earlier version kept.
void CheckMemoryBudget(Loaded& loaded);

// Resolves mqtt.durable_queue_messages and mqtt.durable_queue_bytes where they are 0. Must run
// before any derived value of mqtt.max_queued_bytes is recorded in `loaded.origins`.
void DeriveDurableQueueLimits(Loaded& loaded);

}  // namespace tern::config
