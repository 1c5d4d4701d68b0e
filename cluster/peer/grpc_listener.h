// The listening sockets of the cluster port, whose connections go to a gRPC server.
//
// gRPC's own listener treats 0.0.0.0 as "every IPv4 and IPv6 address", which exposes the port where
// an IPv4 firewall does not reach. This one binds the configured address family; [::] serves both.
//
// Order of use: Bind(), build and start the server, Start(), Close(), shut the server down. These
// calls must not overlap. Connections are accepted on a thread of its own.
#pragma once

#include <netdb.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "storage/base/status.h"

namespace grpc {
class ServerBuilder;
class ServerCredentials;
namespace experimental {
class ExternalConnectionAcceptor;
}  // namespace experimental
}  // namespace grpc

namespace tern::peer {

class GrpcListener {
 public:
  // Calls `proceed`, on any thread, when the next connection may go to the server.
  using Pacer = std::function<void(std::function<void()> proceed)>;

  GrpcListener();
  ~GrpcListener();
  GrpcListener(const GrpcListener&) = delete;
  GrpcListener& operator=(const GrpcListener&) = delete;
  GrpcListener(GrpcListener&&) = delete;
  GrpcListener& operator=(GrpcListener&&) = delete;

  // Listens on `address` (host:port; port 0 picks a free one) for the server that `builder` will
  // build. A connection ends when sent data stays unacknowledged for `send_timeout`.
  Status Bind(const std::string& address, std::chrono::milliseconds send_timeout,
              std::shared_ptr<grpc::ServerCredentials> credentials, grpc::ServerBuilder& builder);
  // With a pacer, connections wait for their turn in the listen backlog, and those that their
  // client has closed meanwhile are discarded.
  void Start(Pacer pacer = nullptr);
  // Stops accepting and releases the port. May be called more than once.
  void Close();

  [[nodiscard]] int port() const { return port_; }
  // Any thread: a new descriptor of the connection from this remote port, or -1 unless there is
  // exactly one.
  [[nodiscard]] int DuplicateSocket(int remote_port);

 private:
  // Returns 0 or an errno value.
  int OpenSocket(const addrinfo& address, std::chrono::milliseconds send_timeout);
  void AcceptConnections();
  // False if the connection or the listener was closed first.
  [[nodiscard]] bool AwaitTurn(int fd) const;
  // 0 unless `fd` is a connection of this listener.
  [[nodiscard]] int GetRemotePort(int fd) const;
  void RecordSocket(int fd);

  std::vector<int> sockets_;  // one for each address of the host
  int port_ = 0;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  Pacer pacer_;
  std::mutex mutex_;
  std::map<int, int> accepted_;  // by remote port; gRPC may have closed them since
  std::atomic<bool> closing_{false};
  std::thread thread_;
};

}  // namespace tern::peer
