// For libraries that are preloaded into a program and stand between it and the C library.
#pragma once

#include <dlfcn.h>

#include <atomic>

namespace tern {

// The function of this name that `kOurs` stands in for. Any thread. Without a guard for its first
// use: that would wait on a futex, which may be stood in for, too.
template <auto& kOurs>
auto Next(const char* name) {
  static constinit std::atomic<void*> next = nullptr;
  if (next == nullptr) next = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<decltype(&kOurs)>(next.load());
}

}  // namespace tern
