// This program's wall clock is days ahead of the kernel's, so a wall-clock deadline that reaches
// the kernel does not come.

#include <gtest/gtest.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <threads.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <ctime>

#include "tests/support/interpose.h"

namespace {

using std::chrono::milliseconds;

std::time_t wall_offset_s = 1'000'000;

class MonotonicWaits : public testing::Test {
 protected:
  static constexpr milliseconds kTimeout{50};

  static timespec MakeDeadline(clockid_t clock = CLOCK_REALTIME) {
    timespec now{};
    clock_gettime(clock, &now);
    const long ns = now.tv_nsec + std::chrono::nanoseconds(kTimeout).count();
    return {now.tv_sec + ns / 1'000'000'000, ns % 1'000'000'000};
  }

  // Returns EAGAIN at once unless `expected` is 0.
  static int WaitOnFutex(const timespec& deadline, int expected = 0) {
    int word = 0;
    EXPECT_EQ(syscall(SYS_futex, &word, FUTEX_WAIT_BITSET_PRIVATE | FUTEX_CLOCK_REALTIME, expected,
                      &deadline, nullptr, FUTEX_BITSET_MATCH_ANY),
              -1);
    return errno;
  }

  [[nodiscard]] auto elapsed() const { return std::chrono::steady_clock::now() - start_; }

 private:
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

TEST_F(MonotonicWaits, PosixConditionsOfBothClocksTimeOut) {
  for (const clockid_t clock : {CLOCK_REALTIME, CLOCK_MONOTONIC}) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, clock);
    pthread_cond_t condition;
    pthread_cond_init(&condition, &attributes);
    pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    const timespec deadline = MakeDeadline(clock);
    EXPECT_EQ(pthread_cond_timedwait(&condition, &mutex, &deadline), ETIMEDOUT);
    pthread_mutex_unlock(&mutex);
  }
  EXPECT_GE(elapsed(), 2 * kTimeout);
}

TEST_F(MonotonicWaits, AC11ConditionTimesOut) {
  cnd_t condition;
  mtx_t mutex;
  cnd_init(&condition);
  mtx_init(&mutex, mtx_plain);
  mtx_lock(&mutex);
  const timespec deadline = MakeDeadline();
  EXPECT_EQ(cnd_timedwait(&condition, &mutex, &deadline), thrd_timedout);
  EXPECT_GE(elapsed(), kTimeout);
}

TEST_F(MonotonicWaits, AResumedWaitKeepsItsDeadlineAcrossAStep) {
  const timespec deadline = MakeDeadline();
  EXPECT_EQ(WaitOnFutex(deadline, 1), EAGAIN);
  wall_offset_s += 3600;
  EXPECT_EQ(WaitOnFutex(deadline), ETIMEDOUT);
  EXPECT_GE(elapsed(), kTimeout);
}

TEST_F(MonotonicWaits, ADeadlineFromBeforeAStepBackComesSoon) {
  EXPECT_EQ(WaitOnFutex({}), ETIMEDOUT);
  const timespec deadline = MakeDeadline();
  wall_offset_s -= 3600;
  EXPECT_EQ(WaitOnFutex(deadline), ETIMEDOUT);
  // A caller that checks the wall clock itself and waits again must not spin.
  EXPECT_EQ(WaitOnFutex(deadline), ETIMEDOUT);
  EXPECT_GE(elapsed(), milliseconds(2000));
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const int result = tern::Next<clock_gettime>("clock_gettime")(clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += wall_offset_s;
  return result;
}
