#include "broker/hook/link.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/auth/expiring_cache.h"
#include "broker/hook/cache_key.h"
#include "broker/hook/footprint.h"
#include "broker/hook/hooks.h"
#include "broker/hook/service.h"
#include "broker/mqtt/topic.h"

namespace tern::hook {

namespace {

constexpr std::uint64_t kTickMs = 1000;
constexpr std::size_t kAccessCacheBytes = std::size_t{8} << 20;  // per hook and reactor

}  // namespace

template <typename Request, typename Result>
struct Link::OpenJob {
  Job<Request, Result> job;
  std::vector<Part> parts;
};

struct Link::PerHook {
  explicit PerHook(Service& of) : service(of) {}

  Service& service;
  OpenJob<AccessRequest, AccessResult> accesses;
  OpenJob<Publish, PublishResult> publishes;
  std::vector<Event> events;
  Usage usage;  // not yet added to the service's
  auth::ExpiringCache<AccessResult> cache{kAccessCacheBytes};
  std::uint64_t cache_generation = 0;
};

bool Stage::Matches(std::string_view topic) const noexcept {
  return std::any_of(filters.begin(), filters.end(), [topic](const std::string& filter) {
    return filter.empty() || mqtt::Matches(filter, topic);
  });
}

Requester::Requester(Link& link, std::shared_ptr<const ClientInfo> client)
    : link_(link), client_(std::move(client)), id_(++link.last_requester_id_) {
  link_.requesters_.emplace(id_, this);
}

Requester::~Requester() {
  link_.requesters_.erase(id_);
}

Link::Link(Hooks& hooks, net::Reactor& reactor) : hooks_(hooks), reactor_(reactor), ticker_(*this) {
  for (const auto& service : hooks_.services_) {
    if (service->settings().authorize.subscribe) subscribe_hooks_.push_back(per_hook_.size());
    if (service->rewrites_unsubscribe()) unsubscribe_hooks_.push_back(per_hook_.size());
    event_kinds_ |= service->event_kinds();
    per_hook_.push_back(std::make_unique<PerHook>(*service));
  }
  for (const Stage::Kind kind :
       {Stage::Kind::kAuthorize, Stage::Kind::kIntercept, Stage::Kind::kAuthorizeNewTopic}) {
    for (std::size_t hook = 0; hook < per_hook_.size(); ++hook) {
      const auto& filters = kind == Stage::Kind::kIntercept ? settings(hook).intercept.topics
                                                            : settings(hook).authorize.publish;
      if (!filters.empty()) stages_.push_back({kind, hook, filters});
    }
  }
  if (event_kinds_ != 0 && !std::exchange(hooks_.has_ticker_, true)) {
    reactor_.ArmAfter(ticker_, kTickMs);
  }
  reactor_.AddTurnHook(*this);
}

Link::~Link() = default;

const config::Hook& Link::settings(std::size_t hook) const noexcept {
  return per_hook_[hook]->service.settings();
}

bool Link::WantsPublish(std::string_view topic) const noexcept {
  return std::any_of(stages_.begin(), stages_.end(), [topic](const Stage& stage) {
    return stage.kind != Stage::Kind::kAuthorizeNewTopic && stage.Matches(topic);
  });
}

Requester* Link::FindRequester(std::uint64_t id) const {
  const auto found = requesters_.find(id);
  return found == requesters_.end() ? nullptr : found->second;
}

void Link::Schedule(Requester& requester) {
  if (!std::exchange(requester.scheduled_, true)) scheduled_.push_back(requester.id_);
}

bool Link::OnTurn(std::uint64_t /*now_ms*/) {
  if (frozen() || scheduled_.empty()) return false;
  for (const std::uint64_t id : std::exchange(scheduled_, {})) {
    Requester* requester = FindRequester(id);
    if (requester == nullptr) continue;
    requester->scheduled_ = false;
    requester->OnScheduled();
  }
  for (const auto& hook : per_hook_) {
    SubmitJob(*hook, hook->accesses);
    SubmitJob(*hook, hook->publishes);
  }
  // Requesters may have given work to parts of the reactor that have finished this turn.
  return true;
}

void Link::AfterTurn(std::uint64_t /*turn_ns*/) {
  FlushEvents();
  for (const auto& hook : per_hook_) {
    if (hook->usage != Usage{}) hook->service.AddUsage(std::exchange(hook->usage, {}));
  }
  if (!frozen() && !scheduled_.empty()) reactor_.TurnAgain();
}

void Link::OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) {
  hooks_.Tick();
  reactor_.ArmAfter(ticker_, kTickMs);
}

void Link::Ask(Requester& requester, std::size_t hook, std::span<AccessRequest> requests,
               std::size_t bytes) {
  AddRequests(*per_hook_[hook], per_hook_[hook]->accesses, requester, requests, bytes);
}

void Link::Ask(Requester& requester, std::size_t hook, std::span<Publish> publishes,
               std::size_t bytes) {
  AddRequests(*per_hook_[hook], per_hook_[hook]->publishes, requester, publishes, bytes);
}

void Link::AskAboutUnsubscribe(Requester& requester, std::size_t hook, AccessRequest request,
                               std::size_t bytes) {
  FlushEvents();
  OpenJob<AccessRequest, AccessResult> open;
  AddRequests(*per_hook_[hook], open, requester, std::span(&request, 1), bytes);
  SubmitJob(*per_hook_[hook], open);
}

template <typename Request, typename Result>
void Link::AddRequests(PerHook& hook, OpenJob<Request, Result>& open, const Requester& requester,
                       std::span<Request> requests, std::size_t bytes) {
  if (open.job.requests.size() + requests.size() > hook.service.settings().batch ||
      open.job.bytes + bytes > kBatchBytesMax) {
    SubmitJob(hook, open);
  }
  open.job.requests.insert(open.job.requests.end(), std::make_move_iterator(requests.begin()),
                           std::make_move_iterator(requests.end()));
  open.job.bytes += bytes;
  open.parts.push_back({requester.id_, requests.size()});
}

template <typename Request, typename Result>
void Link::SubmitJob(PerHook& hook, OpenJob<Request, Result>& open) {
  if (open.parts.empty()) return;
  // The link is only touched by the task, which runs on its reactor or never.
  open.job.done = [link = this, &reactor = reactor_, parts = std::exchange(open.parts, {})](
                      std::vector<OrFailure<Result>> results) mutable {
    reactor.PostCall([link, owners = std::move(parts), answers = std::move(results)]() mutable {
      link->DeliverAnswers<Result>(owners, answers);
    });
  };
  hook.service.Submit(std::exchange(open.job, {}));
}

template <typename Result>
void Link::DeliverAnswers(std::span<const Part> parts, std::span<OrFailure<Result>> results) {
  for (const Part& part : parts) {
    if (Requester* requester = FindRequester(part.requester)) {
      requester->OnAnswers(results.first(part.size));
    }
    results = results.subspan(part.size);
  }
}

std::string& Link::BeginAccessKey(Requester& requester) {
  if (requester.client_key_.empty()) requester.client_key_ = MakeClientKey(*requester.client_);
  key_ = requester.client_key_;
  return key_;
}

bool Link::HasCachedAccess(std::size_t hook) const noexcept {
  return !per_hook_[hook]->cache.empty();
}

void Link::DropStaleCache(PerHook& hook) {
  const std::uint64_t generation = hook.service.cache_generation();
  if (std::exchange(hook.cache_generation, generation) != generation) hook.cache.Clear();
}

const AccessResult* Link::FindAccess(std::size_t hook, std::string_view key) {
  PerHook& state = *per_hook_[hook];
  DropStaleCache(state);
  const AccessResult* result = state.cache.Find(key, reactor_.now_ms());
  if (result != nullptr) ++state.usage.cache_hits;
  return result;
}

void Link::CacheAccess(std::size_t hook, std::string_view key, const AccessResult& result) {
  PerHook& state = *per_hook_[hook];
  DropStaleCache(state);
  state.cache.Put(key, result, CountBytes(result),
                  reactor_.now_ms() + static_cast<std::uint64_t>(result.cache_for.count()) * 1000);
}

void Link::AddHeldBytes(std::size_t hook, std::int64_t bytes) {
  per_hook_[hook]->usage.held_bytes += bytes;
}

bool Link::IsFull(std::size_t hook) const noexcept {
  const PerHook& state = *per_hook_[hook];
  return static_cast<std::uint64_t>(state.service.held_bytes() + state.usage.held_bytes) >=
         state.service.settings().max_queued_bytes;
}

void Link::CountPause(std::size_t hook) {
  ++per_hook_[hook]->usage.pauses;
}

void Link::Emit(Event event) {
  PerHook* last = nullptr;
  for (const auto& hook : per_hook_) {
    if (!hook->service.Observes(event.kind)) continue;
    if (last != nullptr) last->events.push_back(event);
    last = hook.get();
  }
  if (last != nullptr) last->events.push_back(std::move(event));
}

void Link::FlushEvents() {
  for (const auto& hook : per_hook_) {
    if (!hook->events.empty()) hook->service.Observe(std::exchange(hook->events, {}));
  }
}

}  // namespace tern::hook
