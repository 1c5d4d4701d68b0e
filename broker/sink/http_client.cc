#include "broker/sink/http_client.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <curl/curl.h>

#include <algorithm>
#include <future>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "broker/net/tls/connector.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

constexpr std::size_t kResponseBytesMax = 64U << 10U;
constexpr std::size_t kQuotedBodyBytesMax = 300;
constexpr std::size_t kSecretWordBytesMin = 3;
constexpr std::int64_t kRetryAfterSecondsMax = 86'400;
constexpr std::chrono::milliseconds kHttpCancelCheck{50};

// Empty if the URL is malformed or has no such part.
std::string ReadUrlPart(const std::string& text, CURLUPart part, unsigned flags = 0) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), &curl_url_cleanup);
  char* value = nullptr;
  if (curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0) != CURLUE_OK ||
      curl_url_get(url.get(), part, &value, flags) != CURLUE_OK) {
    return {};
  }
  const std::unique_ptr<char, void (*)(void*)> owner(value, &curl_free);
  return value;
}

std::string DecodePercents(const std::string& text) {
  const std::unique_ptr<char, void (*)(void*)> decoded(
      curl_easy_unescape(nullptr, text.c_str(), 0, nullptr), &curl_free);
  return decoded ? decoded.get() : "";
}

}  // namespace

HttpClient::HttpClient(const std::string& url, const config::SinkTls& tls,
                       std::chrono::milliseconds timeout, const std::atomic<bool>& cancelled,
                       Success success)
    : options_{.owner = "sink",
               .thread_name = "sink-http",
               .url = url,
               .ca = tls.ca,
               .cert = tls.cert,
               .key = tls.key},
      timeout_(timeout),
      cancelled_(cancelled),
      success_(success) {}

Result HttpClient::Open(Headers headers, std::string_view content_type) {
  headers_ = std::move(headers);
  secret_words_.clear();
  bool has_content_type = false;
  for (const std::string& header : headers_) {
    if (absl::StartsWithIgnoreCase(header, "Content-Type:")) {
      has_content_type = true;
    } else {
      AddSecret(header.substr(header.find(':')));
    }
  }
  if (!has_content_type) headers_.push_back("Content-Type: " + std::string(content_type));

  const std::string credentials = ReadUrlPart(options_.url, CURLUPART_USER, CURLU_URLDECODE) + ':' +
                                  ReadUrlPart(options_.url, CURLUPART_PASSWORD, CURLU_URLDECODE);
  if (credentials != ":") AddSecret(credentials + ' ' + EncodeBasicCredentials(credentials));
  for (const auto& [name, value] : ListUrlParameters(options_.url)) {
    if (name == "db" || name == "rp" || name == "org" || name == "bucket") continue;
    AddSecret(DecodePercents(value.empty() ? name : value));
  }
  std::ranges::sort(secret_words_, std::greater(), [](const auto& word) { return word.size(); });

  try {
    poster_.emplace(options_);
  } catch (const std::runtime_error& error) {
    return {Result::Kind::kRetry, error.what()};
  }
  auth::HttpPost post;
  post.only_connects = true;
  return Send(std::move(post));
}

Result HttpClient::Post(std::string_view body, Headers headers) {
  auth::HttpPost post;
  post.body = body;
  post.other_headers = std::move(headers);
  post.other_headers.insert(post.other_headers.end(), headers_.begin(), headers_.end());
  return Send(std::move(post));
}

Result HttpClient::Send(auth::HttpPost post) {
  if (!poster_) return {Result::Kind::kRetry, "not connected"};
  const bool only_connects = post.only_connects;
  const auto promise = std::make_shared<std::promise<auth::HttpResponse>>();
  auto future = promise->get_future();
  post.response_bytes_max = kResponseBytesMax;
  post.truncates_response = true;
  post.deadline = std::chrono::steady_clock::now() + timeout_;
  post.done = [promise](const auth::HttpResponse& response) { promise->set_value(response); };
  poster_->Schedule([&poster = *poster_, &post] { poster.Send(std::move(post)); });
  while (future.wait_for(kHttpCancelCheck) != std::future_status::ready) {
    if (!cancelled_) continue;
    poster_.reset();
    return {Result::Kind::kRetry, "cancelled"};
  }
  const auth::HttpResponse response = future.get();
  if (response.error_text != nullptr) return {Result::Kind::kRetry, response.error_text};
  return only_connects ? Result{} : Interpret(response);
}

Result HttpClient::Interpret(const auth::HttpResponse& response) const {
  const long status = response.status;
  if (status / 100 == 2 && (success_ == Success::kAny2xx || Trim(response.body).empty())) return {};
  std::string error = "HTTP " + std::to_string(status);
  if (status / 100 == 2) error += " instead of 204; check the path of the URL, and any proxy";
  const std::string detail =
      status / 100 == 3 ? "redirects are not followed" : QuoteBody(response.body);
  if (!detail.empty()) error += ": " + detail;
  if (status == 400 || status == 413 || status == 422) return {Result::Kind::kRejected, error};
  return {Result::Kind::kRetry, error,
          std::clamp<std::int64_t>(response.retry_after_s, 0, kRetryAfterSecondsMax) * 1000};
}

// A server may echo a secret with its punctuation escaped, so each word of it is hidden.
void HttpClient::AddSecret(std::string_view secret) {
  std::string word;
  for (const char c : std::string(secret) + ' ') {
    if (absl::ascii_isalnum(c) || !absl::ascii_isascii(c)) {
      word += c;
      continue;
    }
    if (word.size() >= kSecretWordBytesMin) secret_words_.push_back(word);
    word.clear();
  }
}

std::string HttpClient::QuoteBody(std::string body) const {
  for (const std::string& word : secret_words_) {
    for (auto at = body.find(word); at != std::string::npos; at = body.find(word, at)) {
      body.replace(at, word.size(), "***");
    }
  }
  std::ranges::replace_if(body, absl::ascii_iscntrl, ' ');
  const std::string_view quoted = mqtt::TruncateUtf8(Trim(body), kQuotedBodyBytesMax);
  return std::string(mqtt::ValidUtf8(quoted) ? quoted : "");
}

std::optional<std::string> CheckHttpEndpoint(const std::string& url, const config::SinkTls& tls) {
  if (url.find_first_of("{}") != std::string::npos) return "url: takes no placeholders";
  const std::string scheme = ReadUrlPart(url, CURLUPART_SCHEME);
  // libcurl accepts other numbers of slashes, but such a URL would not be redacted.
  const bool has_two_slashes = url.find("://") == scheme.size() && url[scheme.size() + 3] != '/';
  if ((scheme != "http" && scheme != "https") || !has_two_slashes) {
    return "url: expected http://HOST/PATH or https://HOST/PATH, with special characters "
           "percent-encoded";
  }
  if (tls == config::SinkTls{}) return std::nullopt;
  if (scheme == "http") return "url: must begin with https://, because tls is set";
  if (tls.cert.empty() != tls.key.empty()) return "tls.cert: set both cert and key, or neither";
  tls::ConnectorOptions files;
  files.ca = tls.ca;
  files.cert = tls.cert;
  files.key = tls.key;
  const auto problems = tls::Connector::CheckFiles(files);
  if (problems.empty()) return std::nullopt;
  return "tls." + problems.front().key + ": " + problems.front().sentence;
}

config::SinkMapping ListUrlParameters(const std::string& url) {
  config::SinkMapping parameters;
  std::istringstream query(ReadUrlPart(url, CURLUPART_QUERY));
  for (std::string text; std::getline(query, text, '&');) {
    const std::size_t equals = text.find('=');
    parameters.emplace_back(text.substr(0, equals),
                            equals == std::string::npos ? "" : text.substr(equals + 1));
  }
  return parameters;
}

std::string EncodeBasicCredentials(std::string_view credentials) {
  return "Basic " + absl::Base64Escape({credentials.data(), credentials.size()});
}

}  // namespace tern::sink
