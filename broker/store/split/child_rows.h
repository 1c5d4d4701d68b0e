// Copies the first state of a new shard out of the rows of its frozen parent.

#pragma once

#include <atomic>
#include <cstdint>

#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

// The sessions that move, with all that is theirs, and the parent's clocks, limits and
// deduplication marks. Fails unless `parent` is frozen for this child. Waits for the disk.
Status CopyChildRows(std::uint32_t child, table::Export& parent, table::Import& rows,
                     const std::atomic<bool>& is_cancelled);

}  // namespace tern::replica
