// Admits claims and subscription changes to a shard.
//
// After a failover they wait until every node has reported its connections (rule 9), and until the
// connections that nobody has resumed, or whose node is down, have ended (G5, G6). Those ends and
// the claims themselves are handled a slice per turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/leader/claim_queue.h"
#include "broker/store/leader/session_owners.h"
#include "broker/store/leader/subscribe_handler.h"

namespace tern::replica {

class SessionGate {
 public:
  SessionGate(LeaderContext& context, SessionOwners& owners, SubscribeHandler& subscribes,
              QueueDispatcher& dispatcher)
      : context_(context),
        owners_(owners),
        subscribes_(subscribes),
        dispatcher_(dispatcher),
        slice_items_(DivideSlice(context.node.options.slice_items, context.node.map.capacity)) {}

  // The gate is then closed.
  void BecomeLeader() { dispatcher_.HoldNewReplays(); }
  void StepDown();
  // While this node leads: all nodes have reported.
  void Open();
  void LoseNode(NodeNumber node, Incarnation incarnation);
  // Once per turn, while this node leads.
  void Flush();
  [[nodiscard]] bool is_open() const { return is_open_; }
  [[nodiscard]] bool busy() const {
    return HasStaleConnections() || (!queued_claims_.empty() && CanTakeClaim());
  }

  // As in session::Store.
  void Claim(session::ClaimRequest request);
  void End(const session::EndRequest& request);
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions);
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters);

  // Null unless the connection owns a durable session here.
  [[nodiscard]] LedSession* FindSession(net::ConnectionHandle connection) const;

 private:
  template <typename Item>
  using Waiting = std::vector<std::pair<net::ConnectionHandle, std::vector<Item>>>;

  [[nodiscard]] bool HasStaleConnections() const {
    return closes_unresumed_ || !context_.lost_nodes.empty();
  }
  void EndStaleConnections();
  [[nodiscard]] bool CanTakeClaim() const;
  void TakeClaim(session::ClaimRequest request);
  void TakeEarlyRequests();

  LeaderContext& context_;
  SessionOwners& owners_;
  SubscribeHandler& subscribes_;
  QueueDispatcher& dispatcher_;
  const std::size_t slice_items_;
  bool is_open_ = false;
  bool closes_unresumed_ = false;
  ClaimQueue queued_claims_{context_.store_counters.claims_queued};
  std::size_t claims_in_turn_ = 0;
  // The last claim that came before the gate opened, until it has been taken.
  std::optional<std::int64_t> last_early_claim_;
  Waiting<session::Subscription> early_subscribes_;
  Waiting<std::string> early_unsubscribes_;
};

}  // namespace tern::replica
