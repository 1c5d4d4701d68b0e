// The admin port: /metrics, /livez and /readyz over HTTP, the admin API below /api/v1, and the
// web console at / with its files (page/page.h).
//
// Threads of its own answer one request each. All but the API read metrics, ask the two probes or
// are files, touch nothing else of the broker, take GET and HEAD and need no token. They have
// threads left whatever the API does: its calls take turns (http/call_queue.h).
//
// Life: started before the storage is opened, destroyed (joins its threads) before anything that
// the metrics or the probes read.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>

#include "broker/admin/api/api.h"
#include "broker/admin/http/connection.h"
#include "broker/admin/metrics.h"
#include "broker/config/settings.h"

namespace tern::admin {

// The answer of a probe; the reason is shown as {"ready":false,"reason":"..."} where `ok` is not.
// With `ok`, a reason says how service is restricted.
struct Health {
  bool ok = true;
  std::string reason;
};

// Called from the server's threads: must be safe there and quick. An empty function means "ok".
struct Probes {
  std::function<Health()> live;   // does the process work?
  std::function<Health()> ready;  // should clients be sent here?
  // Does the node do its job, which for an arbiter is not to serve clients? Empty: as `ready`.
  std::function<Health()> healthy = {};
};

// The port could not be opened; what() names the key.
class StartError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

struct PortSecurity {
  http::TransportOptions transport;
  // Applies to every request except the health checks.
  bool require_client_certificate = false;
};

class Server {
 public:
  // Binds `address` and serves at once. `metrics` and `api` outlive the server; `api` null: there
  // is none. Throws StartError.
  Server(const config::HostPort& address, const Metrics& metrics, Probes probes, Api* api = nullptr,
         PortSecurity security = {});
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Answers further requests from these instead. The earlier ones must still outlive the server.
  void Switch(const Metrics& metrics, Probes probes, Api* api);

  // ternmq_admin_*. Only this server may read `metrics` afterwards.
  void RegisterMetrics(Metrics& metrics) const;

  // The port in use, also where the settings said 0.
  [[nodiscard]] std::uint16_t port() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace tern::admin
