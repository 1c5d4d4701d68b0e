#include "broker/admission/allocator.h"

#ifdef TERN_JEMALLOC

#include <jemalloc/jemalloc.h>

#include <cstddef>
#include <cstdint>
#include <string>

// jemalloc reads this before main(); the environment variable MALLOC_CONF overrides it.
//   - One background thread returns pages that have been free for half a second, so reactors make
//     no system call for that.
//   - Blocks of 1 MiB or more are returned as soon as they are freed.
//   - A free range is reused however much larger it is than the request. By default the range that
//     a burst leaves behind is too large for the next burst's buffers.
//   - No transparent huge pages, except where the index asks for them. If the kernel uses them
//     everywhere, as Debian's does, each arena of an idle node takes megabytes.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:500,muzzy_decay_ms:0,"
    "oversize_threshold:1048576,lg_extent_max_active_fit:32,thp:never";

void tern::admission::ReleaseFreePages() {
  const std::string purge_all = "arena." + std::to_string(MALLCTL_ARENAS_ALL) + ".purge";
  ::mallctl(purge_all.c_str(), nullptr, nullptr, nullptr, 0);
}

void tern::admission::DeferPageRelease() {
  unsigned arena = 0;
  std::size_t size = sizeof(arena);
  if (::mallctl("thread.arena", &arena, &size, nullptr, 0) != 0) return;
  // Large blocks are not affected: malloc_conf gives them an arena of their own.
  const std::string name = "arena." + std::to_string(arena) + ".oversize_threshold";
  std::size_t threshold = SIZE_MAX;
  ::mallctl(name.c_str(), nullptr, nullptr, &threshold, sizeof(threshold));
}

void tern::admission::UseShardThreadArena(unsigned shard_thread) {
  unsigned arenas = 0;
  std::size_t size = sizeof(arenas);
  if (::mallctl("opt.narenas", &arenas, &size, nullptr, 0) != 0) return;
  // jemalloc assigns other threads from the first arena on.
  unsigned arena = arenas - 1 - shard_thread % arenas;
  ::mallctl("thread.arena", nullptr, nullptr, &arena, sizeof(arena));
}

#else

void tern::admission::ReleaseFreePages() {}
void tern::admission::DeferPageRelease() {}
void tern::admission::UseShardThreadArena(unsigned /*shard_thread*/) {}

#endif
