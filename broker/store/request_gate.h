// Holds a publish that has matched a catch-all until the routes of all shards are known, and with
// it the requests behind it. The match may have missed shared groups, and each of them is then
// assigned to one shard here. The leaders would each decide at another time, and disagree when a
// member subscribes in between (G2).
//
// Acknowledgements, floor reads and messages for ephemeral subscribers are never held.
// Bounded by the clients' windows, and by kBacklogMax for what nobody waits for.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "broker/routing/index.h"
#include "broker/store/protocol/request.h"
#include "broker/store/routes/route_table.h"
#include "storage/base/counter.h"

namespace tern::replica {

// One per reactor.
class RequestGate {
 public:
  // Longer than an election. After it, a shard without a quorum no longer stalls the others.
  static constexpr std::uint64_t kRouteWaitMs = 5000;

  // `held` counts the requests of all gates.
  RequestGate(const routing::Index& index, const RouteTable& routes, Gauge& held)
      : index_(index), routes_(routes), held_count_(held) {}

  [[nodiscard]] bool MustHold(const Request& request) const {
    return held_.empty() ? HasMatchedCatchAll(request) : !IsNeverHeld(request);
  }
  // False if it has dropped a message without a ticket, because too much is held.
  [[nodiscard]] bool Hold(Request&& request);
  // Once per turn: passes on `items` more requests than have been queued since the last call.
  void Release(std::size_t items, std::uint64_t now_ms, absl::FunctionRef<void(Request&&)> pass);
  // This node's incarnation has ended: passes on all requests as they are, to be dropped.
  void Clear(absl::FunctionRef<void(Request&&)> pass);

  [[nodiscard]] bool empty() const { return held_.empty(); }
  [[nodiscard]] bool busy() const {
    return !held_.empty() && !MustAwaitRoutes(held_.front().request);
  }

 private:
  struct Held {
    Request request;
    // Of a publish: "share/filter" for each slot that is a group's. The index reuses slots.
    std::vector<std::string> groups;
    std::size_t bytes = 0;
  };

  [[nodiscard]] bool MustAwaitRoutes(const Request& request) const;
  [[nodiscard]] static bool IsNeverHeld(const Request& request);
  [[nodiscard]] static bool HasMatchedCatchAll(const Request& request) {
    const auto* const publish = std::get_if<request::Publish>(&request);
    return publish != nullptr && GetTarget(*publish) != kToPeers &&
           session::IsCatchAll(publish->to);
  }
  [[nodiscard]] std::vector<std::string> NameGroups(const request::Publish& publish) const;
  // Brings the match up to date, with the result of an earlier NameGroups().
  void Rematch(request::Publish& publish, std::span<const std::string> groups);
  // Adds the missed groups for which the publish's shard is the first one with a member.
  void AddMissedGroups(request::Publish& publish);

  const routing::Index& index_;
  const RouteTable& routes_;
  // Of the message that is being released.
  routing::MatchBuffer matches_;
  bool lacks_routes_ = false;
  bool has_timed_out_ = false;
  std::uint64_t deadline_ms_ = UINT64_MAX;
  std::deque<Held> held_;
  std::size_t held_bytes_ = 0;
  std::size_t queued_since_release_ = 0;
  Gauge& held_count_;
};

}  // namespace tern::replica
