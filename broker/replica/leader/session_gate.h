// Admits claims and subscription changes to the shards of a set.
//
// After a failover they wait until every node has reported its connections (rule 9), and until the
// connections that nobody has resumed, or whose node is down, have ended (G5, G6). Those ends and
// the claims themselves are handled a slice per turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/leader/claim_queue.h"
#include "broker/replica/leader/shard_leader.h"

namespace tern::replica {

class SessionGate {
 public:
  SessionGate(WorkerParts& parts, const ShardLeaders& shards, std::size_t slice_items)
      : parts_(parts), shards_(shards), slice_items_(slice_items) {}

  // In a cluster the gate is then closed.
  void BecomeLeader();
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

  [[nodiscard]] ShardLeader& GetShard(std::string_view client_id) const;
  // Null unless the connection owns a durable session here.
  [[nodiscard]] LedSession* FindSession(net::ConnectionHandle connection) const;

 private:
  template <typename Item>
  using Waiting = std::vector<std::pair<net::ConnectionHandle, std::vector<Item>>>;

  [[nodiscard]] bool HasStaleConnections() const {
    return closes_unresumed_ || !parts_.lost_nodes.empty();
  }
  void EndStaleConnections();
  [[nodiscard]] bool CanTakeClaim() const;
  void TakeClaim(session::ClaimRequest request);
  void TakeEarlyRequests();

  WorkerParts& parts_;
  const ShardLeaders& shards_;
  const std::size_t slice_items_;
  bool is_open_ = false;
  bool closes_unresumed_ = false;
  ClaimQueue queued_claims_{parts_.store_counters.claims_queued};
  std::size_t claims_in_turn_ = 0;
  // The last claim that came before the gate opened, until it has been taken.
  std::optional<std::uint64_t> last_early_claim_;
  Waiting<session::Subscription> early_subscribes_;
  Waiting<std::string> early_unsubscribes_;
};

}  // namespace tern::replica
