#include "broker/net/listener.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <stdexcept>
#include <system_error>

#include "broker/net/address.h"
#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::net {
namespace {

using AddressList = std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)>;

std::string Named(const std::string& bind, const char* what) {
  return "listener " + bind + ": " + what;
}

bool KernelHasIpv6() {
  const int fd = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno != EAFNOSUPPORT;
  ::close(fd);
  return true;
}

AddressList Resolve(const std::string& bind, const BindAddress& address) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  // No host means every address of both families: one IPv6 socket that takes IPv4 as well.
  const char* host = address.host.empty() ? nullptr : address.host.c_str();
  if (host == nullptr) hints.ai_family = KernelHasIpv6() ? AF_INET6 : AF_INET;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  const int error = ::getaddrinfo(host, port.c_str(), &hints, &found);
  if (error != 0) throw std::invalid_argument(Named(bind, ::gai_strerror(error)));
  return {found, &::freeaddrinfo};
}

std::uint16_t* PortOf(sockaddr_storage& address) {
  if (address.ss_family == AF_INET) return &reinterpret_cast<sockaddr_in&>(address).sin_port;
  return &reinterpret_cast<sockaddr_in6&>(address).sin6_port;
}

void SetOption(int fd, int level, int name, int value) {
  ::setsockopt(fd, level, name, &value, sizeof(value));
}

// The port that the socket is bound to.
std::uint16_t BoundPort(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(*PortOf(address));
}

}  // namespace

Listener::Listener(const ListenerOptions& options, std::uint32_t number)
    : number_(number), state_(new ListenerState(options)) {
  TERN_CHECK(options.factory != nullptr, "a listener has a handler factory");
  const BindAddress bind = ParseBindAddress(options.bind);
  if (bind.unix_path.empty()) {
    BindInternet(bind);
  } else {
    BindUnix(bind.unix_path);
  }
}

void Listener::Fail(const char* what) {
  const int error = errno;
  Close();
  for (const int fd : sockets_) ::close(fd);
  throw std::system_error(error, std::generic_category(), Named(this->bind(), what));
}

void Listener::BindInternet(const BindAddress& bind) {
  const AddressList addresses = Resolve(this->bind(), bind);
  port_ = bind.port;
  for (const addrinfo* entry = addresses.get(); entry != nullptr; entry = entry->ai_next) {
    sockaddr_storage address{};
    std::copy_n(reinterpret_cast<const char*>(entry->ai_addr), entry->ai_addrlen,
                reinterpret_cast<char*>(&address));
    // Port 0: the first socket gets a free one and the others share its number.
    *PortOf(address) = htons(port_);
    const int fd = ::socket(entry->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
      if (errno == EAFNOSUPPORT && entry->ai_next != nullptr) continue;
      Fail("cannot create a socket");
    }
    sockets_.push_back(fd);
    SetOption(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    // Every socket that is accepted from this one has them, too: two calls less for each.
    SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    if (entry->ai_family == AF_INET6) {
      SetOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, bind.host.empty() ? 0 : 1);
    }
    if (::bind(fd, reinterpret_cast<sockaddr*>(&address), entry->ai_addrlen) != 0) {
      Fail("cannot bind");
    }
    if (::listen(fd, kBacklog) != 0) Fail("cannot listen");
    port_ = BoundPort(fd);
  }
}

void Listener::BindUnix(const std::string& path) {
  file_ = std::make_unique<UnixSocketFile>(path, state()->options().unix_mode);
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) Fail("cannot create a socket");
  sockets_.push_back(fd);
  if (const char* what = file_->Bind(fd)) Fail(what);
  if (::listen(fd, kBacklog) != 0) Fail("cannot listen");
}

bool Listener::MoveTo(Loop& to) noexcept {
  if (Loop* home = home_.load(std::memory_order_relaxed)) Ignore(*home);
  busy_turns_ = 0;
  home_.store(&to, std::memory_order_release);
  return Watch(to);
}

bool Listener::Watch(Loop& loop) const noexcept {
  for (const int fd : sockets_) {
    if (!loop.WatchListener(fd, number_) && errno != EEXIST) return false;
  }
  return true;
}

void Listener::Ignore(Loop& loop) const noexcept {
  for (const int fd : sockets_) loop.IgnoreListener(fd);
}

std::uint32_t Listener::TakeAtOnce(std::uint64_t turn) noexcept {
  constexpr std::uint32_t kTurnsToDouble = 4;
  constexpr std::uint32_t kDoublings = 5;
  busy_turns_ = turn == last_turn_ + 1 ? busy_turns_ + 1 : 0;
  last_turn_ = turn;
  return 1U << std::min(busy_turns_ / kTurnsToDouble, kDoublings);
}

Listener::~Listener() {
  Close();
  for (const int fd : sockets_) ::close(fd);
}

void Listener::RecordNoDescriptor(std::uint64_t now_ms) {
  counters_.refused_descriptors.Add();
  const auto line = no_descriptor_log_.Admit(std::chrono::milliseconds(now_ms));
  if (!line) return;
  log::Warn(
      "connection refused: no file descriptor is left for clients; raise the hard limit on open "
      "files (ulimit -n, LimitNOFILE, --ulimit nofile)",
      {{"listener", bind()}, {"suppressed", line->suppressed}});
}

void Listener::Close() noexcept {
  is_closed_ = true;
  // Not closed: the number could be another socket's while some loop still accepts.
  for (const int fd : sockets_) ::shutdown(fd, SHUT_RDWR);
  file_.reset();
}

}  // namespace tern::net
