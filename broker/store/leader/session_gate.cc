#include "broker/store/leader/session_gate.h"

#include <algorithm>

namespace tern::replica {
namespace {

bool IsClaimLogged(const LeaderContext& context, const session::ClaimRequest& request) {
  const SessionRecord* record = context.state->sessions().FindClient(request.client_id);
  return record != nullptr && record->connection == ConnectionId(request.connection.raw()) &&
         record->incarnation == context.node.nodes.Of(request.connection);
}

}  // namespace

LedSession* SessionGate::FindSession(net::ConnectionHandle connection) const {
  const LedClient* client = context_.owners.Find(connection);
  const bool is_owner = client != nullptr && client->open && client->owner == connection;
  return is_owner ? client->session.get() : nullptr;
}

void SessionGate::StepDown() {
  is_open_ = false;
  context_.claims_in_log = 0;
  queued_claims_.DropIf([](net::ConnectionHandle) { return true; });
  last_early_claim_.reset();
  closes_unresumed_ = false;
  context_.lost_nodes.clear();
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
  dispatcher_.ReleaseNewReplays();
  last_early_claim_ = queued_claims_.last();
  TakeEarlyRequests();
}

void SessionGate::LoseNode(NodeNumber node, Incarnation incarnation) {
  owners_.LoseIncarnation(incarnation);
  const auto is_lost = [node](net::ConnectionHandle connection) {
    return NodeOf(connection) == node;
  };
  queued_claims_.DropIf(is_lost);
  std::erase_if(early_subscribes_, [&](const auto& early) { return is_lost(early.first); });
  std::erase_if(early_unsubscribes_, [&](const auto& early) { return is_lost(early.first); });
  context_.lost_nodes[node] = context_.owners.List(node);
  EndStaleConnections();
}

void SessionGate::EndStaleConnections() {
  Slice slice(slice_items_);
  for (auto& lost = context_.lost_nodes; !lost.empty(); lost.erase(lost.begin())) {
    auto& [node, connections] = *lost.begin();
    for (; !connections.empty(); connections.pop_back()) {
      if (slice.spent()) return;
      slice.Spend(1);
      LedClient* const client = context_.owners.Find(connections.back());
      if (client != nullptr) owners_.LoseConnectionsOf(*client, node);
    }
  }
  if (closes_unresumed_) closes_unresumed_ = !owners_.CloseUnresumed(slice);
}

// What is in the log is applied in one turn if it is committed at once, on every replica.
bool SessionGate::CanTakeClaim() const {
  return is_open_ && !HasStaleConnections() &&
         std::max(claims_in_turn_, context_.claims_in_log) < slice_items_;
}

void SessionGate::TakeClaim(session::ClaimRequest request) {
  ++claims_in_turn_;
  owners_.Claim(std::move(request));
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
  // The previous leader has logged this claim and not answered it. If a rival went first, it would
  // publish the will, and this claim would then install it again (G6).
  if (!is_open_ && IsClaimLogged(context_, request)) {
    return queued_claims_.PushFront(std::move(request));
  }
  queued_claims_.Push(std::move(request));
}

void SessionGate::End(const session::EndRequest& request) {
  const net::ConnectionHandle connection = request.connection;
  LedClient* client = context_.owners.Find(connection);
  if (client != nullptr) {
    owners_.End(*client, request);
    return;
  }
  queued_claims_.Drop(connection);
  context_.events.OnEnded(connection);
}

void SessionGate::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  if (!is_open_) {
    early_subscribes_.emplace_back(connection, std::move(subscriptions));
    return;
  }
  LedSession* session = FindSession(connection);
  if (session == nullptr) return;
  subscribes_.Subscribe(*session, std::move(subscriptions));
}

void SessionGate::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  if (!is_open_) {
    early_unsubscribes_.emplace_back(connection, std::move(filters));
    return;
  }
  LedSession* session = FindSession(connection);
  if (session == nullptr) return;
  subscribes_.Unsubscribe(*session, std::move(filters));
}

}  // namespace tern::replica
