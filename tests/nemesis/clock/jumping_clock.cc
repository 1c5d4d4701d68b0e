// A time of day that is set forth and back, for one process: preloaded into it, this library adds
// seconds to what the kernel says. Clocks that only count are left alone, as when a machine's
// clock is set.
//
//   TERN_CLOCK_OFFSET   a file of eight bytes, the seconds in the order of the machine; it may
//                       change at any time
//
// As in the kernel, a wait for a wall-clock time follows a step that happens meanwhile: it ends
// when the shifted clock reaches the deadline.
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <threads.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <utility>

#include "tests/support/interpose.h"

namespace {

using tern::Next;

// A condition variable does not tell which clock it has. No machine has been up for so long.
constexpr std::time_t kTimeOfDayMin = 1'000'000'000;

const std::atomic<std::int64_t>* offset_s = nullptr;

[[gnu::constructor]] void MapOffset() {
  const char* const path = std::getenv("TERN_CLOCK_OFFSET");
  if (path == nullptr) return;
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  const void* const at = mmap(nullptr, sizeof *offset_s, PROT_READ, MAP_SHARED, fd, 0);
  if (at == MAP_FAILED) std::abort();
  close(fd);
  offset_s = static_cast<const std::atomic<std::int64_t>*>(at);
}

std::int64_t Offset() {
  return offset_s == nullptr ? 0 : offset_s->load(std::memory_order_relaxed);
}

bool HasPassed(const timespec& deadline) {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return std::pair(now.tv_sec, now.tv_nsec) >= std::pair(deadline.tv_sec, deadline.tv_nsec);
}

// The deadline by the machine's clock, but no later than the next full second.
timespec ForKernel(timespec deadline) {
  timespec now{};
  Next<clock_gettime>("clock_gettime")(CLOCK_REALTIME, &now);
  const std::int64_t offset = Offset();
  if (deadline.tv_sec > now.tv_sec + offset) return {now.tv_sec + 1, 0};
  return deadline.tv_sec < offset ? now : timespec{deadline.tv_sec - offset, deadline.tv_nsec};
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const int result = Next<clock_gettime>("clock_gettime")(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += Offset();
  return result;
}

int gettimeofday(timeval* now, void*) noexcept {
  timespec exact{};
  const int result = clock_gettime(CLOCK_REALTIME, &exact);
  *now = {exact.tv_sec, exact.tv_nsec / 1000};
  return result;
}

std::time_t time(std::time_t* also) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (also != nullptr) *also = now.tv_sec;
  return now.tv_sec;
}

int timespec_get(timespec* now, int base) noexcept {
  clock_gettime(CLOCK_REALTIME, now);
  return base;
}

// A timeout before the deadline becomes a spurious wakeup: waiting again here could miss a signal.
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* deadline) {
  const auto wait = Next<pthread_cond_clockwait>("pthread_cond_clockwait");
  if (clock != CLOCK_REALTIME) return wait(condition, mutex, clock, deadline);
  const timespec real = ForKernel(*deadline);
  const int error = wait(condition, mutex, clock, &real);
  return error == ETIMEDOUT && !HasPassed(*deadline) ? 0 : error;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  const clockid_t clock = deadline->tv_sec > kTimeOfDayMin ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  return pthread_cond_clockwait(condition, mutex, clock, deadline);
}

int cnd_timedwait(cnd_t* condition, mtx_t* mutex, const timespec* deadline) {
  const timespec real = ForKernel(*deadline);
  const int result = Next<cnd_timedwait>("cnd_timedwait")(condition, mutex, &real);
  return result == thrd_timedout && !HasPassed(*deadline) ? thrd_success : result;
}

long syscall(long number, ...) noexcept {
  std::array<long, 6> words{};
  va_list list;
  va_start(list, number);
  for (long& word : words) word = va_arg(list, long);
  va_end(list);
  const auto call = Next<syscall>("syscall");
  if (number != SYS_futex || (words[1] & FUTEX_CLOCK_REALTIME) == 0 || words[3] == 0) {
    return call(number, words[0], words[1], words[2], words[3], words[4], words[5]);
  }
  const timespec& deadline = *reinterpret_cast<const timespec*>(words[3]);
  for (;;) {
    const timespec real = ForKernel(deadline);
    const long result = call(number, words[0], words[1], words[2], &real, words[4], words[5]);
    if (result != -1 || errno != ETIMEDOUT || HasPassed(deadline)) return result;
  }
}

}  // extern "C"
