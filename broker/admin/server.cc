// Routes the requests of the admin port. Nothing is served from disk.
#include "broker/admin/server.h"

#include <mutex>
#include <nlohmann/json.hpp>
#include <string_view>
#include <system_error>
#include <utility>

#include "broker/admin/api/local_request.h"
#include "broker/admin/http/http_server.h"
#include "broker/admin/page/page.h"
#include "broker/config/field.h"

namespace tern::admin {
namespace {

// For operators' calls, for tenants' calls, and for everything else.
constexpr std::uint32_t kThreads = 3 * http::CallQueue::kWorkers;
constexpr std::string_view kApiPath = "/api/v1";

using Answer = http::Response;

// In the format of the API's errors.
Answer MakeProblem(int status, const char* code, const char* message) {
  return {status, "application/json",
          nlohmann::json{{"code", code}, {"message", message}}.dump() + "\n"};
}

// The console retries by the first words.
Answer MakeBusyAnswer() {
  Answer answer = MakeProblem(
      503, "unavailable", "too many concurrent calls, or the broker is shutting down; retry later");
  answer.headers = "Retry-After: 1\r\n";
  return answer;
}

bool IsApiPath(std::string_view path) {
  return path.starts_with(kApiPath) && path.substr(kApiPath.size()).starts_with('/');
}

bool IsHealthCheck(std::string_view path) {
  return path == "/livez" || path == "/readyz" || path == "/healthz";
}

Answer HealthAnswer(const char* word, const std::function<Health()>& probe) {
  const Health health = probe ? probe() : Health{};
  nlohmann::json body;
  body[word] = health.ok;
  if (!health.ok || !health.reason.empty()) body["reason"] = health.reason;
  return {health.ok ? 200 : 503, "application/json",
          body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n"};
}

}  // namespace

class Server::Impl {
 public:
  struct Sources {
    const Metrics* metrics;
    Probes probes;
    Api* api;
  };

  Impl(const config::HostPort& address, Sources sources, PortSecurity security)
      : sources_(std::move(sources)),
        requires_tls_(security.transport.tls != nullptr),
        requires_client_certificate_(security.require_client_certificate),
        server_(
            {address.host, address.port, kThreads, std::move(security.transport),
             [this](http::Connection& connection) { return FindOwner(connection); },
             MakeBusyAnswer()},
            [this](http::Connection& connection) { return Serve(connection); }, counters_) {}

  [[nodiscard]] std::uint16_t port() const { return server_.port(); }
  [[nodiscard]] const http::ServerCounters& counters() const { return counters_; }

  void Switch(const Metrics& metrics, Probes probes, Api* api) {
    const std::scoped_lock lock(mutex_);
    sources_ = {&metrics, std::move(probes), api};
  }

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

 private:
  [[nodiscard]] Sources GetSources() const {
    const std::scoped_lock lock(mutex_);
    return sources_;
  }

  [[nodiscard]] std::optional<std::string> FindOwner(http::Connection& connection) const {
    const Api* const api = GetSources().api;
    if (api == nullptr || !IsApiPath(connection.head().path)) return std::nullopt;
    return api->FindOwner(MakeApiRequest(connection));
  }

  [[nodiscard]] Answer Serve(http::Connection& connection) const {
    const std::string_view path = connection.head().path;
    if (requires_tls_ && !connection.is_encrypted()) {
      return MakeProblem(400, "tls_required", "this admin port requires TLS; use https://");
    }
    if (requires_client_certificate_ && !connection.has_client_certificate() &&
        !IsHealthCheck(path)) {
      return MakeProblem(403, "forbidden",
                         "missing client certificate; send one signed by admin.tls.client_ca");
    }
    const Sources sources = GetSources();
    if (sources.api == nullptr || !IsApiPath(path))
      return Get(sources, connection.head().method, path);
    HttpAnswer answer = sources.api->Answer(MakeApiRequest(connection));
    return {answer.status, answer.content_type, std::move(answer.body), std::move(answer.headers)};
  }

  [[nodiscard]] static Answer Get(const Sources& sources, std::string_view method,
                                  std::string_view path) {
    if (method != "GET" && method != "HEAD") {
      return {405, "text/plain", "GET and HEAD only\n", "Allow: GET, HEAD\r\n"};
    }
    if (path == "/metrics") {
      return {200, "text/plain; version=0.0.4; charset=utf-8", sources.metrics->Text()};
    }
    if (path == "/livez") return HealthAnswer("live", sources.probes.live);
    if (path == "/readyz") return HealthAnswer("ready", sources.probes.ready);
    if (path == "/healthz") {
      const Probes& probes = sources.probes;
      return HealthAnswer("healthy", probes.healthy ? probes.healthy : probes.ready);
    }
    if (const PageFile* file = sources.api == nullptr ? nullptr : FindPageFile(path)) {
      return {200, file->type, std::string(file->text), std::string(kPageHeaders)};
    }
    return {404, "text/plain",
            "not found; try /, /metrics, /livez, /readyz or /api/v1/openapi.json\n"};
  }

  [[nodiscard]] static HttpRequest MakeApiRequest(http::Connection& connection) {
    const http::RequestHead& head = connection.head();
    HttpRequest request;
    request.verb = head.method;
    request.path = std::string_view(head.path).substr(kApiPath.size());
    request.query = head.query;
    request.authorization = head.GetHeader("Authorization");
    request.content_type = head.GetHeader("Content-Type");
    request.host = head.GetHeader("Host");
    request.origin = head.GetHeader("Origin");
    request.get_header = [&head](std::string_view name) { return head.GetHeader(name); };
    request.from = connection.peer().ToString();
    request.proxied_from_elsewhere =
        (connection.has_proxy_header() && !connection.peer().is_loopback()) ||
        IsForwardedFromElsewhere(head.headers);
    request.read_body = [&connection](std::size_t bytes_max, std::string& body) {
      return ReadBody(connection, bytes_max, body);
    };
    return request;
  }

  static Outcome ReadBody(http::Connection& connection, std::size_t bytes_max, std::string& body) {
    switch (connection.ReadBody(bytes_max, body)) {
      case http::Connection::BodyResult::kComplete:
        return {};
      case http::Connection::BodyResult::kTooLarge:
        return {Outcome::Kind::kTooLarge, "the request body exceeds the limit of " +
                                              std::to_string(bytes_max >> 20U) + " MiB"};
      case http::Connection::BodyResult::kIncomplete:
        break;
    }
    return {Outcome::Kind::kInvalid, "the request body timed out or is incomplete"};
  }

  mutable std::mutex mutex_;  // of sources_
  Sources sources_;
  const bool requires_tls_;
  const bool requires_client_certificate_;
  http::ServerCounters counters_;
  http::HttpServer server_;  // last: its threads use the other members
};

Server::Server(const config::HostPort& address, const Metrics& metrics, Probes probes, Api* api,
               PortSecurity security) {
  try {
    impl_ = std::make_unique<Impl>(address, Impl::Sources{&metrics, std::move(probes), api},
                                   std::move(security));
  } catch (const std::system_error& error) {
    throw StartError("admin.http: cannot listen on " + config::FormatHostPort(address) + ": " +
                     error.what());
  }
}

Server::~Server() = default;

void Server::Switch(const Metrics& metrics, Probes probes, Api* api) {
  impl_->Switch(metrics, std::move(probes), api);
}

void Server::RegisterMetrics(Metrics& metrics) const {
  const http::ServerCounters& counters = impl_->counters();
  metrics.AddGauge("ternmq_admin_connections", "Open connections to the admin port; at most 64.",
                   {}, counters.connections);
  metrics.AddGauge("ternmq_admin_calls_waiting", "API calls that wait for their turn.", {},
                   counters.waiting);
  for (const auto& [reason, counter] :
       {std::pair("proxy", &counters.proxy_failed), std::pair("tls", &counters.tls_failed),
        std::pair("timeout", &counters.timed_out), std::pair("overload", &counters.evicted),
        std::pair("busy", &counters.busy)}) {
    metrics.AddCounter("ternmq_admin_connections_dropped_total",
                       "Connections that the admin port closed early, by reason.",
                       {{"reason", reason}}, *counter);
  }
}

std::uint16_t Server::port() const {
  return impl_->port();
}

}  // namespace tern::admin
