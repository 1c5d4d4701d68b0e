// The process's memory allocator: jemalloc, except under a sanitizer. See README.md.
#pragma once

namespace tern::admission {

// Returns all free pages to the kernel now, instead of within the decay time. Any thread.
void ReleaseFreePages();

// Leaves freed blocks below 1 MiB to the decay time, in the calling thread's arena. By default they
// are returned at once if adjacent ones add up to 1 MiB, and the next burst faults them in again.
void DeferPageRelease();

// Makes the calling thread allocate from the arena of this shard thread. A freed block is reused
// only within its arena, so a shard's state must be loaded into the one that it is changed in.
void UseShardThreadArena(unsigned shard_thread);

}  // namespace tern::admission
