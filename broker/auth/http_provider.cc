#include "broker/auth/http_provider.h"

#include <curl/curl.h>
#include <openssl/sha.h>

#include <array>
#include <chrono>
#include <deque>
#include <list>
#include <stdexcept>
#include <unordered_map>
#include <utility>

#include "broker/auth/circuit_breaker.h"
#include "broker/auth/http_answer.h"
#include "storage/base/log.h"

namespace tern::auth {

namespace {

using mqtt::Reason;

constexpr std::size_t kAnswerBytesMax = std::size_t{64} << 10;

std::uint64_t NowMs() {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                        std::chrono::steady_clock::now().time_since_epoch())
                                        .count());
}

// A hash of the request, so that the key covers every field that the service decides by and keeps
// no password. The client's port is left out: it changes with every connection.
std::string CacheKey(Credentials credentials) {
  credentials.peer = credentials.peer.substr(0, credentials.peer.rfind(':'));
  const std::string text = HttpQuestion(credentials);
  std::string key(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const std::uint8_t*>(text.data()), text.size(),
         reinterpret_cast<std::uint8_t*>(key.data()));
  return key;
}

// Allowed answers for a while, the oldest given up first.
class AnswerCache {
 public:
  AnswerCache(std::size_t entries, std::uint64_t ttl_ms) : entries_(entries), ttl_ms_(ttl_ms) {}

  [[nodiscard]] bool enabled() const { return entries_ > 0 && ttl_ms_ > 0; }
  std::shared_ptr<const Identity> Find(const std::string& key, std::uint64_t now_ms) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return nullptr;
    if (now_ms >= found->second->until_ms) {
      order_.erase(found->second);
      by_key_.erase(found);
      return nullptr;
    }
    return found->second->identity;
  }
  void Put(const std::string& key, std::shared_ptr<const Identity> identity, std::uint64_t now_ms) {
    if (const auto found = by_key_.find(key); found != by_key_.end()) {
      order_.erase(found->second);
      by_key_.erase(found);
    }
    if (by_key_.size() >= entries_) {
      by_key_.erase(order_.front().key);
      order_.pop_front();
    }
    order_.push_back({key, std::move(identity), now_ms + ttl_ms_});
    by_key_[key] = std::prev(order_.end());
  }
  void Clear() {
    by_key_.clear();
    order_.clear();
  }

 private:
  struct Entry {
    std::string key;
    std::shared_ptr<const Identity> identity;
    std::uint64_t until_ms;
  };
  const std::size_t entries_;
  const std::uint64_t ttl_ms_;
  std::list<Entry> order_;
  std::unordered_map<std::string, std::list<Entry>::iterator> by_key_;
};

}  // namespace

// What the thread does.
class HttpProvider::Driver {
 public:
  explicit Driver(HttpProvider& provider)
      : provider_(provider),
        settings_(provider.settings_),
        breaker_(settings_.breaker_failures,
                 static_cast<std::uint64_t>(settings_.breaker_pause.count())),
        cache_(settings_.cache_entries, static_cast<std::uint64_t>(settings_.cache_ttl.count())),
        multi_(curl_multi_init()),
        headers_(curl_slist_append(nullptr, "Content-Type: application/json")) {
    if (multi_ == nullptr || headers_ == nullptr) {
      throw std::runtime_error("auth.http: cannot initialize libcurl");
    }
    // No "Expect: 100-continue": it costs a round trip, and some servers never answer it.
    headers_ = curl_slist_append(headers_, "Expect:");
    curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, static_cast<long>(settings_.max_concurrent));
  }

  ~Driver() {
    for (auto& [easy, request] : active_) {
      curl_multi_remove_handle(multi_, easy);
      curl_easy_cleanup(easy);
    }
    for (CURL* easy : idle_) curl_easy_cleanup(easy);
    curl_multi_cleanup(multi_);
    curl_slist_free_all(headers_);
  }

  void Wake() { curl_multi_wakeup(multi_); }

  void Run() {
    while (TakeFresh()) {
      StartSome();
      int running = 0;
      curl_multi_perform(multi_, &running);
      FinishSome();
      provider_.counters_.active.Set(static_cast<std::int64_t>(active_.size()));
      provider_.counters_.open.Set(breaker_.open() ? 1 : 0);
      if (!queue_.empty() && active_.size() < settings_.max_concurrent) continue;
      curl_multi_poll(multi_, nullptr, 0, 1000, nullptr);
    }
  }

 private:
  struct Request {
    Question question;
    std::string key;  // empty: the answer is not cached
    std::string body;
    std::string answer;
  };

  // False when the thread is to end.
  bool TakeFresh() {
    const std::lock_guard lock(provider_.mutex_);
    if (std::exchange(provider_.forget_, false)) {
      cache_.Clear();
      // The service may have decided these before the reload.
      for (auto& [easy, request] : active_) request->key.clear();
    }
    for (Question& question : provider_.fresh_) queue_.push_back(std::move(question));
    provider_.fresh_.clear();
    return !provider_.stopping_;
  }

  void StartSome() {
    while (!queue_.empty() && active_.size() < settings_.max_concurrent) {
      Question question = std::move(queue_.front());
      queue_.pop_front();
      provider_.waiting_.fetch_sub(1, std::memory_order_relaxed);
      Start(std::move(question));
    }
  }

  void Start(Question question) {
    const std::uint64_t now_ms = NowMs();
    std::string key;
    if (cache_.enabled()) {
      key = CacheKey(*question.credentials);
      if (auto identity = cache_.Find(key, now_ms)) {
        provider_.counters_.cache_hits.Add();
        return question.reply({Reason::kSuccess, {}, "", std::move(identity)});
      }
    }
    if (!breaker_.MayAsk(now_ms)) {
      provider_.counters_.refused.Add();
      return question.reply({Reason::kServerUnavailable,
                             "the authentication service's circuit breaker is open", kHttpRule,
                             nullptr});
    }
    auto request = std::make_unique<Request>();
    request->question = std::move(question);
    request->key = std::move(key);
    request->body = HttpQuestion(*request->question.credentials);
    CURL* const easy = Prepare(*request);
    if (easy == nullptr || curl_multi_add_handle(multi_, easy) != CURLM_OK) {
      if (easy != nullptr) curl_easy_cleanup(easy);
      return Answer(*request, 0, "libcurl cannot create a request");
    }
    provider_.counters_.requests.Add();
    active_.emplace(easy, std::move(request));
  }

  CURL* Prepare(Request& request) {
    CURL* easy = nullptr;
    if (idle_.empty()) {
      easy = curl_easy_init();
      if (easy == nullptr) return nullptr;
    } else {
      easy = idle_.back();
      idle_.pop_back();
    }
    curl_easy_reset(easy);
    curl_easy_setopt(easy, CURLOPT_URL, settings_.url.c_str());
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, static_cast<long>(settings_.timeout.count()));
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers_);
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request.body.c_str());
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &TakeAnswer);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &request);
    if (!settings_.ca_file.empty()) {
      curl_easy_setopt(easy, CURLOPT_CAINFO, settings_.ca_file.c_str());
      // Otherwise libcurl also trusts the system's directory of CAs.
      curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
      // A replaced file applies to the next connection: no cached CAs, no resumed sessions.
      curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
      curl_easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    }
    return easy;
  }

  static std::size_t TakeAnswer(const char* data, std::size_t size, std::size_t count, void* user) {
    auto& request = *static_cast<Request*>(user);
    const std::size_t bytes = size * count;
    if (request.answer.size() + bytes > kAnswerBytesMax) return 0;  // Ends the transfer.
    request.answer.append(data, bytes);
    return bytes;
  }

  void FinishSome() {
    int left = 0;
    while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      CURL* const easy = message->easy_handle;
      const CURLcode code = message->data.result;
      const auto found = active_.find(easy);
      const std::unique_ptr<Request> request = std::move(found->second);
      active_.erase(found);
      long status = 0;
      if (code == CURLE_OK) curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
      curl_multi_remove_handle(multi_, easy);
      idle_.push_back(easy);
      Answer(*request, status, code == CURLE_OK ? nullptr : curl_easy_strerror(code));
    }
  }

  // `trouble`: there is no answer, and why.
  void Answer(Request& request, long status, const char* trouble) {
    const std::uint64_t now_ms = NowMs();
    Verdict verdict;
    if (trouble != nullptr) {
      verdict = {Reason::kServerUnavailable, "the authentication service did not respond",
                 kHttpRule, nullptr};
    } else {
      verdict = ReadHttpAnswer(status, request.answer, *request.question.credentials);
    }
    if (verdict.reason == Reason::kServerUnavailable) {
      provider_.counters_.failures.Add();
      const bool was_open = breaker_.open();
      breaker_.Failed(now_ms);
      if (!was_open) {
        log::Warn("HTTP authentication service failed",
                  {{"key", "auth.http.url"},
                   {"status", static_cast<std::int64_t>(status)},
                   {"why", trouble != nullptr ? std::string_view(trouble) : verdict.why},
                   {"left_alone", breaker_.open()}});
      }
    } else {
      if (breaker_.open()) log::Info("HTTP authentication service recovered");
      breaker_.Succeeded();
    }
    if (verdict.reason == Reason::kSuccess && !request.key.empty() &&
        verdict.identity->valid_for_s == 0) {
      cache_.Put(request.key, verdict.identity, now_ms);
    }
    request.question.reply(std::move(verdict));
  }

  HttpProvider& provider_;
  const config::AuthHttp& settings_;
  CircuitBreaker breaker_;
  AnswerCache cache_;
  CURLM* const multi_;
  curl_slist* headers_;
  std::deque<Question> queue_;
  std::unordered_map<CURL*, std::unique_ptr<Request>> active_;
  std::vector<CURL*> idle_;  // at most as many as were active at once
};

HttpProvider::HttpProvider(const config::AuthHttp& settings) : settings_(settings) {
  if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
    throw std::runtime_error("auth.http: cannot initialize libcurl");
  }
  driver_ = std::make_unique<Driver>(*this);
  thread_ = std::thread([this] { driver_->Run(); });
}

HttpProvider::~HttpProvider() {
  Stop();
}

void HttpProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  if (waiting_.fetch_add(1, std::memory_order_relaxed) >= settings_.max_queued) {
    waiting_.fetch_sub(1, std::memory_order_relaxed);
    return reply({Reason::kServerBusy, "the authentication service's request queue is full",
                  kHttpRule, nullptr});
  }
  {
    const std::lock_guard lock(mutex_);
    fresh_.push_back({credentials, std::move(reply)});
  }
  driver_->Wake();
}

void HttpProvider::ForgetAnswers() {
  {
    const std::lock_guard lock(mutex_);
    forget_ = true;
  }
  driver_->Wake();
}

void HttpProvider::Stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  driver_->Wake();
  thread_.join();
}

}  // namespace tern::auth
