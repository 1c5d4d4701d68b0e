// Blocking requests to one URL, for the HTTP and InfluxDB targets.

#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/http_poster.h"
#include "broker/sink/target.h"

namespace tern::sink {

class HttpClient {
 public:
  using Headers = std::vector<std::string>;  // "Name: value"

  // Which responses acknowledge a request.
  enum class Success : std::uint8_t { kAny2xx, kNoContent };

  HttpClient(const std::string& url, const config::SinkTls& tls, std::chrono::milliseconds timeout,
             const std::atomic<bool>& cancelled, Success success = Success::kAny2xx);

  // Drops the connection and checks that a new one can be made. `headers` go with every request,
  // and count as secrets. They may replace `content_type`.
  Result Open(Headers headers, std::string_view content_type);
  // After Open().
  Result Post(std::string_view body, Headers headers = {});

 private:
  Result Send(auth::HttpPost post);
  [[nodiscard]] Result Interpret(const auth::HttpResponse& response) const;
  void AddSecret(std::string_view secret);
  [[nodiscard]] std::string QuoteBody(std::string body) const;

  const auth::HttpPoster::Options options_;
  const std::chrono::milliseconds timeout_;
  const std::atomic<bool>& cancelled_;
  const Success success_;
  Headers headers_;
  std::vector<std::string> secret_words_;
  std::optional<auth::HttpPoster> poster_;
};

// What is wrong, beginning with the key, such as "tls.ca: ...".
std::optional<std::string> CheckHttpEndpoint(const std::string& url, const config::SinkTls& tls);

// The names and values in the query, not decoded.
config::SinkMapping ListUrlParameters(const std::string& url);

// The value of an Authorization header for "USER:PASSWORD".
std::string EncodeBasicCredentials(std::string_view credentials);

}  // namespace tern::sink
