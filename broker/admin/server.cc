// civetweb is used in this file only. All requests go to one callback; nothing is served from disk.
#include "broker/admin/server.h"

#include <arpa/inet.h>
#include <civetweb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <exception>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string_view>
#include <thread>
#include <utility>

#include "broker/admin/page/page.h"
#include "broker/config/field.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

constexpr std::uint32_t kThreads = 2 * Api::kCallsMax;
// A client that sends nothing holds a thread this long at most.
constexpr const char* kRequestTimeoutMs = "2000";
// Head of a request. A client identifier and a topic filter in a cursor may have 64 KiB each.
constexpr const char* kRequestBytesMax = "262144";
// A body may take so long as a whole, and one second more for each MiB.
constexpr auto kBodyTimeMax = std::chrono::seconds(10);
constexpr std::string_view kApiPath = "/api/v1";
constexpr const char* kWaitingConnectionsMax = "64";
constexpr auto kKnockInterval = std::chrono::milliseconds(20);

struct Answer {
  int status = 200;
  std::string_view type = "application/json";
  std::string body;
  std::string headers = {};  // further ones, with their line ends
};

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
  Impl(const config::HostPort& http, const Metrics& metrics, Probes probes, Api* api)
      : sources_{&metrics, std::move(probes), api} {
    Start(http);
  }
  ~Impl() {
    // civetweb's accepting thread looks every two seconds whether it should stop. Connections make
    // it look at once; the first ones may come before mg_stop() has told it.
    std::atomic<bool> stopped = false;
    std::thread knocker([&] {
      while (!stopped) {
        Knock();
        std::this_thread::sleep_for(kKnockInterval);
      }
    });
    mg_stop(context_);
    stopped = true;
    knocker.join();
  }

  [[nodiscard]] std::uint16_t port() const { return port_; }

  void Switch(const Metrics& metrics, Probes probes, Api* api) {
    const std::scoped_lock lock(mutex_);
    sources_ = {&metrics, std::move(probes), api};
  }

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

 private:
  struct Sources {
    const Metrics* metrics;
    Probes probes;
    Api* api;
  };

  [[nodiscard]] Sources GetSources() const {
    const std::scoped_lock lock(mutex_);
    return sources_;
  }

  // Connects to the own port and lets go.
  void Knock() const {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return;
    (void)connect(fd, reinterpret_cast<const sockaddr*>(&bound_), sizeof(bound_));
    close(fd);
  }

  void Start(const config::HostPort& bind) {
    const std::string address = config::FormatHostPort(bind);
    const std::string threads = std::to_string(kThreads);
    const char* options[] = {"listening_ports", address.c_str(), "num_threads", threads.c_str(),
                             "request_timeout_ms", kRequestTimeoutMs, "max_request_size",
                             kRequestBytesMax, "connection_queue", kWaitingConnectionsMax,
                             // What is in a path may have slashes of its own.
                             "decode_url", "no", "enable_directory_listing", "no",
                             "access_control_allow_methods", "", nullptr};
    mg_callbacks callbacks{};
    callbacks.begin_request = [](mg_connection* connection) {
      return Of(connection)->Serve(connection);
    };
    callbacks.log_message = [](const mg_connection* connection, const char* message) {
      if (Impl* self = Of(connection)) self->Note(message);
      return 1;
    };
    context_ = mg_start(&callbacks, this, options);
    if (context_ == nullptr) {
      throw StartError("admin.http: cannot listen on " + address +
                       (start_messages_.empty() ? "" : ": " + start_messages_));
    }
    started_ = true;
    std::array<mg_server_port, 2> ports{};
    if (mg_get_server_ports(context_, static_cast<int>(ports.size()), ports.data()) > 0) {
      port_ = static_cast<std::uint16_t>(ports[0].port);
    }
    bound_.sin_family = AF_INET;
    bound_.sin_port = htons(port_);
    inet_pton(AF_INET, bind.host.c_str(), &bound_.sin_addr);  // 0.0.0.0 connects to this machine
  }

  static Impl* Of(const mg_connection* connection) {
    return static_cast<Impl*>(mg_get_user_data(mg_get_context(connection)));
  }

  // Until the server runs, messages come from this thread and say why it does not; afterwards they
  // are about what clients did.
  void Note(const char* message) {
    if (started_) {
      log::Debug("admin port", {{"message", message}});
    } else {
      start_messages_ += start_messages_.empty() ? "" : "; ";
      start_messages_ += message;
    }
  }

  // Returns the status, as civetweb wants it. No exception may pass through its C code.
  int Serve(mg_connection* connection) const noexcept {
    try {
      const mg_request_info* request = mg_get_request_info(connection);
      const std::string_view path = TextOf(request->local_uri_raw);
      const std::string_view method = request->request_method;
      const bool of_api =
          path.starts_with(kApiPath) && path.substr(kApiPath.size()).starts_with('/');
      const Sources sources = GetSources();
      const Answer answer =
          of_api && sources.api != nullptr
              ? AskApi(*sources.api, connection, *request, path.substr(kApiPath.size()))
              : Get(sources, method, path);
      Send(connection, answer, method == "HEAD");
      return answer.status;
    } catch (const std::exception& error) {
      log::Error("admin request failed", {{"error", error.what()}});
      return 500;
    }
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

  [[nodiscard]] static Answer AskApi(Api& api, mg_connection* connection,
                                     const mg_request_info& info, std::string_view path) {
    HttpRequest request;
    request.verb = info.request_method;
    request.path = path;
    request.query = TextOf(info.query_string);
    request.authorization = TextOf(mg_get_header(connection, "Authorization"));
    request.content_type = TextOf(mg_get_header(connection, "Content-Type"));
    request.host = TextOf(mg_get_header(connection, "Host"));
    request.from = std::string(info.remote_addr) + ':' + std::to_string(info.remote_port);
    request.read_body = [connection, &info](std::size_t bytes_max, std::string& body) {
      return ReadBody(connection, info.content_length, bytes_max, body);
    };
    HttpAnswer answer = api.Answer(request);
    return {answer.status, "application/json", std::move(answer.body), std::move(answer.headers)};
  }

  // `announced`: negative where the request does not say.
  static Outcome ReadBody(mg_connection* connection, long long announced, std::size_t bytes_max,
                          std::string& body) {
    const Outcome too_large(
        Outcome::Kind::kTooLarge,
        "the request body exceeds the limit of " + std::to_string(bytes_max >> 20U) + " MiB");
    if (announced > static_cast<long long>(bytes_max)) return too_large;
    const auto until = std::chrono::steady_clock::now() + kBodyTimeMax +
                       std::chrono::seconds(std::max(announced, 0LL) >> 20U);
    std::array<char, 16384> part{};
    for (int n = 0; (n = mg_read(connection, part.data(), part.size())) > 0;) {
      body.append(part.data(), static_cast<std::size_t>(n));
      if (body.size() > bytes_max) return too_large;
      if (std::chrono::steady_clock::now() > until) break;
    }
    if (announced > 0 && body.size() < static_cast<std::size_t>(announced)) {
      return {Outcome::Kind::kInvalid, "the request body timed out or is incomplete"};
    }
    return {};
  }

  static std::string_view TextOf(const char* text) { return text == nullptr ? "" : text; }

  static void Send(mg_connection* connection, const Answer& answer, bool head) {
    std::string text = "HTTP/1.1 " + std::to_string(answer.status) + ' ';
    text.append(mg_get_response_code_text(connection, answer.status));
    text.append("\r\nContent-Type: ").append(answer.type);
    text.append("\r\nContent-Length: ").append(std::to_string(answer.body.size()));
    text.append("\r\nCache-Control: no-store\r\nConnection: close\r\n");
    text.append(answer.headers).append("\r\n");
    if (!head) text += answer.body;
    mg_write(connection, text.data(), text.size());
  }

  mutable std::mutex mutex_;  // of sources_
  Sources sources_;
  std::string start_messages_;
  std::atomic<bool> started_ = false;
  mg_context* context_ = nullptr;
  std::uint16_t port_ = 0;
  sockaddr_in bound_{};
};

Server::Server(const config::HostPort& http, const Metrics& metrics, Probes probes, Api* api)
    : impl_(std::make_unique<Impl>(http, metrics, std::move(probes), api)) {}
Server::~Server() = default;

void Server::Switch(const Metrics& metrics, Probes probes, Api* api) {
  impl_->Switch(metrics, std::move(probes), api);
}

std::uint16_t Server::port() const {
  return impl_->port();
}

}  // namespace tern::admin
