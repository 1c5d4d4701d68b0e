// HTTP and HTTPS requests to admin ports, through libcurl.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace tern::ctl {

// The global options that say where and how to connect.
struct ConnectionOptions {
  std::vector<std::string> endpoints;  // each may be a comma-separated list; none: the default
  std::string token_file;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  std::string tls_server_name;
  std::string tenant;  // within which all requests act; empty: none
};

inline constexpr const char* kDefaultEndpoint = "127.0.0.1:8080";

struct Endpoint {
  std::string name;  // as the user wrote it
  std::string host;  // an IPv6 address has its brackets
  std::string port;
  std::string base_path;  // of a reverse proxy; no trailing slash
  bool has_scheme = false;
  bool tls = false;
  bool verify_certificate = true;

  [[nodiscard]] bool is_loopback() const;
};

// At least one. Throws std::runtime_error.
[[nodiscard]] std::vector<Endpoint> ParseEndpoints(const ConnectionOptions& options);

struct HttpCall {
  std::string verb = "GET";
  std::string target;  // path and query
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  std::string token = {};
  std::string body = {};  // JSON, sent with POST
};

struct HttpResult {
  std::string error;  // why there is no complete response; empty if there is one
  bool sent = false;  // false: the node cannot have received the request
  long status = 0;
  std::string body;
};

class HttpClient {
 public:
  // Throws std::runtime_error if a TLS file cannot be read.
  explicit HttpClient(ConnectionOptions options);

  // Sends the request once, on a new connection.
  [[nodiscard]] HttpResult Send(const Endpoint& endpoint, const HttpCall& call);
  [[nodiscard]] const ConnectionOptions& options() const { return options_; }

 private:
  void ConfigureTls(const Endpoint& endpoint);

  const ConnectionOptions options_;
  const std::unique_ptr<void, void (*)(void*)> curl_;  // keeps TLS sessions and the CA store
};

// Percent-encodes a path segment or a query value.
[[nodiscard]] std::string EscapeUrlPart(const std::string& text);

// The error for a response that is not TernMQ's.
[[nodiscard]] std::string DescribeForeignResponse(long status);

}  // namespace tern::ctl
