// How a ShardProxy divides its connections and requests when its shard splits.

#include <utility>

#include "broker/store/forward/shard_proxy.h"

namespace tern::replica {
namespace {

// Only the shard of the connection's client ID takes these.
bool IsForSession(const Request& request) {
  return std::holds_alternative<request::Claim>(request) ||
         std::holds_alternative<request::End>(request) ||
         std::holds_alternative<request::Subscribe>(request) ||
         std::holds_alternative<request::Unsubscribe>(request) ||
         std::holds_alternative<request::ReceiveQos2>(request) ||
         std::holds_alternative<request::ReleaseQos2>(request);
}

}  // namespace

void ShardProxy::Split(ShardProxy& child, const Division& division) {
  TERN_CHECK(leader_ == nullptr && child.leader_ == nullptr, "a split separates two leaderships");
  std::vector<net::ConnectionHandle> waiting;
  for (const auto& entry : by_connection_) waiting.push_back(entry.first);
  std::ranges::sort(waiting, ConnectionLess());
  // In one proxy an End follows the connection's messages. In two it would overtake them (G4).
  for (const net::ConnectionHandle connection : waiting) {
    if (division.is_ending(connection)) GiveUpMessages(connection);
  }
  GiveUpMessagesOfEnded();

  for (auto& [handle, connection] : std::exchange(connections_, {})) {
    auto& to = division.is_moved(connection.client_id.view()) ? child.connections_ : connections_;
    to.emplace_hint(to.end(), handle, std::move(connection));
  }
  last_connection_ = nullptr;
  stream_calls_.MoveSessionCalls(
      [&child](net::ConnectionHandle handle) { return child.connections_.contains(handle); },
      child.stream_calls_);

  child.pending_.StartAt(pending_.next_number());
  for (const net::ConnectionHandle connection : waiting) {
    SplitRequests(child, division, connection, &PendingRefs::others);
    SplitRequests(child, division, connection, &PendingRefs::releases);
  }
}

void ShardProxy::SplitRequests(ShardProxy& child, const Division& division,
                               net::ConnectionHandle connection,
                               PendingRefs::Queue PendingRefs::*queue) {
  PendingRefs* const refs = FindPending(connection);
  if (refs == nullptr) return;
  const bool is_moved = child.connections_.contains(connection);
  for (const PendingRef& ref : std::exchange(refs->*queue, {})) {
    Pending& pending = pending_.Edit(ref.order);
    const auto give = [&](Request&& request) {
      child.pending_.Inherit(ref.order, Pending(std::move(request), pending.awaited));
      child.unanswered_.Add(1);
      PendingRefs& inherited = child.EditPending(connection);
      inherited.release_max = refs->release_max;
      (inherited.*queue).Append() = ref;
    };
    if (is_moved && IsForSession(pending.request)) {
      give(std::move(pending.request));
      Forget(ref.order);
      continue;
    }
    (refs->*queue).Append() = ref;
    if (auto* const publish = std::get_if<request::Publish>(&pending.request)) {
      if (std::optional<request::Publish> copy = division.copy(*publish)) give(*std::move(copy));
    }
  }
  EraseIfEmpty(connection, *refs);
}

}  // namespace tern::replica
