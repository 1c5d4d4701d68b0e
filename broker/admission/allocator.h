// The process's memory allocator: jemalloc, except under a sanitizer. See README.md.
#pragma once

namespace tern::admission {

// Returns all free pages to the kernel now, instead of within the decay time. Any thread.
void ReleaseFreePages();

}  // namespace tern::admission
