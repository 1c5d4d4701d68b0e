#include "broker/net/poller.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "storage/base/check.h"

namespace tern::net {
namespace {

constexpr std::uint32_t kReading = EPOLLIN | EPOLLRDHUP | EPOLLET;
constexpr std::uint32_t kBothWays = kReading | EPOLLOUT;

}  // namespace

Poller::Poller(std::size_t max_events)
    : epoll_fd_(::epoll_create1(EPOLL_CLOEXEC)),
      wake_fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      events_(max_events) {
  if (epoll_fd_ < 0 || wake_fd_ < 0 ||
      !Control(EPOLL_CTL_ADD, wake_fd_, EPOLLIN | EPOLLET, kWakeKey)) {
    const int error = errno;
    if (wake_fd_ >= 0) ::close(wake_fd_);
    if (epoll_fd_ >= 0) ::close(epoll_fd_);
    throw std::system_error(error, std::generic_category(), "cannot create an epoll instance");
  }
}

Poller::~Poller() {
  if (alarm_fd_ >= 0) ::close(alarm_fd_);
  ::close(wake_fd_);
  ::close(epoll_fd_);
}

bool Poller::Control(int operation, int fd, std::uint32_t events, std::uint64_t key) noexcept {
  epoll_event event{};
  event.events = events;
  event.data.u64 = key;
  return ::epoll_ctl(epoll_fd_, operation, fd, &event) == 0;
}

bool Poller::Add(int fd, std::uint64_t key) noexcept {
  return Control(EPOLL_CTL_ADD, fd, kBothWays, key);
}

bool Poller::AddReading(int fd, std::uint64_t key) noexcept {
  return Control(EPOLL_CTL_ADD, fd, kReading, key);
}

bool Poller::AddWriting(int fd, std::uint64_t key) noexcept {
  return Control(EPOLL_CTL_MOD, fd, kBothWays, key);
}

bool Poller::AddListener(int fd, std::uint64_t key) noexcept {
  return Control(EPOLL_CTL_ADD, fd, EPOLLIN, key);
}

void Poller::Remove(int fd) noexcept {
  ::epoll_ctl(epoll_fd_, EPOLL_CTL_DEL, fd, nullptr);
}

std::uint32_t Poller::PollInput(int fd) noexcept {
  static_assert(POLLIN == EPOLLIN && POLLRDHUP == EPOLLRDHUP && POLLHUP == EPOLLHUP &&
                POLLERR == EPOLLERR);
  pollfd request{fd, POLLIN | POLLRDHUP, 0};
  return ::poll(&request, 1, 0) == 1 ? static_cast<std::uint32_t>(request.revents) : 0;
}

void Poller::Wake() noexcept {
  const std::uint64_t one = 1;
  // Cannot fail: the counter would have to reach 2^64 - 1.
  const ssize_t written = ::write(wake_fd_, &one, sizeof(one));
  TERN_CHECK(written == sizeof(one), "a loop can always be woken");
}

void Poller::CreateAlarm() {
  alarm_fd_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  if (alarm_fd_ < 0 || !Control(EPOLL_CTL_ADD, alarm_fd_, EPOLLIN | EPOLLET, kWakeKey)) {
    throw std::system_error(errno, std::generic_category(), "cannot create a timer");
  }
}

void Poller::SetAlarm(std::uint64_t due_ns) noexcept {
  if (alarm_fd_ < 0) return;
  itimerspec due{};
  due.it_value.tv_sec = static_cast<time_t>(due_ns / 1'000'000'000);
  due.it_value.tv_nsec = static_cast<long>(due_ns % 1'000'000'000);
  const int result = ::timerfd_settime(alarm_fd_, TFD_TIMER_ABSTIME, &due, nullptr);
  TERN_CHECK(result == 0, "a valid timer can be set");
}

std::span<const epoll_event> Poller::Wait(int timeout_ms) noexcept {
  const int count =
      ::epoll_wait(epoll_fd_, events_.data(), static_cast<int>(events_.size()), timeout_ms);
  interrupted_ = count < 0;
  truncated_ = count == static_cast<int>(events_.size());
  if (count <= 0) {
    TERN_CHECK(count == 0 || errno == EINTR, "epoll_wait works on a valid set");
    return {};
  }
  const auto end = events_.begin() + count;
  const auto kept = std::remove_if(
      events_.begin(), end, [](const epoll_event& event) { return event.data.u64 == kWakeKey; });
  return {events_.begin(), kept};
}

}  // namespace tern::net
