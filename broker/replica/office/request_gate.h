// The store as the reactors of a cluster node see it: passes their requests on, or holds them in
// order while the layout changes (layout_migration.h). A publish that matched a catch-all also
// waits until all routes are known, so that exactly one shard serves each shared group.
//
// Acknowledgements of deliveries and messages for other nodes' ephemeral subscribers are never
// held: neither depends on which set a shard belongs to. Nor are reads of floors, whose wait is
// bounded and which are repeated after the change.
//
// Bounded by the clients' windows, and by kBacklogMax for what nobody waits for. Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "broker/replica/office/publish_splitter.h"
#include "broker/replica/office/store_request.h"
#include "broker/session/counters.h"
#include "broker/session/store.h"
#include "storage/base/counter.h"

namespace tern::replica {

class RequestGate final : public RequestSink {
 public:
  // Longer than an election. After it, a shard without a quorum no longer stalls the others.
  static constexpr std::uint64_t kRouteWaitMs = 5000;

  // Messages for shard sets go through `splitter`, all else straight to `store`.
  RequestGate(RequestSink& store, PublishSplitter& splitter, session::Counters& counters)
      : store_(store), splitter_(splitter), counters_(counters) {}

  void SetClosed(bool closed) { is_closed_ = closed; }
  // Once per turn in the per-shard layout. Until the first call, no publish waits for routes.
  void UpdateRouteWait(std::uint64_t now_ms);
  // Unless closed: passes on `items` more requests than have been queued since the last call.
  void Release(std::size_t items);
  // This node's incarnation has ended, and with it all connections.
  void Clear();
  [[nodiscard]] bool busy() const {
    return !is_closed_ && !held_.empty() && !MustAwaitRoutes(held_.front().request);
  }
  // Any thread.
  [[nodiscard]] const Gauge& held() const { return held_count_; }

  void Submit(StoreRequest&& request) override;
  [[nodiscard]] bool OrdersRetained() const override { return store_.OrdersRetained(); }

 private:
  struct Held {
    StoreRequest request;
    std::vector<std::string> groups;  // of a publish; see PublishSplitter::NameGroups()
    std::size_t bytes = 0;
  };

  [[nodiscard]] bool MustAwaitRoutes(const StoreRequest& request) const;
  // Drops a message without a ticket if too much is held.
  void Hold(StoreRequest&& request);

  RequestSink& store_;
  PublishSplitter& splitter_;
  session::Counters& counters_;
  bool is_closed_ = false;
  bool may_await_routes_ = false;
  std::uint64_t route_deadline_ms_ = UINT64_MAX;
  std::deque<Held> held_;
  std::size_t held_bytes_ = 0;
  std::size_t queued_while_open_ = 0;
  Gauge held_count_;
};

}  // namespace tern::replica
