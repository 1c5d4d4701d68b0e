// One reactor's connection to the node's hooks. It collects the requests and events of a turn,
// hands them over at its end, and brings the answers back. Home: the reactor's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/config/hook_settings.h"
#include "broker/hook/backend.h"
#include "broker/net/loop.h"
#include "broker/net/reactor.h"

namespace tern::hook {

class Hooks;
class Link;

// One step of a message's way through the hooks.
struct Stage {
  enum class Kind : std::uint8_t { kAuthorize, kIntercept, kAuthorizeNewTopic };

  [[nodiscard]] bool Matches(std::string_view topic) const noexcept;

  Kind kind = Kind::kAuthorize;
  std::size_t hook = 0;
  std::span<const std::string> filters;  // "" matches every topic, also one that starts with '$'
};

// Asks hooks on behalf of one client. Answers for a destroyed requester are discarded.
class Requester {
 public:
  Requester(const Requester&) = delete;
  Requester& operator=(const Requester&) = delete;

  [[nodiscard]] const std::shared_ptr<const ClientInfo>& client() const noexcept { return client_; }

 protected:
  Requester(Link& link, std::shared_ptr<const ClientInfo> client);
  virtual ~Requester();

  [[nodiscard]] Link& link() const noexcept { return link_; }

 private:
  friend class Link;

  // See Link::Schedule().
  virtual void OnScheduled() = 0;
  // One element per request. The elements may be moved from.
  virtual void OnAnswers(std::span<OrFailure<AccessResult>> results) = 0;
  virtual void OnAnswers(std::span<OrFailure<PublishResult>> results) = 0;

  Link& link_;
  const std::shared_ptr<const ClientInfo> client_;
  const std::uint64_t id_;
  std::string client_key_;  // made on first use
  bool scheduled_ = false;
};

class Link final : private net::TurnHook, private net::TimerOwner {
 public:
  // Before the reactor starts.
  Link(Hooks& hooks, net::Reactor& reactor);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link();

  [[nodiscard]] const config::Hook& settings(std::size_t hook) const noexcept;
  // All that authorize publishes, all that intercept, then the first again for a changed topic.
  [[nodiscard]] std::span<const Stage> stages() const noexcept { return stages_; }
  [[nodiscard]] bool WantsPublish(std::string_view topic) const noexcept;
  // The hooks that authorize subscriptions.
  [[nodiscard]] std::span<const std::size_t> subscribe_hooks() const noexcept {
    return subscribe_hooks_;
  }
  // The hooks that may rewrite an UNSUBSCRIBE.
  [[nodiscard]] std::span<const std::size_t> unsubscribe_hooks() const noexcept {
    return unsubscribe_hooks_;
  }
  [[nodiscard]] bool Observes(Event::Kind kind) const noexcept {
    return (event_kinds_ >> static_cast<unsigned>(kind) & 1U) != 0;
  }

  // The node has no lease, so no answer may take effect.
  [[nodiscard]] bool frozen() const noexcept { return reactor_.frozen(); }
  // Calls OnScheduled() once, at the end of the first turn in which the node is not frozen.
  void Schedule(Requester& requester);

  // Only from OnScheduled(). The requests, at most `batch` of them, go into one call; they are
  // moved from.
  void Ask(Requester& requester, std::size_t hook, std::span<AccessRequest> requests,
           std::size_t bytes);
  void Ask(Requester& requester, std::size_t hook, std::span<Publish> publishes, std::size_t bytes);
  // The request is a job of its own, because it may have to wait for events.
  void AskAboutUnsubscribe(Requester& requester, std::size_t hook, AccessRequest request,
                           std::size_t bytes);

  // Valid until the next call. The key is the client's followed by AppendAccessKey().
  [[nodiscard]] std::string& BeginAccessKey(Requester& requester);
  [[nodiscard]] bool HasCachedAccess(std::size_t hook) const noexcept;
  [[nodiscard]] const AccessResult* FindAccess(std::size_t hook, std::string_view key);
  void CacheAccess(std::size_t hook, std::string_view key, const AccessResult& result);

  // Messages that are held for a hook count against its max_queued_bytes.
  void AddHeldBytes(std::size_t hook, std::int64_t bytes);
  [[nodiscard]] bool IsFull(std::size_t hook) const noexcept;
  void CountPause(std::size_t hook);

  void Emit(Event event);
  // Numbers the events now instead of at the end of the turn.
  void FlushEvents();

 private:
  friend class Requester;
  struct PerHook;
  template <typename Request, typename Result>
  struct OpenJob;
  // A requester's consecutive requests in a job.
  struct Part {
    std::uint64_t requester;
    std::size_t size;
  };

  bool OnTurn(std::uint64_t now_ms) override;
  void AfterTurn(std::uint64_t turn_ns) override;
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  [[nodiscard]] Requester* FindRequester(std::uint64_t id) const;
  template <typename Request, typename Result>
  void AddRequests(PerHook& hook, OpenJob<Request, Result>& open, const Requester& requester,
                   std::span<Request> requests, std::size_t bytes);
  template <typename Request, typename Result>
  void SubmitJob(PerHook& hook, OpenJob<Request, Result>& open);
  template <typename Result>
  void DeliverAnswers(std::span<const Part> parts, std::span<OrFailure<Result>> results);
  static void DropStaleCache(PerHook& hook);

  Hooks& hooks_;
  net::Reactor& reactor_;
  std::vector<std::unique_ptr<PerHook>> per_hook_;
  std::vector<Stage> stages_;
  std::vector<std::size_t> subscribe_hooks_;
  std::vector<std::size_t> unsubscribe_hooks_;
  unsigned event_kinds_ = 0;  // one bit per Event::Kind
  std::unordered_map<std::uint64_t, Requester*> requesters_;
  std::uint64_t last_requester_id_ = 0;
  std::vector<std::uint64_t> scheduled_;
  std::string key_;
  net::Timer ticker_;
};

}  // namespace tern::hook
