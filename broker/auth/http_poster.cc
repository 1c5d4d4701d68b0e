#include "broker/auth/http_poster.h"

#include <curl/curl.h>
#include <pthread.h>

#include <stdexcept>
#include <utility>

#include "broker/net/system_cas.h"

namespace tern::auth {
namespace {

// Empty if the URL has no such part.
std::string GetUrlPart(CURLU* url, CURLUPart part) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, 0) != CURLUE_OK) return {};
  const std::unique_ptr<char, void (*)(void*)> owner(text, &curl_free);
  return text;
}

}  // namespace

struct HttpPoster::Transfer {
  Transfer(CURLM* owner, HttpPost request) : multi(owner), post(std::move(request)) {}
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;
  ~Transfer() {
    curl_multi_remove_handle(multi, easy);
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
    curl_slist_free_all(connect_to);
  }

  static std::size_t AppendBody(const char* data, std::size_t size, std::size_t count, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    const std::size_t bytes = size * count;
    if (transfer.body.size() + bytes > transfer.post.response_bytes_max) return 0;
    transfer.body.append(data, bytes);
    return bytes;
  }

  HttpResponse TakeResponse(CURLcode code) {
    using Error = HttpResponse::Error;
    if (code == CURLE_OPERATION_TIMEDOUT) return {Error::kTimeout, "no response in time"};
    if (code == CURLE_WRITE_ERROR && post.truncates_response) code = CURLE_OK;
    if (code == CURLE_WRITE_ERROR) return {Error::kTooLarge, "the response is too large"};
    if (code != CURLE_OK) return {Error::kUnreachable, curl_easy_strerror(code)};
    HttpResponse response;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &response.status);
    response.body = std::move(body);
    curl_header* header = nullptr;
    if (curl_easy_header(easy, "cache-control", 0, CURLH_HEADER, -1, &header) == CURLHE_OK) {
      response.cache_control = header->value;
    }
    curl_off_t retry_after_s = 0;
    curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &retry_after_s);
    response.retry_after_s = retry_after_s;
    return response;
  }

  CURLM* const multi;
  CURL* const easy = curl_easy_init();
  curl_slist* headers = nullptr;
  curl_slist* connect_to = nullptr;
  HttpPost post;
  std::string body;
};

HttpPoster::HttpPoster(Options options) : options_(std::move(options)) {
  const bool initialized = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  if (initialized && !options_.server_name.empty()) ApplyServerName();
  if (initialized) multi_ = curl_multi_init();
  if (multi_ == nullptr) throw std::runtime_error(options_.owner + ": cannot initialize libcurl");
  curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, static_cast<long>(options_.max_connections));
  try {
    thread_ = std::thread([this] { Run(); });
  } catch (...) {
    curl_multi_cleanup(multi_);
    throw;
  }
}

HttpPoster::~HttpPoster() {
  Stop();
  transfers_.clear();
  curl_multi_cleanup(multi_);
}

// libcurl verifies the URL's host. So the name goes there, and the original host is kept for the
// connection and the Host header.
void HttpPoster::ApplyServerName() {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), &curl_url_cleanup);
  const auto set_part = [&](CURLUPart part, const std::string& text) {
    const CURLUcode code = curl_url_set(url.get(), part, text.c_str(), 0);
    if (code == CURLUE_OK) return;
    throw std::runtime_error(options_.owner + ": cannot combine the URL with tls.server_name: " +
                             curl_url_strerror(code));
  };
  set_part(CURLUPART_URL, options_.url);
  const std::string host = GetUrlPart(url.get(), CURLUPART_HOST);
  const std::string port = GetUrlPart(url.get(), CURLUPART_PORT);
  connect_to_ = "::" + host + ':';
  host_header_ = "Host: " + host + (port.empty() ? "" : ":") + port;
  const std::string& name = options_.server_name;
  set_part(CURLUPART_HOST, name.contains(':') ? '[' + name + ']' : name);
  options_.url = GetUrlPart(url.get(), CURLUPART_URL);
}

void HttpPoster::Stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  curl_multi_wakeup(multi_);
  thread_.join();
}

void HttpPoster::Schedule(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  curl_multi_wakeup(multi_);
}

void HttpPoster::Run() {
  pthread_setname_np(pthread_self(), options_.thread_name);
  while (RunScheduledTasks()) {
    StartWaitingPosts();
    int running = 0;
    curl_multi_perform(multi_, &running);
    FinishTransfers();
    if (!waiting_.empty() && transfers_.size() < options_.max_connections) continue;
    // libcurl shortens the wait to its own timers. Posts that wait for a connection have none.
    curl_multi_poll(multi_, nullptr, 0, waiting_.empty() ? 60'000 : 20, nullptr);
  }
}

bool HttpPoster::RunScheduledTasks() {
  std::vector<std::function<void()>> tasks;
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return false;
    tasks.swap(tasks_);
  }
  for (const auto& task : tasks) task();
  return true;
}

void HttpPoster::StartWaitingPosts() {
  const auto now = std::chrono::steady_clock::now();
  // Callbacks may add posts, so the queue is rebuilt behind them.
  for (std::size_t left = waiting_.size(); left > 0; --left) {
    HttpPost post = std::move(waiting_.front());
    waiting_.pop_front();
    if (post.deadline <= now) {
      post.done({HttpResponse::Error::kTimeout, "no time was left to send the request"});
    } else if (transfers_.size() < options_.max_connections) {
      const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(post.deadline - now);
      StartTransfer(std::move(post), timeout);
    } else {
      waiting_.push_back(std::move(post));
    }
  }
}

void HttpPoster::StartTransfer(HttpPost post, std::chrono::milliseconds timeout) {
  auto transfer = std::make_unique<Transfer>(multi_, std::move(post));
  CURL* const easy = transfer->easy;
  for (const std::string& header : transfer->post.other_headers) {
    transfer->headers = curl_slist_append(transfer->headers, header.c_str());
  }
  // Without the empty Expect, large bodies wait for a "100 Continue" that some servers never send.
  for (const char* header : {"Expect:", transfer->post.header.c_str(), host_header_.c_str()}) {
    if (*header != '\0') transfer->headers = curl_slist_append(transfer->headers, header);
  }
  curl_easy_setopt(easy, CURLOPT_URL, options_.url.c_str());
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  if (!options_.allow_http2) {
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  }
  if (transfer->post.only_connects) curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, 1L);
  curl_easy_setopt(easy, CURLOPT_PROXY, "");
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  // A transfer that times out does not wait for its name lookup.
  curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, static_cast<long>(timeout.count()));
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers);
  curl_easy_setopt(easy, CURLOPT_POSTFIELDS, transfer->post.body.c_str());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(transfer->post.body.size()));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &Transfer::AppendBody);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer.get());
  ConfigureTls(*transfer);
  if (easy == nullptr || curl_multi_add_handle(multi_, easy) != CURLM_OK) {
    transfer->post.done({HttpResponse::Error::kUnreachable, "libcurl cannot create a request"});
    return;
  }
  transfers_.emplace(easy, std::move(transfer));
}

void HttpPoster::ConfigureTls(Transfer& transfer) const {
  CURL* const easy = transfer.easy;
  if (!options_.ca.empty()) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, options_.ca.c_str());
    // Otherwise libcurl also trusts the system's directory of CAs.
    curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
  } else if (static const char* const system_cas = FindSystemCaFile(); system_cas != nullptr) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, system_cas);
  }
  if (!options_.cert.empty()) {
    curl_easy_setopt(easy, CURLOPT_SSLCERT, options_.cert.c_str());
    curl_easy_setopt(easy, CURLOPT_SSLKEY, options_.key.c_str());
  }
  // A replaced file applies to the next connection: no cached CAs, no resumed sessions.
  if (!options_.ca.empty() || !options_.cert.empty()) {
    curl_easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
  }
  if (!connect_to_.empty()) {
    transfer.connect_to = curl_slist_append(nullptr, connect_to_.c_str());
    curl_easy_setopt(easy, CURLOPT_CONNECT_TO, transfer.connect_to);
  }
}

void HttpPoster::FinishTransfers() {
  int left = 0;
  while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
    if (message->msg != CURLMSG_DONE) continue;
    const auto entry = transfers_.extract(message->easy_handle);
    Transfer& transfer = *entry.mapped();
    transfer.post.done(transfer.TakeResponse(message->data.result));
  }
}

}  // namespace tern::auth
