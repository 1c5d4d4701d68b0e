#include "broker/admission/allocator.h"

#ifdef TERN_JEMALLOC

#include <jemalloc/jemalloc.h>

#include <string>

// jemalloc reads this before main(); the environment variable MALLOC_CONF overrides it.
//   - One background thread returns pages that have been free for half a second, so reactors make
//     no system call for that.
//   - Blocks of 1 MiB or more are returned as soon as they are freed.
const char* malloc_conf =
    "background_thread:true,max_background_threads:1,dirty_decay_ms:500,muzzy_decay_ms:0,"
    "oversize_threshold:1048576";

void tern::admission::ReleaseFreePages() {
  const std::string purge_all = "arena." + std::to_string(MALLCTL_ARENAS_ALL) + ".purge";
  ::mallctl(purge_all.c_str(), nullptr, nullptr, nullptr, 0);
}

#else

void tern::admission::ReleaseFreePages() {}

#endif
