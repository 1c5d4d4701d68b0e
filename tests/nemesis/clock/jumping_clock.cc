// A time of day that is set forth and back, for one process: preloaded into it, this library adds
// seconds to what the kernel says. Clocks that only count are left alone, as when a machine's
// clock is set.
//
//   TERN_CLOCK_OFFSET   a file of eight bytes, the seconds in the order of the machine; it may
//                       change at any time
//
// Deadlines that go back to the kernel get the seconds taken off again. libfaketime does not do so
// for futexes, on which gRPC waits: its timers would sleep for as long as the clock is wrong.
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdarg>
#include <cstdint>
#include <cstdlib>
#include <ctime>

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

timespec ForKernel(timespec deadline) {
  if (deadline.tv_sec > kTimeOfDayMin) deadline.tv_sec -= Offset();
  return deadline;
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

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  const timespec real = ForKernel(*deadline);
  return Next<pthread_cond_timedwait>("pthread_cond_timedwait")(condition, mutex, &real);
}

long syscall(long number, ...) noexcept {
  std::array<long, 6> words{};
  va_list list;
  va_start(list, number);
  for (long& word : words) word = va_arg(list, long);
  va_end(list);
  timespec real{};
  if (number == SYS_futex && (words[1] & FUTEX_CLOCK_REALTIME) != 0 && words[3] != 0) {
    real = ForKernel(*reinterpret_cast<const timespec*>(words[3]));
    words[3] = reinterpret_cast<long>(&real);
  }
  return Next<syscall>("syscall")(number, words[0], words[1], words[2], words[3], words[4],
                                  words[5]);
}

}  // extern "C"
