#include "broker/hook/service.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <variant>

#include "broker/hook/footprint.h"
#include "broker/hook/validation.h"
#include "storage/base/log.h"

namespace tern::hook {

namespace {

constexpr std::uint64_t kNsPerMs = 1'000'000;
constexpr std::size_t kLoginCacheBytes = std::size_t{32} << 20;
constexpr std::size_t kDetailBytesMax = 256;

// By Event::Kind.
constexpr std::array<std::string_view, 6> kEventKindNames = {
    "connected", "disconnected", "subscribed", "unsubscribed", "dropped", "published"};

template <typename Enum>
constexpr std::size_t IndexOf(Enum value) noexcept {
  return static_cast<std::size_t>(value);
}

unsigned ParseEventKinds(const std::vector<std::string>& names, bool rewrites_unsubscribe) {
  unsigned kinds = 0;
  for (std::size_t kind = 0; kind < kEventKindNames.size(); ++kind) {
    if (std::find(names.begin(), names.end(), kEventKindNames[kind]) != names.end()) {
      kinds |= 1U << kind;
    }
  }
  if (rewrites_unsubscribe) kinds &= ~(1U << IndexOf(Event::Kind::kUnsubscribed));
  return kinds;
}

std::int64_t ReadUnixMs() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::chrono::milliseconds ToLineTime(std::uint64_t now_ns) {
  return std::chrono::milliseconds(now_ns / kNsPerMs);
}

FailureCause CauseOf(const Failure& failure) {
  if (failure.kind == Failure::Kind::kServiceUnavailable) return FailureCause::kServiceError;
  return static_cast<FailureCause>(std::min(failure.kind, Failure::Kind::kInvalidResponse));
}

bool MeansUnavailable(const Failure& failure) {
  return failure.kind == Failure::Kind::kUnreachable ||
         failure.kind == Failure::Kind::kServiceUnavailable;
}

// A service that answers with another error is up. So one client's input cannot open the breaker.
bool MeansNoResponse(const Failure& failure) {
  return MeansUnavailable(failure) || failure.kind == Failure::Kind::kTimeout;
}

ItemResult ClassifyResult(const LoginResult& result) {
  if (result.verdict == LoginResult::Verdict::kAllow) return ItemResult::kAllowed;
  return result.verdict == LoginResult::Verdict::kNext ? ItemResult::kNext : ItemResult::kDenied;
}

ItemResult ClassifyResult(const AccessResult& result) {
  if (result.no_opinion) return ItemResult::kNext;
  if (!result.unsubscribe_from.empty()) return ItemResult::kReplaced;
  ItemResult summary = ItemResult::kAllowed;
  for (const TopicDecision& decision : result.topics) {
    if (!decision.allowed) return ItemResult::kDenied;
    if (decision.replacement) summary = ItemResult::kReplaced;
  }
  return summary;
}

ItemResult ClassifyResult(const PublishResult& result) {
  if (result.action == PublishResult::Action::kPass) return ItemResult::kAllowed;
  if (result.action == PublishResult::Action::kReplace) return ItemResult::kReplaced;
  if (result.action == PublishResult::Action::kDrop) return ItemResult::kDropped;
  return result.no_opinion ? ItemResult::kNext : ItemResult::kDenied;
}

void CallBackend(Backend& backend, const Batch<Login>& logins, Backend::Timeout timeout,
                 BatchDone<LoginResult> done) {
  backend.Authenticate(std::shared_ptr<const Login>(logins, &logins->front()), timeout,
                       [finish = std::move(done)](OrFailure<LoginResult> result) {
                         std::vector<OrFailure<LoginResult>> results;
                         results.push_back(std::move(result));
                         finish(std::move(results));
                       });
}

void CallBackend(Backend& backend, const Batch<AccessRequest>& requests, Backend::Timeout timeout,
                 BatchDone<AccessResult> done) {
  backend.Authorize(requests, timeout, std::move(done));
}

void CallBackend(Backend& backend, const Batch<Publish>& publishes, Backend::Timeout timeout,
                 BatchDone<PublishResult> done) {
  backend.Intercept(publishes, timeout, std::move(done));
}

template <typename Request, typename Result>
void ValidateResults(const std::vector<Request>& requests, std::vector<OrFailure<Result>>& results,
                     const config::Mqtt& limits) {
  if (results.size() != requests.size()) {
    results.assign(requests.size(),
                   Failure{Failure::Kind::kInvalidResponse,
                           "the number of results differs from the number of requests"});
    return;
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Result* result = std::get_if<Result>(&results[i]);
    if (result == nullptr) continue;
    if (const char* fault = FindFault(requests[i], *result, limits)) {
      results[i] = Failure{Failure::Kind::kInvalidResponse, fault};
    }
  }
}

template <typename Result>
void LimitCacheTimes(std::vector<OrFailure<Result>>& results, std::chrono::seconds longest) {
  if constexpr (!std::is_same_v<Result, PublishResult>) {
    for (OrFailure<Result>& item : results) {
      if (Result* result = std::get_if<Result>(&item)) {
        result->cache_for = std::clamp(result->cache_for, std::chrono::seconds(0), longest);
      }
    }
  }
}

std::size_t CountEventBytes(const Event& event) {
  return sizeof(Event) + CountBytes(event);
}

}  // namespace

Service::Service(Definition definition, const config::Mqtt& limits, Hooks::Clock clock)
    : settings_(std::move(definition.settings)),
      limits_(limits),
      clock_(clock),
      timeout_ns_(static_cast<std::uint64_t>(settings_.timeout.count()) * kNsPerMs),
      rewrites_unsubscribe_(definition.backend->RewritesUnsubscribe()),
      event_kinds_(ParseEventKinds(settings_.events, rewrites_unsubscribe_)),
      backend_(std::move(definition.backend)),
      login_cache_(kLoginCacheBytes) {
  logins_.status.used = settings_.authenticate;
  accesses_.status.used = settings_.authorize.subscribe || !settings_.authorize.publish.empty() ||
                          rewrites_unsubscribe_;
  publishes_.status.used = !settings_.intercept.topics.empty();
  observes_.status.used = event_kinds_ != 0;
}

Service::~Service() {
  Stop({});
}

void Service::Stop(std::chrono::steady_clock::time_point flush_until) {
  std::unique_lock lock(mutex_);
  events_sent_.wait_until(lock, flush_until, [this] {
    return backend_ == nullptr || observes_.status.in_progress == 0;
  });
  std::unique_ptr<Backend> backend = std::move(backend_);
  // The backend's thread may need the lock before it can end.
  lock.unlock();
  backend.reset();
}

// Logins, access requests and messages

void Service::Authenticate(Login login, const std::string& key,
                           std::function<void(OrFailure<LoginResult>)> done) {
  if (std::optional<LoginResult> cached = FindLogin(key)) return done(std::move(*cached));
  LoginJob job;
  job.bytes = sizeof(Login) + CountBytes(login);
  job.requests.push_back(std::move(login));
  job.done = [this, key, finish = std::move(done)](std::vector<OrFailure<LoginResult>> results) {
    if (const auto* result = std::get_if<LoginResult>(&results.front())) CacheLogin(key, *result);
    finish(std::move(results.front()));
  };
  Enqueue(logins_, std::move(job));
}

std::optional<LoginResult> Service::FindLogin(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const std::uint64_t now_ms = clock_() / kNsPerMs;
  const CachedLogin* cached = login_cache_.Find(key, now_ms);
  if (cached == nullptr) return std::nullopt;
  ++logins_.status.cache_hits;
  LoginResult result = cached->result;
  // The entry expires before this reaches 0, which would mean "unlimited".
  if (result.valid_for.count() > 0) {
    result.valid_for -= std::chrono::seconds((now_ms - cached->since_ms) / 1000);
  }
  return result;
}

void Service::CacheLogin(const std::string& key, const LoginResult& result) {
  std::chrono::seconds lifetime = result.cache_for;
  if (result.valid_for.count() > 0) lifetime = std::min(lifetime, result.valid_for);
  if (lifetime.count() == 0) return;
  const std::lock_guard lock(mutex_);
  const std::uint64_t now_ms = clock_() / kNsPerMs;
  login_cache_.Put(key, {result, now_ms}, CountBytes(result),
                   now_ms + static_cast<std::uint64_t>(lifetime.count()) * 1000);
}

void Service::ClearCaches() {
  const std::lock_guard lock(mutex_);
  cache_generation_.fetch_add(1, std::memory_order_relaxed);
  login_cache_.Clear();
  if (backend_ != nullptr) backend_->ClearCache();
}

void Service::Submit(AccessJob job) {
  if (!job.requests.empty() && job.requests.front().unsubscribe) {
    const std::lock_guard lock(mutex_);
    if (finished_event_number_ < subscribed_event_number_ && !events_stalled_) {
      unsubscribes_.push_back({std::move(job), subscribed_event_number_, clock_()});
      return;
    }
  }
  Enqueue(accesses_, std::move(job));
}

void Service::Submit(PublishJob job) {
  Enqueue(publishes_, std::move(job));
}

template <typename Request, typename Result>
void Service::Enqueue(Lane<Request, Result>& lane, Job<Request, Result> job) {
  Completions completions;
  {
    const std::lock_guard lock(mutex_);
    if (backend_ == nullptr) return;
    const std::uint64_t now_ns = clock_();
    const std::size_t size = job.requests.size();
    Queued<Request, Result> queued{std::move(job), size, now_ns, cache_generation()};
    // The other requests are bounded by pausing their connections.
    const bool full =
        lane.kind == CallKind::kAuthenticate && lane.bytes >= settings_.max_queued_bytes;
    lane.bytes += queued.job.bytes;
    if (full) {
      FailJob(lane, queued, FailureCause::kQueueFull,
              "more logins wait than max_queued_bytes allows", now_ns, completions);
    } else {
      lane.queue.push_back(std::move(queued));
      StartCalls(lane, now_ns, completions);
    }
  }
  for (const auto& complete : completions) complete();
}

// Deadlines need no timer: a job waits only behind older ones, whose calls end before it is due.
template <typename Request, typename Result>
void Service::StartCalls(Lane<Request, Result>& lane, std::uint64_t now_ns,
                         Completions& completions) {
  while (backend_ != nullptr && !lane.queue.empty()) {
    Queued<Request, Result>& first = lane.queue.front();
    if (now_ns + kNsPerMs > first.since_ns + timeout_ns_) {
      FailJob(lane, first, FailureCause::kTimeout,
              "timed out in the queue; the service is too slow or max_calls is too low", now_ns,
              completions);
      lane.queue.pop_front();
    } else if (lane.status.in_progress >= settings_.max_calls) {
      return;
    } else if (lane.breaker.MayAsk(now_ns / kNsPerMs)) {
      StartCall(lane, now_ns);
    } else {
      FailJob(lane, first, FailureCause::kBreakerOpen, {}, now_ns, completions);
      lane.queue.pop_front();
    }
  }
}

template <typename Request, typename Result>
void Service::StartCall(Lane<Request, Result>& lane, std::uint64_t now_ns) {
  const std::uint64_t since_ns = lane.queue.front().since_ns;
  const std::size_t size_max = lane.kind == CallKind::kAuthenticate ? 1 : settings_.batch;
  const auto call = std::make_shared<Call<Request, Result>>();
  std::size_t bytes = 0;
  // Jobs that have waited are merged. The call has the deadline of the oldest, so a job that is
  // much younger waits for the next call.
  while (!lane.queue.empty()) {
    Queued<Request, Result>& next = lane.queue.front();
    std::vector<Request> requests;
    if (call->jobs.empty()) {
      call->requests.swap(next.job.requests);
    } else if (call->requests.size() + next.size <= size_max &&
               bytes + next.job.bytes <= kBatchBytesMax &&
               next.since_ns - since_ns <= timeout_ns_ / 8) {
      requests.swap(next.job.requests);
      std::move(requests.begin(), requests.end(), std::back_inserter(call->requests));
    } else {
      break;
    }
    bytes += next.job.bytes;
    call->jobs.push_back(std::move(next));
    lane.queue.pop_front();
  }
  ++lane.status.calls;
  ++lane.status.in_progress;
  const Backend::Timeout timeout((since_ns + timeout_ns_ - now_ns) / kNsPerMs);
  CallBackend(*backend_, Batch<Request>(call, &call->requests), timeout,
              [this, &lane, call](std::vector<OrFailure<Result>> results) {
                FinishCall(lane, *call, std::move(results));
              });
}

template <typename Request, typename Result>
void Service::FailJob(Lane<Request, Result>& lane, Queued<Request, Result>& queued,
                      FailureCause cause, std::string_view detail, std::uint64_t now_ns,
                      Completions& completions) {
  lane.bytes -= queued.job.bytes;
  CountFailures(lane, cause, queued.size);
  // An open breaker must not hide why it opened.
  if (cause != FailureCause::kBreakerOpen) ReportFailure(lane, cause, detail, now_ns);
  const Failure::Kind kind =
      cause == FailureCause::kTimeout ? Failure::Kind::kTimeout : Failure::Kind::kUnreachable;
  completions.emplace_back([done = std::move(queued.job.done), size = queued.size, kind] {
    done(std::vector<OrFailure<Result>>(size, Failure{kind, {}}));
  });
}

template <typename Request, typename Result>
void Service::FinishCall(Lane<Request, Result>& lane, Call<Request, Result>& call,
                         std::vector<OrFailure<Result>> results) {
  ValidateResults(call.requests, results, limits_);
  // The service may have decided before a reload.
  const bool stale = call.jobs.front().cache_generation != cache_generation();
  LimitCacheTimes(results, stale ? std::chrono::seconds(0) : kCacheTimeMax);
  Completions completions;
  {
    const std::lock_guard lock(mutex_);
    if (backend_ == nullptr) return;
    const std::uint64_t now_ns = clock_();
    const Failure* first_failure = nullptr;
    bool responded = false;
    for (const OrFailure<Result>& item : results) {
      const Failure* failure = std::get_if<Failure>(&item);
      responded = responded || failure == nullptr || !MeansNoResponse(*failure);
      if (failure == nullptr) {
        ++lane.status.items[IndexOf(ClassifyResult(std::get<Result>(item)))];
        continue;
      }
      CountFailures(lane, CauseOf(*failure), 1);
      if (first_failure == nullptr) first_failure = failure;
    }
    if (first_failure != nullptr) {
      ReportFailure(lane, CauseOf(*first_failure), first_failure->detail, now_ns);
    }
    UpdateBreaker(lane, responded, now_ns);
    lane.seconds.Observe(static_cast<double>(now_ns - call.jobs.front().since_ns) * 1e-9);
    for (const auto& queued : call.jobs) lane.bytes -= queued.job.bytes;
    --lane.status.in_progress;
    StartCalls(lane, now_ns, completions);
  }
  if (call.jobs.size() == 1) {
    call.jobs.front().job.done(std::move(results));
  } else {
    auto next = std::make_move_iterator(results.begin());
    for (const auto& queued : call.jobs) {
      const auto first = std::exchange(next, next + static_cast<std::ptrdiff_t>(queued.size));
      queued.job.done(std::vector<OrFailure<Result>>(first, next));
    }
  }
  for (const auto& complete : completions) complete();
}

// Events

void Service::Observe(std::vector<Event> events) {
  const std::int64_t unix_ms = ReadUnixMs();
  const std::lock_guard lock(mutex_);
  if (backend_ == nullptr) return;
  std::size_t dropped = 0;
  for (Event& event : events) {
    event.number = ++last_event_number_;
    event.unix_ms = unix_ms;
    if (event_bytes_ >= settings_.max_queued_bytes) {
      ++dropped;
      continue;
    }
    if (event.kind == Event::Kind::kSubscribed) subscribed_event_number_ = event.number;
    event_bytes_ += CountEventBytes(event);
    events_.push_back(std::move(event));
  }
  const std::uint64_t now_ns = clock_();
  if (dropped > 0) {
    CountFailures(observes_, FailureCause::kQueueFull, dropped);
    DropEvents(dropped, now_ns);
  }
  StartEvents(now_ns);
}

void Service::RetryEvents() {
  const std::lock_guard lock(mutex_);
  events_stalled_ = false;
  StartEvents(clock_());
}

void Service::StartEvents(std::uint64_t now_ns) {
  if (backend_ == nullptr || events_.empty() || events_stalled_) return;
  if (observes_.status.in_progress > 0) return;
  const auto batch = std::make_shared<std::vector<Event>>();
  std::size_t bytes = 0;
  while (!events_.empty() && batch->size() < settings_.batch) {
    bytes += CountEventBytes(events_.front());
    if (!batch->empty() && bytes > kBatchBytesMax) break;
    batch->push_back(std::move(events_.front()));
    events_.pop_front();
  }
  ++observes_.status.calls;
  ++observes_.status.in_progress;
  backend_->Observe(batch, settings_.timeout,
                    [this, batch, now_ns](const OrFailure<Received>& result) {
                      FinishEvents(*batch, now_ns, result);
                    });
}

void Service::FinishEvents(const std::vector<Event>& events, std::uint64_t since_ns,
                           const OrFailure<Received>& result) {
  std::unique_lock lock(mutex_);
  if (backend_ == nullptr) return;
  const std::uint64_t now_ns = clock_();
  --observes_.status.in_progress;
  observes_.seconds.Observe(static_cast<double>(now_ns - since_ns) * 1e-9);
  const Failure* failure = std::get_if<Failure>(&result);
  if (failure == nullptr) {
    observes_.status.items[IndexOf(ItemResult::kAllowed)] += events.size();
  } else {
    CountFailures(observes_, CauseOf(*failure), events.size());
    ReportFailure(observes_, CauseOf(*failure), failure->detail, now_ns);
  }
  // Events that a service has got and failed on are not repeated: they would block all later ones.
  events_stalled_ = failure != nullptr && MeansUnavailable(*failure);
  if (events_stalled_) {
    events_.insert(events_.begin(), events.begin(), events.end());
  } else {
    for (const Event& event : events) event_bytes_ -= CountEventBytes(event);
    if (failure != nullptr) DropEvents(events.size(), now_ns);
    finished_event_number_ = events.back().number;
  }
  StartEvents(now_ns);
  events_sent_.notify_all();
  Completions completions;
  ReleaseUnsubscribes(now_ns, completions);
  lock.unlock();
  for (const auto& complete : completions) complete();
}

// A long queue of events delays an UNSUBACK only until the first call that ends after `timeout`.
void Service::ReleaseUnsubscribes(std::uint64_t now_ns, Completions& completions) {
  while (!unsubscribes_.empty()) {
    DeferredUnsubscribe& first = unsubscribes_.front();
    if (first.event_number > finished_event_number_ && !events_stalled_ &&
        now_ns < first.since_ns + timeout_ns_) {
      return;
    }
    completions.emplace_back(
        [this, job = std::move(first.job)]() mutable { Enqueue(accesses_, std::move(job)); });
    unsubscribes_.pop_front();
  }
}

void Service::DropEvents(std::size_t count, std::uint64_t now_ns) {
  events_dropped_ += count;
  if (!drop_lines_.Admit(ToLineTime(now_ns))) return;
  log::Warn(
      "hook events were dropped: the service failed, or more wait than max_queued_bytes allows",
      {{"hook", settings_.name}, {"dropped_total", events_dropped_}});
}

// Counters and log lines

void Service::AddUsage(const Usage& usage) {
  held_bytes_.fetch_add(usage.held_bytes, std::memory_order_relaxed);
  if (usage.cache_hits == 0 && usage.pauses == 0) return;
  const std::lock_guard lock(mutex_);
  accesses_.status.cache_hits += usage.cache_hits;
  pauses_ += usage.pauses;
  if (usage.pauses == 0 || !pause_lines_.Admit(ToLineTime(clock_()))) return;
  log::Warn("hook queue is full; publishers wait. Speed up the service or raise max_queued_bytes",
            {{"hook", settings_.name}, {"pauses_total", pauses_}});
}

void Service::CountFailures(Calls& calls, FailureCause cause, std::size_t items) {
  calls.status.items[IndexOf(ItemResult::kFailed)] += items;
  calls.status.failures[IndexOf(cause)] += items;
}

void Service::ReportFailure(Calls& calls, FailureCause cause, std::string_view detail,
                            std::uint64_t now_ns) {
  const std::string_view call = kCallKindNames[IndexOf(calls.kind)];
  const std::string_view cause_name = kFailureCauseNames[IndexOf(cause)];
  detail = detail.substr(0, kDetailBytesMax);
  last_failure_.assign(call).append(": ").append(cause_name).append(": ").append(detail);
  last_failure_unix_ms_ = ReadUnixMs();
  const auto admitted = calls.lines.Admit(ToLineTime(now_ns));
  if (!admitted) return;
  log::Warn("hook failed", {{"hook", settings_.name},
                            {"call", call},
                            {"cause", cause_name},
                            {"why", detail},
                            {"suppressed", admitted->suppressed}});
}

void Service::UpdateBreaker(Calls& calls, bool responded, std::uint64_t now_ns) const {
  const bool was_open = calls.breaker.open();
  if (responded) {
    calls.breaker.Succeeded();
  } else {
    calls.breaker.Failed(now_ns / kNsPerMs);
  }
  if (calls.breaker.open() == was_open) return;
  const std::string_view call = kCallKindNames[IndexOf(calls.kind)];
  if (was_open) {
    log::Info("hook recovered", {{"hook", settings_.name}, {"call", call}});
  } else {
    log::Warn("hook circuit breaker opened; requests fail at once until the service responds",
              {{"hook", settings_.name}, {"call", call}});
  }
}

Status Service::GetStatus() const {
  Status status;
  status.name = settings_.name;
  const std::lock_guard lock(mutex_);
  const std::array<const Calls*, 4> all = {&logins_, &accesses_, &publishes_, &observes_};
  for (const Calls* calls : all) {
    CallStatus& of_kind = status.calls[IndexOf(calls->kind)];
    of_kind = calls->status;
    of_kind.seconds = calls->seconds.Snapshot();
    of_kind.breaker_open = calls->breaker.open();
    status.breaker_open = status.breaker_open || of_kind.breaker_open;
  }
  status.queued_bytes = static_cast<std::uint64_t>(held_bytes()) + logins_.bytes + event_bytes_;
  status.pauses = pauses_;
  status.events_dropped = events_dropped_;
  status.last_failure = last_failure_;
  status.last_failure_unix_ms = last_failure_unix_ms_;
  return status;
}

}  // namespace tern::hook
