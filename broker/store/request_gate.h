// Holds a publish that has matched a catch-all until the routes of all shards are known, and with
// it the requests behind it. The match may have missed shared groups, and each of them is then
// assigned to one shard here. The leaders would each decide at another time, and disagree when a
// member subscribes in between (G2).
//
// Acknowledgements, floor reads and messages for ephemeral subscribers are never held.
// Bounded by the clients' windows, and by kBacklogMax for what nobody waits for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "broker/routing/index.h"
#include "broker/session/counters.h"
#include "broker/store/protocol/request.h"
#include "broker/store/routes/route_table.h"

namespace tern::replica {

class RequestGate final : public RequestSink {
 public:
  // Longer than an election. After it, a shard without a quorum no longer stalls the others.
  static constexpr std::uint64_t kRouteWaitMs = 5000;

  RequestGate(RequestSink& store, const routing::Index& index, const RouteTable& routes,
              session::Counters& counters)
      : store_(store), index_(index), routes_(routes), counters_(counters) {}

  void Submit(Request&& request) override;
  [[nodiscard]] bool NeedsRetainedFloor() const override { return store_.NeedsRetainedFloor(); }
  void AnnounceRetainedWrite() override { store_.AnnounceRetainedWrite(); }
  [[nodiscard]] tenancy::Ledger* GetLedger() const override { return store_.GetLedger(); }
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override {
    return store_.GetCatalog();
  }

  // Once per turn: passes on `items` more requests than have been queued since the last call.
  void Release(std::size_t items, std::uint64_t now_ms);
  // This node's incarnation has ended, and with it all connections.
  void Clear();

  [[nodiscard]] bool busy() const {
    return !held_.empty() && !MustAwaitRoutes(held_.front().request);
  }
  // Any thread.
  [[nodiscard]] const Gauge& held() const { return held_count_; }

 private:
  struct Held {
    Request request;
    // Of a publish: "share/filter" for each slot that is a group's. The index reuses slots.
    std::vector<std::string> groups;
    std::size_t bytes = 0;
  };

  [[nodiscard]] bool MustAwaitRoutes(const Request& request) const;
  // Drops a message without a ticket if too much is held.
  void Hold(Request&& request);
  [[nodiscard]] std::vector<std::string> NameGroups(const request::Publish& publish) const;
  // Brings the match up to date, with the result of an earlier NameGroups().
  void Rematch(request::Publish& publish, std::span<const std::string> groups);
  // Adds the missed groups for which the publish's shard is the first one with a member.
  void AddMissedGroups(request::Publish& publish);

  RequestSink& store_;
  const routing::Index& index_;
  const RouteTable& routes_;
  session::Counters& counters_;
  routing::MatchBuffer matches_;
  bool has_timed_out_ = false;
  std::uint64_t deadline_ms_ = UINT64_MAX;
  std::deque<Held> held_;
  std::size_t held_bytes_ = 0;
  std::size_t queued_since_release_ = 0;
  Gauge held_count_;
};

}  // namespace tern::replica
