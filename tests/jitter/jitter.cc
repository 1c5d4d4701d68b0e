// A busy machine, for every process that this library is preloaded into (tools/jitter): now and
// then a thread stands still where a scheduler would hold it up, which is when it has been woken
// and when it has woken another.
//
//   TERN_JITTER_MS   the longest stop; most are far shorter
//
// No thread stands still for more than a fifth of its time, so that tests of much work still end.
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <random>
#include <thread>

#include "tests/support/interpose.h"

namespace {

using tern::Next;
using Clock = std::chrono::steady_clock;
using Milliseconds = std::chrono::duration<double, std::milli>;

constexpr double kChance = 0.1;
constexpr Milliseconds kShortest{0.3};
constexpr int kTimeForEachStop = 5;

Milliseconds longest{20};

[[gnu::constructor]] void ReadLongest() {
  const char* const text = std::getenv("TERN_JITTER_MS");
  if (text == nullptr) return;
  const char* const end = text + std::strlen(text);
  unsigned ms = 0;
  if (std::from_chars(text, end, ms).ptr != end || ms == 0) {
    std::fprintf(stderr, "TERN_JITTER_MS: expected a whole number above 0, got '%s'\n", text);
    std::_Exit(2);
  }
  longest = Milliseconds(ms);
}

// Hands on what a call has returned, perhaps late.
template <typename Result>
Result Late(Result result) {
  thread_local std::minstd_rand random(
      static_cast<unsigned>(Clock::now().time_since_epoch().count()));
  thread_local Clock::time_point paid_until;
  std::uniform_real_distribution<double> part;
  if (part(random) >= kChance) return result;
  const Clock::time_point now = Clock::now();
  // A few stops may follow each other.
  if (paid_until > now + longest * kTimeForEachStop) return result;
  const auto stop = std::chrono::duration_cast<Clock::duration>(
      kShortest * std::pow(longest / kShortest, part(random)));
  paid_until = std::max(paid_until, now) + stop * kTimeForEachStop;
  const int error = errno;
  std::this_thread::sleep_for(stop);
  errno = error;
  return result;
}

}  // namespace

extern "C" {

int epoll_wait(int epoll, epoll_event* events, int count, int timeout_ms) {
  return Late(Next<epoll_wait>("epoll_wait")(epoll, events, count, timeout_ms));
}

int poll(pollfd* fds, nfds_t count, int timeout_ms) {
  return Late(Next<poll>("poll")(fds, count, timeout_ms));
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return Late(Next<pthread_cond_wait>("pthread_cond_wait")(condition, mutex));
}

ssize_t write(int fd, const void* bytes, size_t size) {
  return Late(Next<write>("write")(fd, bytes, size));
}

ssize_t send(int fd, const void* bytes, size_t size, int flags) {
  return Late(Next<send>("send")(fd, bytes, size, flags));
}

ssize_t sendmsg(int fd, const msghdr* message, int flags) {
  return Late(Next<sendmsg>("sendmsg")(fd, message, flags));
}

int close(int fd) {
  return Late(Next<close>("close")(fd));
}

int fdatasync(int fd) {
  return Late(Next<fdatasync>("fdatasync")(fd));
}

}  // extern "C"
