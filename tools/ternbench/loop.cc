#include "tools/ternbench/loop.h"

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "storage/base/check.h"
#include "tools/ternbench/connection.h"

namespace tern::bench {

Loop::Loop(std::size_t read_bytes)
    : epoll_(epoll_create1(EPOLL_CLOEXEC)),
      read_bytes_(read_bytes),
      read_buffer_(new std::uint8_t[read_bytes]) {
  if (epoll_ < 0) throw std::system_error(errno, std::generic_category(), "epoll_create1");
  now_ = NowNs();
}

Loop::~Loop() {
  close(epoll_);
}

void Loop::Watch(int fd, Connection* connection, std::uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = connection;
  TERN_CHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0, "a new descriptor can be watched");
}

void Loop::Change(int fd, Connection* connection, std::uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = connection;
  TERN_CHECK(epoll_ctl(epoll_, EPOLL_CTL_MOD, fd, &event) == 0, "the descriptor is watched");
}

void Loop::Wait(std::uint64_t timeout_ns) {
  // Few enough events that what is read first does not wait long for its answer.
  std::array<epoll_event, 256> events;
  timespec timeout{};
  timeout.tv_sec = static_cast<time_t>(timeout_ns / kSecond);
  timeout.tv_nsec = static_cast<long>(timeout_ns % kSecond);
  if (!pump_.empty() || !flush_.empty()) timeout = {};
  const int capacity = static_cast<int>(events.size());
  int ready = epoll_pwait2(epoll_, events.data(), capacity, &timeout, nullptr);
  if (ready < 0 && errno == ENOSYS) {  // before Linux 5.11, and under qemu-user
    pollfd readable{epoll_, POLLIN, 0};
    ppoll(&readable, 1, &timeout, nullptr);
    ready = epoll_wait(epoll_, events.data(), capacity, 0);
  }
  Tick();
  for (int i = 0; i < ready; ++i) {
    static_cast<Connection*>(events[i].data.ptr)->OnEvents(events[i].events);
  }
}

void Loop::Send() {
  // Both lists may grow while they are worked through.
  for (std::size_t i = 0; i < pump_.size(); ++i) pump_[i]->PumpNow();
  pump_.clear();
  for (std::size_t i = 0; i < flush_.size(); ++i) flush_[i]->Flush();
  flush_.clear();
}

}  // namespace tern::bench
