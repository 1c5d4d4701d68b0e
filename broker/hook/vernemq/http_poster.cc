#include "broker/hook/vernemq/http_poster.h"

#include <curl/curl.h>
#include <pthread.h>

#include <stdexcept>
#include <string_view>
#include <utility>

namespace tern::hook::vernemq {
namespace {

// A response may be this much larger than its request, whose payload it may repeat.
constexpr std::size_t kResponseAllowance = std::size_t{16} << 20U;

}  // namespace

struct HttpPoster::Transfer {
  Transfer(CURLM* owner, HttpPost request) : multi(owner), post(std::move(request)) {}
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;
  ~Transfer() {
    curl_multi_remove_handle(multi, easy);
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
  }

  static std::size_t AppendBody(const char* data, std::size_t size, std::size_t count, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    const std::size_t bytes = size * count;
    if (transfer.body.size() + bytes > transfer.post.body.size() + kResponseAllowance) return 0;
    transfer.body.append(data, bytes);
    return bytes;
  }

  OrFailure<HttpResponse> TakeResult(CURLcode code) {
    if (code == CURLE_OPERATION_TIMEDOUT)
      return Failure{Failure::Kind::kTimeout, "no response in time"};
    if (code == CURLE_WRITE_ERROR) {
      return Failure{Failure::Kind::kInvalidResponse, "the response is too large"};
    }
    if (code != CURLE_OK) return Failure{Failure::Kind::kUnreachable, curl_easy_strerror(code)};
    long status = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (status != 200) {
      return Failure{Failure::Kind::kServiceError, "HTTP status " + std::to_string(status)};
    }
    curl_header* header = nullptr;
    const bool found =
        curl_easy_header(easy, "cache-control", 0, CURLH_HEADER, -1, &header) == CURLHE_OK;
    return HttpResponse{std::move(body), found ? header->value : ""};
  }

  CURLM* const multi;
  CURL* const easy = curl_easy_init();
  curl_slist* headers = nullptr;
  HttpPost post;
  std::string body;
};

HttpPoster::HttpPoster(const config::Hook& hook)
    : url_(hook.vernemq.url), tls_(hook.tls), max_connections_(hook.max_calls) {
  if (curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK) multi_ = curl_multi_init();
  if (multi_ == nullptr)
    throw std::runtime_error("hook " + hook.name + ": cannot initialize libcurl");
  curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, static_cast<long>(max_connections_));
  try {
    thread_ = std::thread([this] { Run(); });
  } catch (...) {
    curl_multi_cleanup(multi_);
    throw;
  }
}

HttpPoster::~HttpPoster() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  curl_multi_wakeup(multi_);
  thread_.join();
  transfers_.clear();
  curl_multi_cleanup(multi_);
}

void HttpPoster::Schedule(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  curl_multi_wakeup(multi_);
}

void HttpPoster::Run() {
  pthread_setname_np(pthread_self(), "hook-vernemq");
  while (RunScheduledTasks()) {
    StartWaitingPosts();
    int running = 0;
    curl_multi_perform(multi_, &running);
    FinishTransfers();
    if (!waiting_.empty() && transfers_.size() < max_connections_) continue;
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
  const Clock::time_point now = Clock::now();
  // Callbacks may add posts, so the queue is rebuilt behind them.
  for (std::size_t left = waiting_.size(); left > 0; --left) {
    HttpPost post = std::move(waiting_.front());
    waiting_.pop_front();
    if (post.deadline <= now) {
      post.done(Failure{Failure::Kind::kTimeout, "no time was left to send the request"});
    } else if (transfers_.size() < max_connections_) {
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
  const std::string hook_header = "vernemq-hook: " + transfer->post.hook_name;
  // Without the empty Expect, large bodies wait for a "100 Continue" that some servers never send.
  for (const char* header : {"Content-Type: application/json", "Expect:", hook_header.c_str()}) {
    transfer->headers = curl_slist_append(transfer->headers, header);
  }
  curl_easy_setopt(easy, CURLOPT_URL, url_.c_str());
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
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
  if (!tls_.ca.empty()) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, tls_.ca.c_str());
    // Otherwise libcurl also trusts the system's directory of CAs.
    curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  if (!tls_.cert.empty()) {
    curl_easy_setopt(easy, CURLOPT_SSLCERT, tls_.cert.c_str());
    curl_easy_setopt(easy, CURLOPT_SSLKEY, tls_.key.c_str());
  }
  if (easy == nullptr || curl_multi_add_handle(multi_, easy) != CURLM_OK) {
    transfer->post.done(Failure{Failure::Kind::kUnreachable, "libcurl cannot create a request"});
    return;
  }
  transfers_.emplace(easy, std::move(transfer));
}

void HttpPoster::FinishTransfers() {
  int left = 0;
  while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
    if (message->msg != CURLMSG_DONE) continue;
    const auto entry = transfers_.extract(message->easy_handle);
    Transfer& transfer = *entry.mapped();
    transfer.post.done(transfer.TakeResult(message->data.result));
  }
}

}  // namespace tern::hook::vernemq
