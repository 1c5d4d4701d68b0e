// The admin port's HTTP server. One I/O thread accepts, runs handshakes, reads request heads and
// writes responses, all without blocking. Worker threads run the handler. A silent or slow peer
// therefore occupies no worker, unless the handler chooses to read its request body.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "broker/admin/http/call_queue.h"
#include "broker/admin/http/connection.h"
#include "broker/admin/http/server_counters.h"
#include "broker/net/poller.h"
#include "broker/net/tcp_pipe.h"
#include "storage/base/line_limit.h"

namespace tern::admin::http {

class HttpServer {
 public:
  // Further connections wait in the kernel's backlog.
  static constexpr std::size_t kConnectionsMax = 64;

  struct Options {
    std::string host;  // a numeric address, or "*" for all of both families
    std::uint16_t port = 0;
    std::uint32_t workers = 1;
    TransportOptions transport;
    // On the I/O thread: the request's owner in the CallQueue, or nothing if it needs no turn.
    std::function<std::optional<std::string>(Connection&)> find_owner;
    Response busy;  // for a call that gets no turn
  };
  // Runs on a worker thread.
  using Handler = std::function<Response(Connection&)>;

  // Serves at once. `counters` must outlive the server. Throws std::system_error.
  HttpServer(Options options, Handler handler, ServerCounters& counters);
  // Completes the requests that have reached a worker or its queue.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  [[nodiscard]] std::uint16_t port() const { return port_; }

 private:
  struct Slot {
    std::unique_ptr<Connection> connection;
    bool ready = true;  // Advance() may make progress
    bool with_worker = false;
    bool is_waiting = false;  // for its turn
    bool is_refused = false;
    std::uint64_t key = 0;
    std::optional<std::string> owner;
  };
  using Slots = std::map<std::uint64_t, Slot>;

  void Stop();
  void RunWorker();

  // The I/O thread's.
  void RunIo();
  void WaitForEvents();
  // Returns whether the server is stopping.
  [[nodiscard]] bool CollectResponses();
  // Returns whether the connection stays open.
  [[nodiscard]] bool AdvanceConnection(Slot& slot);
  void AdmitRequest(Slot& slot);
  void PassToWorker(Slot& slot);
  void RefuseCall(Slot& slot, std::string_view reason);
  Slots::iterator CloseSlot(Slots::iterator slot);
  void CloseExpired();
  void AcceptConnections();
  [[nodiscard]] bool EvictConnection();
  void LogDrop(const Connection& connection, std::string_view reason);

  const Options options_;
  const Handler handler_;
  ServerCounters& counters_;
  const net::TcpPipe listener_;  // only owns the descriptor
  const std::uint16_t port_;
  net::Poller poller_;

  Slots slots_;
  CallQueue calls_;
  std::uint64_t next_key_ = 1;
  bool backlog_pending_ = true;
  log::LineLimit drop_lines_{10};

  std::mutex mutex_;  // guards the following four
  std::deque<Slot*> requests_;
  std::vector<Slot*> responses_;
  bool stop_io_ = false;
  bool stop_workers_ = false;
  std::condition_variable work_available_;

  std::vector<std::thread> workers_;
  std::thread io_thread_;
};

}  // namespace tern::admin::http
