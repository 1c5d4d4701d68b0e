// One hook as the whole node uses it: the queues in front of its backend, the limit of calls in
// progress, deadlines, circuit breakers, the validation of answers, counters and log lines.
//
// Any thread may call. The lock is taken per job, which is what one reactor turn has brought, and
// never while a job's `done` runs.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/auth/circuit_breaker.h"
#include "broker/auth/expiring_cache.h"
#include "broker/hook/backend.h"
#include "broker/hook/hooks.h"
#include "broker/hook/status.h"
#include "storage/base/line_limit.h"

namespace tern::hook {

// Of one call, unless a single request is larger.
inline constexpr std::size_t kBatchBytesMax = std::size_t{1} << 20;
inline constexpr std::uint32_t kBreakerFailures = 5;
inline constexpr std::uint64_t kBreakerPauseMs = 1000;

// Requests that stay together in one call: at most `batch` of them.
template <typename Request, typename Result>
struct Job {
  std::vector<Request> requests;
  std::size_t bytes = 0;
  // Gets one valid result or a failure per request, on any thread, perhaps before Submit() returns.
  // Not called after Stop().
  BatchDone<Result> done;
};
using LoginJob = Job<Login, LoginResult>;
using AccessJob = Job<AccessRequest, AccessResult>;
using PublishJob = Job<Publish, PublishResult>;

// What a reactor has counted in one turn.
struct Usage {
  std::int64_t held_bytes = 0;
  std::uint64_t cache_hits = 0;
  std::uint64_t pauses = 0;

  bool operator==(const Usage&) const = default;
};

class Service {
 public:
  Service(Definition definition, const config::Mqtt& limits, Hooks::Clock clock);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  ~Service();

  [[nodiscard]] const config::Hook& settings() const noexcept { return settings_; }
  [[nodiscard]] bool rewrites_unsubscribe() const noexcept { return rewrites_unsubscribe_; }
  [[nodiscard]] unsigned event_kinds() const noexcept { return event_kinds_; }
  [[nodiscard]] bool Observes(Event::Kind kind) const noexcept {
    return (event_kinds_ >> static_cast<unsigned>(kind) & 1U) != 0;
  }

  // Answers from the cache if it can. `key` is MakeLoginKey(login).
  void Authenticate(Login login, const std::string& key,
                    std::function<void(OrFailure<LoginResult>)> done);
  void Submit(AccessJob job);
  void Submit(PublishJob job);

  // Numbers the events and queues those for which there is room.
  void Observe(std::vector<Event> events);
  // Sends events again that did not reach the service.
  void RetryEvents();

  void AddUsage(const Usage& usage);
  // Of the messages that all reactors hold for this hook.
  [[nodiscard]] std::int64_t held_bytes() const noexcept {
    return held_bytes_.load(std::memory_order_relaxed);
  }

  void ClearCaches();
  // Changes with ClearCaches().
  [[nodiscard]] std::uint64_t cache_generation() const noexcept {
    return cache_generation_.load(std::memory_order_relaxed);
  }

  [[nodiscard]] Status GetStatus() const;
  void Stop(std::chrono::steady_clock::time_point flush_until);

 private:
  // The state of one kind of call.
  struct Calls {
    explicit Calls(CallKind of) : kind(of) {}

    const CallKind kind;
    CallStatus status;
    Histogram seconds;
    auth::CircuitBreaker breaker{kBreakerFailures, kBreakerPauseMs};
    log::LineLimit lines{1};
  };
  template <typename Request, typename Result>
  struct Queued {
    Job<Request, Result> job;
    std::size_t size = 0;  // the requests move into the call
    std::uint64_t since_ns = 0;
    std::uint64_t cache_generation = 0;
  };
  template <typename Request, typename Result>
  struct Lane : Calls {
    using Calls::Calls;

    std::deque<Queued<Request, Result>> queue;
    std::size_t bytes = 0;  // queued or in a call
  };
  template <typename Request, typename Result>
  struct Call {
    std::vector<Request> requests;
    std::vector<Queued<Request, Result>> jobs;
  };
  struct CachedLogin {
    LoginResult result;
    std::uint64_t since_ms = 0;
  };
  // Waits so that the service hears of a subscription before it hears of its end.
  struct DeferredUnsubscribe {
    AccessJob job;
    std::uint64_t event_number = 0;
    std::uint64_t since_ns = 0;
  };
  // Run when the lock is released.
  using Completions = std::vector<std::function<void()>>;

  template <typename Request, typename Result>
  void Enqueue(Lane<Request, Result>& lane, Job<Request, Result> job);
  template <typename Request, typename Result>
  void FinishCall(Lane<Request, Result>& lane, Call<Request, Result>& call,
                  std::vector<OrFailure<Result>> results);
  void FinishEvents(const std::vector<Event>& events, std::uint64_t since_ns,
                    const OrFailure<Received>& result);
  [[nodiscard]] std::optional<LoginResult> FindLogin(const std::string& key);
  void CacheLogin(const std::string& key, const LoginResult& result);

  // These need the lock.
  template <typename Request, typename Result>
  void StartCalls(Lane<Request, Result>& lane, std::uint64_t now_ns, Completions& completions);
  template <typename Request, typename Result>
  void StartCall(Lane<Request, Result>& lane, std::uint64_t now_ns);
  template <typename Request, typename Result>
  void FailJob(Lane<Request, Result>& lane, Queued<Request, Result>& queued, FailureCause cause,
               std::string_view detail, std::uint64_t now_ns, Completions& completions);
  void ReleaseUnsubscribes(std::uint64_t now_ns, Completions& completions);
  void StartEvents(std::uint64_t now_ns);
  void DropEvents(std::size_t count, std::uint64_t now_ns);
  static void CountFailures(Calls& calls, FailureCause cause, std::size_t items);
  void ReportFailure(Calls& calls, FailureCause cause, std::string_view detail,
                     std::uint64_t now_ns);
  void UpdateBreaker(Calls& calls, bool responded, std::uint64_t now_ns) const;

  const config::Hook settings_;
  const config::Mqtt limits_;
  const Hooks::Clock clock_;
  const std::uint64_t timeout_ns_;
  const bool rewrites_unsubscribe_;
  const unsigned event_kinds_;  // one bit per Event::Kind
  std::atomic<std::int64_t> held_bytes_{0};
  std::atomic<std::uint64_t> cache_generation_{0};

  mutable std::mutex mutex_;
  std::condition_variable events_sent_;
  std::unique_ptr<Backend> backend_;  // null after Stop()
  Lane<Login, LoginResult> logins_{CallKind::kAuthenticate};
  Lane<AccessRequest, AccessResult> accesses_{CallKind::kAuthorize};
  Lane<Publish, PublishResult> publishes_{CallKind::kIntercept};
  Calls observes_{CallKind::kObserve};
  auth::ExpiringCache<CachedLogin> login_cache_;
  std::deque<Event> events_;
  std::size_t event_bytes_ = 0;  // queued or in a call
  std::uint64_t last_event_number_ = 0;
  std::uint64_t finished_event_number_ = 0;       // confirmed or given up
  std::uint64_t subscribed_event_number_ = 0;     // of the newest kSubscribed that was queued
  std::deque<DeferredUnsubscribe> unsubscribes_;  // only while events are in a call
  std::uint64_t events_dropped_ = 0;
  bool events_stalled_ = false;  // until RetryEvents()
  std::uint64_t pauses_ = 0;
  log::LineLimit pause_lines_{1};
  log::LineLimit drop_lines_{1};
  std::string last_failure_;
  std::int64_t last_failure_unix_ms_ = 0;
};

}  // namespace tern::hook
