#pragma once

#include <sys/epoll.h>

#include <cerrno>
#include <system_error>

namespace tern::floor {

// Returns the result of a system call, or throws if it has failed.
template <typename Result>
Result Require(Result result, const char* what) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), what);
  return result;
}

inline int WatchInput(int epoll, int fd) {
  epoll_event event{EPOLLIN, {.fd = fd}};
  Require(::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
  return fd;
}

}  // namespace tern::floor
