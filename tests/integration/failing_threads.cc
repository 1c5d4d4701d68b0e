// Preloaded into the broker: after TERN_THREADS_ALLOWED threads, pthread_create() fails as it does
// at RLIMIT_NPROC or pids.max. The real limits cannot be used: root is exempt from the first, and
// the second needs a cgroup.
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>

#include "tests/support/interpose.h"

// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*run)(void*), void* argument) noexcept {
  static constinit std::atomic<long> created = 0;
  const char* allowed = std::getenv("TERN_THREADS_ALLOWED");  // NOLINT(concurrency-mt-unsafe)
  if (allowed != nullptr && created++ >= std::strtol(allowed, nullptr, 10)) return EAGAIN;
  return tern::Next<pthread_create>("pthread_create")(thread, attributes, run, argument);
}
