// Makes the timed waits of all libraries in the process run on the monotonic clock.
//
// gRPC (through Abseil), librdkafka, RocksDB and jemalloc add a timeout to the wall clock and wait
// until that time. If the clock is set back, the kernel extends the wait by as much. None of them
// has an option against that, so the program defines the three libc functions that they wait in.
// The dynamic linker prefers these, and they pass the kernel a monotonic deadline.
//
// The functions run before main() and inside the allocator: they must not allocate or lock.

#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <threads.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <cstddef>
#include <ctime>

namespace {

using std::chrono::nanoseconds;
using std::chrono::seconds;

// A deadline that was computed just before the clock was set back lies too far ahead, and looks
// like any other. So for kUncertainPeriod after a step, new waits time out early, which their
// callers must also expect from a step forward.
constexpr seconds kStepMin{1};
constexpr seconds kUncertainPeriod{5};
constexpr seconds kUncertainWaitMax{1};

template <auto& kFunction>
auto FindInLibc(const char* name) {
  static constinit std::atomic<void*> found = nullptr;
  if (found == nullptr) found = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<decltype(&kFunction)>(found.load());
}

nanoseconds ToDuration(const timespec& time) {
  constexpr std::time_t kSecondsMax = 8'500'000'000;  // leaves room to add the uptime
  return seconds(std::clamp<std::time_t>(time.tv_sec, 0, kSecondsMax)) + nanoseconds(time.tv_nsec);
}

nanoseconds ReadClock(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return ToDuration(now);
}

timespec ToMonotonic(nanoseconds deadline) {
  static constinit std::atomic<nanoseconds> last_offset = nanoseconds::min();
  static constinit std::atomic<nanoseconds> uncertain_until = nanoseconds::min();
  const nanoseconds wall = ReadClock(CLOCK_REALTIME);
  const nanoseconds now = ReadClock(CLOCK_MONOTONIC);
  if (wall - now + kStepMin < last_offset.load()) uncertain_until = now + kUncertainPeriod;
  last_offset = wall - now;
  nanoseconds left = std::max(deadline - wall, nanoseconds::zero());
  if (now < uncertain_until.load()) left = std::min<nanoseconds>(left, kUncertainWaitMax);
  return {(now + left) / seconds(1), ((now + left) % seconds(1)).count()};
}

// Calls `wait` with the monotonic form of `deadline`, and returns its error number.
template <typename Wait>
int WaitUntil(const timespec& deadline, Wait wait) {
  // A caller that is woken early waits again for the same deadline, possibly after a step.
  static constinit thread_local nanoseconds pending = nanoseconds::min();
  static constinit thread_local timespec monotonic{};
  if (pending != ToDuration(deadline)) {
    pending = ToDuration(deadline);
    monotonic = ToMonotonic(pending);
  }
  const int error = wait(&monotonic);
  if (error == ETIMEDOUT) pending = nanoseconds::min();
  return error;
}

// glibc has no function that returns what pthread_condattr_setclock() has chosen. It keeps the
// choice in one bit of the condition. Updates of glibc have moved that bit, so it is looked up in
// the running library and not in its headers: no other bit is set in a new monotonic condition.
bool IsMonotonic(const pthread_cond_t& condition) {
  pthread_condattr_t attributes;
  pthread_condattr_init(&attributes);
  pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
  pthread_cond_t sample;
  pthread_cond_init(&sample, &attributes);
  const auto* mask = reinterpret_cast<const unsigned char*>(&sample);
  const auto* bytes = reinterpret_cast<const unsigned char*>(&condition);
  for (std::size_t i = 0; i < sizeof(sample); ++i) {
    if (mask[i] != 0) return (__atomic_load_n(&bytes[i], __ATOMIC_RELAXED) & mask[i]) != 0;
  }
  return false;
}

}  // namespace

extern "C" {

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  const auto wait = [&](const timespec* until) {
    return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, until);
  };
  return IsMonotonic(*condition) ? wait(deadline) : WaitUntil(*deadline, wait);
}

// glibc's C11 types are its POSIX types. ThreadSanitizer does not see mtx_lock(), so it must not
// see this wait either.
int cnd_timedwait(cnd_t* condition, mtx_t* mutex, const timespec* deadline) {
  const int error = WaitUntil(*deadline, [&](const timespec* until) {
    return FindInLibc<pthread_cond_clockwait>("pthread_cond_clockwait")(
        reinterpret_cast<pthread_cond_t*>(condition), reinterpret_cast<pthread_mutex_t*>(mutex),
        CLOCK_MONOTONIC, until);
  });
  if (error == ETIMEDOUT) return thrd_timedout;
  return error == 0 ? thrd_success : thrd_error;
}

// Like libc, reads six arguments however many were passed.
[[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  long words[6];
  va_list list;
  va_start(list, number);
  for (long& word : words) word = va_arg(list, long);
  va_end(list);
  const auto call = FindInLibc<syscall>("syscall");
  const int operation = static_cast<int>(words[1]);
  if (number != SYS_futex || words[3] == 0 ||
      (operation & ~FUTEX_PRIVATE_FLAG) != (FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME)) {
    return call(number, words[0], words[1], words[2], words[3], words[4], words[5]);
  }
  const auto wait = [&](const timespec* until) {
    const long monotonic = operation & ~FUTEX_CLOCK_REALTIME;
    return call(number, words[0], monotonic, words[2], until, words[4], words[5]) == 0 ? 0 : errno;
  };
  // NOLINTNEXTLINE(performance-no-int-to-ptr): system calls pass pointers as integers.
  return WaitUntil(*reinterpret_cast<const timespec*>(words[3]), wait) == 0 ? 0 : -1;
}

}  // extern "C"
