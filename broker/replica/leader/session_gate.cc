#include "broker/replica/leader/session_gate.h"

#include <algorithm>

#include "broker/replica/leader/placement.h"

namespace tern::replica {

ShardLeader& SessionGate::GetShard(std::string_view client_id) const {
  return *shards_[ShardOf(client_id, parts_.shards) / parts_.sections];
}

LedSession* SessionGate::FindSession(net::ConnectionHandle connection) const {
  const LedClient* client = parts_.owners.Find(connection);
  const bool is_owner = client != nullptr && client->open && client->owner == connection;
  return is_owner ? client->session.get() : nullptr;
}

void SessionGate::BecomeLeader() {
  is_open_ = !parts_.lives.clustered();
  if (is_open_) return;
  for (const auto& shard : shards_) shard->feeder().HoldNewReplays();
}

void SessionGate::StepDown() {
  is_open_ = false;
  parts_.claims_in_log = 0;
  queued_claims_.DropIf([](net::ConnectionHandle) { return true; });
  last_early_claim_.reset();
  closes_unresumed_ = false;
  parts_.lost_nodes.Clear();
  early_subscribes_.clear();
  early_unsubscribes_.clear();
}

void SessionGate::Flush() {
  if (HasStaleConnections()) EndStaleConnections();
  if (is_open_) TakeEarlyRequests();
  claims_in_turn_ = 0;
}

void SessionGate::Open() {
  if (is_open_) return;
  is_open_ = true;
  for (const auto& shard : shards_) shard->feeder().ReleaseNewReplays();
  last_early_claim_ = queued_claims_.last();
  TakeEarlyRequests();
}

void SessionGate::LoseNode(NodeNumber node, Incarnation incarnation) {
  for (const auto& shard : shards_) shard->Lose(incarnation);
  const auto is_lost = [node](net::ConnectionHandle connection) {
    return NodeOf(connection) == node;
  };
  queued_claims_.DropIf(is_lost);
  std::erase_if(early_subscribes_, [&](const auto& early) { return is_lost(early.first); });
  std::erase_if(early_unsubscribes_, [&](const auto& early) { return is_lost(early.first); });
  parts_.lost_nodes.Add(node);
  EndStaleConnections();
}

void SessionGate::EndStaleConnections() {
  Slice slice(slice_items_);
  parts_.lost_nodes.EndConnections(parts_.owners, slice);
  if (!closes_unresumed_) return;
  closes_unresumed_ = !std::ranges::all_of(
      shards_, [&slice](const auto& shard) { return shard->claims().CloseUnresumed(slice); });
}

// What is in the log is applied in one turn if it is committed at once, on every replica.
bool SessionGate::CanTakeClaim() const {
  return is_open_ && !HasStaleConnections() &&
         std::max(claims_in_turn_, parts_.claims_in_log) < slice_items_;
}

void SessionGate::TakeClaim(session::ClaimRequest request) {
  ++claims_in_turn_;
  ShardLeader& shard = GetShard(request.client_id);
  shard.claims().Claim(std::move(request));
}

void SessionGate::TakeEarlyRequests() {
  while (!queued_claims_.empty() && CanTakeClaim()) TakeClaim(queued_claims_.Pop());
  for (auto& [connection, subscriptions] : std::exchange(early_subscribes_, {})) {
    Subscribe(connection, std::move(subscriptions));
  }
  for (auto& [connection, filters] : std::exchange(early_unsubscribes_, {})) {
    Unsubscribe(connection, std::move(filters));
  }
  // A claim that the leader before has logged and not granted comes again. Its connection is not
  // resumed, and has not ended either: its will must stay (G6).
  if (!last_early_claim_ || !queued_claims_.IsThrough(*last_early_claim_)) return;
  last_early_claim_.reset();
  closes_unresumed_ = true;
  EndStaleConnections();
}

void SessionGate::Claim(session::ClaimRequest request) {
  if (queued_claims_.empty() && CanTakeClaim()) return TakeClaim(std::move(request));
  queued_claims_.Push(std::move(request));
}

void SessionGate::End(const session::EndRequest& request) {
  const net::ConnectionHandle connection = request.connection;
  LedClient* client = parts_.owners.Find(connection);
  if (client != nullptr) {
    client->shard.claims().End(*client, request);
    return;
  }
  queued_claims_.Drop(connection);
  parts_.events.OnEnded(connection);
}

void SessionGate::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  if (!is_open_) {
    early_subscribes_.emplace_back(connection, std::move(subscriptions));
    return;
  }
  LedSession* session = FindSession(connection);
  if (session == nullptr) return;
  session->client.shard.subscribing().Subscribe(*session, std::move(subscriptions));
}

void SessionGate::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  if (!is_open_) {
    early_unsubscribes_.emplace_back(connection, std::move(filters));
    return;
  }
  LedSession* session = FindSession(connection);
  if (session == nullptr) return;
  session->client.shard.subscribing().Unsubscribe(*session, std::move(filters));
}

}  // namespace tern::replica
