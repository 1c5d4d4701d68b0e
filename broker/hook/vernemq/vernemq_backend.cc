#include "broker/hook/vernemq/vernemq_backend.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "broker/auth/expiring_cache.h"
#include "broker/auth/http_poster.h"
#include "broker/hook/vernemq/json_requests.h"
#include "broker/hook/vernemq/json_responses.h"
#include "broker/mqtt/utf8.h"
#include "broker/tenancy/names.h"

namespace tern::hook {
namespace vernemq {
namespace {

using Clock = std::chrono::steady_clock;
using auth::HttpResponse;

// A response may be this much larger than its request, whose payload it may repeat.
constexpr std::size_t kResponseAllowance = std::size_t{16} << 20U;
constexpr std::size_t kPublishCacheBytes = std::size_t{32} << 20U;

std::uint64_t ToCacheTime(Clock::time_point time) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count());
}

// Everything in the request of auth_on_publish but the payload.
std::string MakePublishKey(const Publish& publish, Dialect dialect) {
  const Message& message = publish.message;
  // The properties are appended as bytes, because JSON cannot tell all correlation data apart.
  const Publish bare{publish.client,
                     {message.topic, {}, {}, message.expiry_s, message.qos, message.retain},
                     publish.will,
                     publish.will_delay_s};
  return EncodePublish(bare, dialect) + message.properties;
}

std::optional<Failure> FindHttpFailure(const HttpResponse& response) {
  switch (response.error) {
    case HttpResponse::Error::kUnreachable:
      return Failure{Failure::Kind::kUnreachable, response.error_text};
    case HttpResponse::Error::kTimeout:
      return Failure{Failure::Kind::kTimeout, response.error_text};
    case HttpResponse::Error::kTooLarge:
      return Failure{Failure::Kind::kInvalidResponse, response.error_text};
    case HttpResponse::Error::kNone:
      break;
  }
  if (response.status == 200) return std::nullopt;
  return Failure{Failure::Kind::kServiceError, "HTTP status " + std::to_string(response.status)};
}

// Runs the steps of one client one after another, and those of different clients side by side.
class ClientSequences : public std::enable_shared_from_this<ClientSequences> {
 public:
  using Next = std::function<void()>;
  // Returns true if it is finished; otherwise it calls `next` later.
  using Step = std::function<bool(Next next)>;

  explicit ClientSequences(std::function<void()> done) : done_(std::move(done)) {}

  void Add(const ClientInfo& client, Step step) {
    steps_[tenancy::QualifyName(client.tenant, client.client_id)].push_back(std::move(step));
  }

  void Start() {
    running_ = steps_.size() + 1;
    for (auto& entry : steps_) Continue(entry.second);
    EndSequence();
  }

 private:
  void Continue(std::deque<Step>& steps) {
    while (!steps.empty()) {
      const Step step = std::move(steps.front());
      steps.pop_front();
      if (!step([self = shared_from_this(), &steps] { self->Continue(steps); })) return;
    }
    EndSequence();
  }

  void EndSequence() {
    if (--running_ == 0) done_();
  }

  std::unordered_map<std::string, std::deque<Step>> steps_;
  std::size_t running_ = 0;
  std::function<void()> done_;
};

// The hooks that report an event, in the order in which VerneMQ calls them.
std::vector<std::string_view> ListEventHooks(const Event& event) {
  switch (event.kind) {
    case Event::Kind::kConnected:
      return {"on_client_wakeup", "on_register"};
    case Event::Kind::kDisconnected:
      return {event.durable ? "on_client_offline" : "on_client_gone"};
    case Event::Kind::kSubscribed:
      return {"on_subscribe"};
    case Event::Kind::kPublished:
      return {"on_publish"};
    case Event::Kind::kUnsubscribed:  // see RewritesUnsubscribe()
    case Event::Kind::kDropped:
      break;
  }
  return {};
}

class VernemqBackend final : public Backend {
 public:
  explicit VernemqBackend(const config::Hook& hook)
      : settings_(hook.vernemq),
        poster_({.owner = "hook " + hook.name,
                 .thread_name = "hook-vernemq",
                 .url = hook.vernemq.url,
                 .max_connections = hook.max_calls,
                 .ca = hook.tls.ca,
                 .cert = hook.tls.cert,
                 .key = hook.tls.key,
                 .server_name = hook.tls.server_name}) {}

  void Authenticate(std::shared_ptr<const Login> login, Timeout timeout,
                    std::function<void(OrFailure<LoginResult>)> done) override {
    poster_.Schedule([this, login = std::move(login), deadline = Clock::now() + timeout,
                      done = std::move(done)] {
      // JSON would make different passwords of this kind equal.
      if (login->password && !mqtt::ValidUtf8(*login->password)) return done(LoginResult{});
      const Call call = PrepareCall("auth_on_register", login->client, deadline);
      Send<LoginResult>(call, EncodeLogin(*login, call.dialect), done,
                        [login](const HttpResponse& response) {
                          auto result = DecodeLoginResponse(response.body, login->client);
                          auto* decided = std::get_if<LoginResult>(&result);
                          if (decided && decided->verdict == LoginResult::Verdict::kAllow) {
                            decided->cache_for = ParseMaxAge(response.cache_control);
                          }
                          return result;
                        });
    });
  }

  void Authorize(Batch<AccessRequest> requests, Timeout timeout,
                 BatchDone<AccessResult> done) override {
    RunBatch(std::move(requests), timeout, std::move(done), &VernemqBackend::AuthorizeSubscribe);
  }

  void Intercept(Batch<Publish> publishes, Timeout timeout,
                 BatchDone<PublishResult> done) override {
    RunBatch(std::move(publishes), timeout, std::move(done), &VernemqBackend::AuthorizePublish);
  }

  void Observe(Batch<Event> events, Timeout timeout,
               std::function<void(OrFailure<Received>)> done) override {
    poster_.Schedule([this, events = std::move(events), deadline = Clock::now() + timeout,
                      done = std::move(done)] {
      const auto result = std::make_shared<OrFailure<Received>>();
      const auto sequences =
          std::make_shared<ClientSequences>([events, result, done] { done(*result); });
      for (const Event& event : *events) {
        for (const std::string_view name : ListEventHooks(event)) {
          if (!IsConfigured(std::string(name)) && !IsConfigured(std::string(name) + "_m5"))
            continue;
          sequences->Add(*event.client, [this, &event, name, deadline, result](auto next) {
            const Call call = PrepareCall(name, *event.client, deadline);
            Send<Received>(
                call, EncodeEvent(event, name, call.dialect),
                [result, next](OrFailure<Received> outcome) {
                  if (std::holds_alternative<Received>(*result)) *result = std::move(outcome);
                  next();
                },
                [](const HttpResponse&) { return Received{}; });
            return false;
          });
        }
      }
      sequences->Start();
    });
  }

  [[nodiscard]] bool RewritesUnsubscribe() const override {
    return IsConfigured("on_unsubscribe") || IsConfigured("on_unsubscribe_m5");
  }

  void ClearCache() override {
    poster_.Schedule([this] {
      cache_.Clear();
      ++cache_generation_;
    });
  }

 private:
  struct Call {
    std::string hook_name;
    Dialect dialect;
    Clock::time_point deadline;
  };
  template <typename Result>
  using Done = std::function<void(OrFailure<Result>)>;
  // Returns the result if it is known without a request; otherwise `done` gets it later.
  template <typename Request, typename Result>
  using Handler = std::optional<OrFailure<Result>> (VernemqBackend::*)(const Request&,
                                                                       Clock::time_point,
                                                                       Done<Result> done);

  [[nodiscard]] bool IsConfigured(const std::string& hook_name) const {
    return std::ranges::find(settings_.hooks, hook_name) != settings_.hooks.end();
  }

  // If only one variant of a hook is configured it serves all clients, so that none escapes it by
  // choosing an MQTT version.
  [[nodiscard]] Call PrepareCall(std::string_view name, const ClientInfo& client,
                                 Clock::time_point deadline) const {
    const std::string plain(name);
    const bool m5 = IsConfigured(plain + "_m5") &&
                    (client.version == mqtt::Version::k5 || !IsConfigured(plain));
    return {m5 ? plain + "_m5" : plain, {m5, settings_.base64}, deadline};
  }

  template <typename Result>
  void Send(const Call& call, std::string body, Done<Result> done,
            std::function<OrFailure<Result>(const HttpResponse&)> decode) {
    const std::size_t response_bytes_max = body.size() + kResponseAllowance;
    poster_.Send(
        {"vernemq-hook: " + call.hook_name, std::move(body), response_bytes_max, call.deadline,
         [name = call.hook_name, done = std::move(done),
          decode = std::move(decode)](const HttpResponse& response) {
           const std::optional<Failure> failed = FindHttpFailure(response);
           OrFailure<Result> result = failed ? OrFailure<Result>(*failed) : decode(response);
           if (auto* failure = std::get_if<Failure>(&result)) {
             failure->detail.insert(0, name + ": ");
           }
           done(std::move(result));
         }});
  }

  template <typename Request, typename Result>
  void RunBatch(Batch<Request> requests, Timeout timeout, BatchDone<Result> done,
                Handler<Request, Result> handler) {
    poster_.Schedule([this, requests = std::move(requests), deadline = Clock::now() + timeout,
                      done = std::move(done), handler] {
      const auto results = std::make_shared<std::vector<OrFailure<Result>>>(requests->size());
      // Owns the requests and results that its steps refer to.
      const auto sequences = std::make_shared<ClientSequences>(
          [requests, results, done] { done(std::move(*results)); });
      for (std::size_t i = 0; i < requests->size(); ++i) {
        const Request& request = (*requests)[i];
        OrFailure<Result>& slot = (*results)[i];
        sequences->Add(*request.client, [this, handler, &request, &slot, deadline](auto next) {
          auto known = (this->*handler)(request, deadline, [&slot, next](OrFailure<Result> result) {
            slot = std::move(result);
            next();
          });
          if (known) slot = std::move(*known);
          return known.has_value();
        });
      }
      sequences->Start();
    });
  }

  std::optional<OrFailure<AccessResult>> AuthorizeSubscribe(const AccessRequest& request,
                                                            Clock::time_point deadline,
                                                            Done<AccessResult> done) {
    if (request.action != auth::Action::kSubscribe) {
      return Failure{Failure::Kind::kServiceError, "VerneMQ authorizes publishes by interception"};
    }
    if (request.unsubscribe) {
      const Call call = PrepareCall("on_unsubscribe", *request.client, deadline);
      Send<AccessResult>(call, EncodeUnsubscribe(request, call.dialect), std::move(done),
                         [&request, dialect = call.dialect](const HttpResponse& response) {
                           return DecodeUnsubscribeResponse(response.body, request.topics.size(),
                                                            dialect);
                         });
      return std::nullopt;
    }
    const Call call = PrepareCall("auth_on_subscribe", *request.client, deadline);
    Send<AccessResult>(
        call, EncodeSubscribe(request, call.dialect), std::move(done),
        [&request, dialect = call.dialect](const HttpResponse& response) {
          auto result = DecodeSubscribeResponse(response.body, request.topics, dialect);
          auto* decided = std::get_if<AccessResult>(&result);
          if (decided && std::ranges::any_of(decided->topics, &TopicDecision::allowed)) {
            decided->cache_for = ParseMaxAge(response.cache_control);
          }
          return result;
        });
    return std::nullopt;
  }

  std::optional<OrFailure<PublishResult>> AuthorizePublish(const Publish& publish,
                                                           Clock::time_point deadline,
                                                           Done<PublishResult> done) {
    const Call call = PrepareCall("auth_on_publish", *publish.client, deadline);
    if (!cache_.empty()) {
      if (const std::string* body =
              cache_.Find(MakePublishKey(publish, call.dialect), ToCacheTime(Clock::now()))) {
        return DecodePublishResponse(*body, publish, call.dialect);
      }
    }
    Send<PublishResult>(call, EncodePublish(publish, call.dialect), std::move(done),
                        [this, &publish, dialect = call.dialect,
                         generation = cache_generation_](const HttpResponse& response) {
                          auto result = DecodePublishResponse(response.body, publish, dialect);
                          const std::chrono::seconds max_age =
                              std::min(ParseMaxAge(response.cache_control), kCacheTimeMax);
                          if (max_age.count() > 0 && generation == cache_generation_ &&
                              std::holds_alternative<PublishResult>(result) &&
                              AllowsAnyPayload(response.body)) {
                            cache_.Put(MakePublishKey(publish, dialect), response.body,
                                       response.body.size(), ToCacheTime(Clock::now() + max_age));
                          }
                          return result;
                        });
    return std::nullopt;
  }

  const config::HookVernemq settings_;
  auth::ExpiringCache<std::string> cache_{
      kPublishCacheBytes};  // bodies of auth_on_publish responses
  std::uint64_t cache_generation_ = 0;
  auth::HttpPoster poster_;  // last: its thread uses the members above
};

}  // namespace
}  // namespace vernemq

std::unique_ptr<Backend> MakeVernemqBackend(const config::Hook& hook) {
  return std::make_unique<vernemq::VernemqBackend>(hook);
}

}  // namespace tern::hook
