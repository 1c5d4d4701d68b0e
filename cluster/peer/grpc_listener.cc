#include "cluster/peer/grpc_listener.h"

#include <fcntl.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <future>
#include <system_error>
#include <utility>

#include "storage/base/log.h"

namespace tern::peer {
namespace {

constexpr auto kAcceptRetryPause = std::chrono::milliseconds(50);
constexpr auto kCloseCheckInterval = std::chrono::milliseconds(50);

bool SetSocketOption(int fd, int level, int name, int value) {
  return ::setsockopt(fd, level, name, &value, sizeof value) == 0;
}

in_port_t& GetPortField(sockaddr* address) {
  return address->sa_family == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(address)->sin6_port
                                        : reinterpret_cast<sockaddr_in*>(address)->sin_port;
}

int QueryPort(int fd, int (*query)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  if (query(fd, address, &size) != 0) return 0;
  const bool has_port = storage.ss_family == AF_INET || storage.ss_family == AF_INET6;
  return has_port ? ntohs(GetPortField(address)) : 0;
}

bool HasHungUp(int fd) {
  pollfd socket{fd, POLLRDHUP, 0};
  return ::poll(&socket, 1, 0) > 0;
}

}  // namespace

GrpcListener::GrpcListener() = default;

GrpcListener::~GrpcListener() {
  Close();
}

Status GrpcListener::Bind(const std::string& address, std::chrono::milliseconds send_timeout,
                          std::shared_ptr<grpc::ServerCredentials> credentials,
                          grpc::ServerBuilder& builder) {
  const auto fail = [&address](const std::string& why) -> Status {
    return {Status::Kind::kIo, "cannot listen on " + address + " for other nodes: " + why};
  };
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos) return fail("expected host:port");
  std::string host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int code = ::getaddrinfo(host.c_str(), address.c_str() + colon + 1, &hints, &found);
  if (code != 0) return fail(::gai_strerror(code));
  int error = 0;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    error = OpenSocket(*one, send_timeout);
  }
  ::freeaddrinfo(found);
  if (sockets_.empty()) return fail(std::generic_category().message(error));
  acceptor_ = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      std::move(credentials));
  return {};
}

int GrpcListener::OpenSocket(const addrinfo& address, std::chrono::milliseconds send_timeout) {
  const int fd = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  if (port_ != 0) GetPortField(address.ai_addr) = htons(static_cast<in_port_t>(port_));
  // Accepted sockets inherit the TCP options. Not every sandbox implements this one.
  SetSocketOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(send_timeout.count()));
  socklen_t size = address.ai_addrlen;
  if (!SetSocketOption(fd, SOL_SOCKET, SO_REUSEADDR, 1) ||
      !SetSocketOption(fd, IPPROTO_TCP, TCP_NODELAY, 1) ||
      (address.ai_family == AF_INET6 && !SetSocketOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0)) ||
      ::bind(fd, address.ai_addr, size) != 0 || ::listen(fd, SOMAXCONN) != 0 ||
      ::getsockname(fd, address.ai_addr, &size) != 0) {
    const int error = errno;
    ::close(fd);
    return error;
  }
  port_ = ntohs(GetPortField(address.ai_addr));
  sockets_.push_back(fd);
  return 0;
}

void GrpcListener::Start(Pacer pacer) {
  pacer_ = std::move(pacer);
  thread_ = std::thread([this] { AcceptConnections(); });
}

void GrpcListener::AcceptConnections() {
  pthread_setname_np(pthread_self(), "peer-accept");
  std::vector<pollfd> watched;
  watched.reserve(sockets_.size());
  for (const int fd : sockets_) watched.push_back({fd, POLLIN, 0});
  bool failing = false;
  while (!closing_) {
    if (::poll(watched.data(), watched.size(), -1) <= 0) continue;
    for (const pollfd& socket : watched) {
      if (socket.revents == 0) continue;
      grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
      connection.listener_fd = socket.fd;
      connection.fd = ::accept4(socket.fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      const int error = errno;
      if (connection.fd >= 0) {
        failing = false;
        if (AwaitTurn(connection.fd)) {
          RecordSocket(connection.fd);
          acceptor_->HandleNewConnection(&connection);
        } else {
          ::close(connection.fd);
        }
      } else if (!closing_ && error != EAGAIN && error != ECONNABORTED) {
        // Out of descriptors or memory: the connection waits in the backlog.
        if (!std::exchange(failing, true)) {
          log::Warn("cannot accept a connection on the cluster port; retrying",
                    {{"why", std::generic_category().message(error)}});
        }
        std::this_thread::sleep_for(kAcceptRetryPause);
      }
    }
  }
}

bool GrpcListener::AwaitTurn(int fd) const {
  if (!pacer_) return true;
  if (HasHungUp(fd)) return false;
  const auto turn = std::make_shared<std::promise<void>>();
  const std::future<void> granted = turn->get_future();
  pacer_([turn] { turn->set_value(); });
  while (granted.wait_for(kCloseCheckInterval) != std::future_status::ready) {
    if (closing_) return false;
  }
  return !HasHungUp(fd);
}

int GrpcListener::GetRemotePort(int fd) const {
  return QueryPort(fd, ::getsockname) == port_ ? QueryPort(fd, ::getpeername) : 0;
}

void GrpcListener::RecordSocket(int fd) {
  const int port = GetRemotePort(fd);
  if (port == 0) return;
  const std::scoped_lock lock(mutex_);
  int& known = accepted_.try_emplace(port, fd).first->second;
  known = known != fd && GetRemotePort(known) == port ? -1 : fd;
}

int GrpcListener::DuplicateSocket(int remote_port) {
  const std::scoped_lock lock(mutex_);
  const auto found = accepted_.find(remote_port);
  if (found == accepted_.end()) return -1;
  if (GetRemotePort(found->second) != remote_port) {
    accepted_.erase(found);
    return -1;
  }
  const int copy = ::fcntl(found->second, F_DUPFD_CLOEXEC, 0);
  // Another thread may have closed the socket and reused its number in between.
  if (copy < 0 || GetRemotePort(copy) == remote_port) return copy;
  ::close(copy);
  return -1;
}

void GrpcListener::Close() {
  closing_ = true;
  for (const int fd : sockets_) ::shutdown(fd, SHUT_RDWR);  // Wakes poll().
  if (thread_.joinable()) thread_.join();
  for (const int fd : sockets_) ::close(fd);
  sockets_.clear();
  acceptor_.reset();
}

}  // namespace tern::peer
