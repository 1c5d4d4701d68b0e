#include "broker/auth/http_provider.h"

#include <openssl/sha.h>

#include <chrono>
#include <deque>
#include <string>
#include <utility>

#include "broker/auth/circuit_breaker.h"
#include "broker/auth/expiring_cache.h"
#include "broker/auth/http_answer.h"
#include "broker/auth/http_poster.h"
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

}  // namespace

// What the thread does.
class HttpProvider::Driver {
 public:
  explicit Driver(HttpProvider& provider)
      : provider_(provider),
        settings_(provider.settings_),
        breaker_(settings_.breaker_failures,
                 static_cast<std::uint64_t>(settings_.breaker_pause.count())),
        cache_(SIZE_MAX, settings_.cache_entries),
        poster_({.owner = "auth.http",
                 .thread_name = "auth-http",
                 .url = settings_.url,
                 .max_connections = settings_.max_concurrent,
                 .allow_http2 = true,
                 .ca = settings_.ca_file}) {}

  [[nodiscard]] HttpPoster& poster() { return poster_; }

  void Enqueue(std::shared_ptr<const Credentials> credentials, Reply reply) {
    queue_.push_back({std::move(credentials), std::move(reply)});
    StartSome();
  }

  void ClearCache() {
    cache_.Clear();
    ++cache_generation_;
  }

 private:
  struct Question {
    std::shared_ptr<const Credentials> credentials;
    Reply reply;
  };
  struct CachedAnswer {
    std::shared_ptr<const Identity> identity;
    std::string tenant;
  };
  struct Request {
    Question question;
    std::string key;  // empty: the answer is not cached
    std::uint64_t cache_generation;
  };

  void StartSome() {
    while (!queue_.empty() && active_ < settings_.max_concurrent) {
      Question question = std::move(queue_.front());
      queue_.pop_front();
      provider_.waiting_.fetch_sub(1, std::memory_order_relaxed);
      Start(std::move(question));
    }
    provider_.counters_.active.Set(static_cast<std::int64_t>(active_));
    provider_.counters_.open.Set(breaker_.open() ? 1 : 0);
  }

  void Start(Question question) {
    const std::uint64_t now_ms = NowMs();
    std::string key;
    if (settings_.cache_entries > 0 && settings_.cache_ttl.count() > 0) {
      key = CacheKey(*question.credentials);
      if (const CachedAnswer* cached = cache_.Find(key, now_ms)) {
        provider_.counters_.cache_hits.Add();
        Verdict verdict{Reason::kSuccess, {}, "", cached->identity};
        verdict.tenant = cached->tenant;
        return question.reply(std::move(verdict));
      }
    }
    if (!breaker_.MayAsk(now_ms)) {
      provider_.counters_.refused.Add();
      return question.reply({Reason::kServerUnavailable,
                             "the authentication service's circuit breaker is open", kHttpRule,
                             nullptr});
    }
    provider_.counters_.requests.Add();
    ++active_;
    std::string body = HttpQuestion(*question.credentials);
    poster_.Send({{},
                  std::move(body),
                  kAnswerBytesMax,
                  std::chrono::steady_clock::now() + settings_.timeout,
                  [this, request = Request{std::move(question), std::move(key), cache_generation_}](
                      const HttpResponse& response) {
                    --active_;
                    Answer(request, response);
                    StartSome();
                  }});
  }

  void Answer(const Request& request, const HttpResponse& response) {
    const char* const trouble = response.error_text;
    const std::uint64_t now_ms = NowMs();
    Verdict verdict;
    if (trouble != nullptr) {
      verdict = {Reason::kServerUnavailable, "the authentication service did not respond",
                 kHttpRule, nullptr};
    } else {
      verdict = ReadHttpAnswer(response.status, response.body, *request.question.credentials);
    }
    if (verdict.reason == Reason::kServerUnavailable) {
      provider_.counters_.failures.Add();
      const bool was_open = breaker_.open();
      breaker_.Failed(now_ms);
      if (!was_open) {
        log::Warn("HTTP authentication service failed",
                  {{"key", "auth.http.url"},
                   {"status", static_cast<std::int64_t>(response.status)},
                   {"why", trouble != nullptr ? std::string_view(trouble) : verdict.why},
                   {"left_alone", breaker_.open()}});
      }
    } else {
      if (breaker_.open()) log::Info("HTTP authentication service recovered");
      breaker_.Succeeded();
    }
    // After a reload: the service may have decided before it.
    if (verdict.reason == Reason::kSuccess && !request.key.empty() &&
        request.cache_generation == cache_generation_ && verdict.identity->valid_for_s == 0) {
      cache_.Put(request.key, {verdict.identity, verdict.tenant}, 0,
                 now_ms + static_cast<std::uint64_t>(settings_.cache_ttl.count()));
    }
    request.question.reply(std::move(verdict));
  }

  HttpProvider& provider_;
  const config::AuthHttp& settings_;
  CircuitBreaker breaker_;
  ExpiringCache<CachedAnswer> cache_;
  std::uint64_t cache_generation_ = 0;
  std::deque<Question> queue_;
  std::size_t active_ = 0;
  HttpPoster poster_;  // last: its thread uses the members above
};

HttpProvider::HttpProvider(const config::AuthHttp& settings)
    : settings_(settings), driver_(std::make_unique<Driver>(*this)) {}

HttpProvider::~HttpProvider() {
  Stop();
}

void HttpProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  if (waiting_.fetch_add(1, std::memory_order_relaxed) >= settings_.max_queued) {
    waiting_.fetch_sub(1, std::memory_order_relaxed);
    return reply({Reason::kServerBusy, "the authentication service's request queue is full",
                  kHttpRule, nullptr});
  }
  driver_->poster().Schedule([this, credentials, reply = std::move(reply)]() mutable {
    driver_->Enqueue(credentials, std::move(reply));
  });
}

void HttpProvider::ForgetAnswers() {
  driver_->poster().Schedule([this] { driver_->ClearCache(); });
}

void HttpProvider::Stop() {
  driver_->poster().Stop();
}

}  // namespace tern::auth
