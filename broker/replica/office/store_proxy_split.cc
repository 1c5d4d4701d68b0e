// A founding set's proxy hands its clients to the proxies of its shards.
#include <algorithm>
#include <utility>

#include "broker/replica/office/store_proxy.h"

namespace tern::replica {

bool StoreProxy::IsDrained() const {
  // What a leader on this node asks is given up with its leadership, and asked again by the next.
  const net::ConnectionHandle store = StoreOf(self_);
  return staged_ == 0 && unrepeated_.empty() &&
         std::ranges::all_of(waiting_, [&](const auto& entry) {
           const Waiting& waiting = entry.second;
           const net::ConnectionHandle from = waiting.connection;
           const bool is_of_leader =
               from.reactor() == store.reactor() && from.slot() == store.slot();
           return is_of_leader || (IsSessionRequest(waiting.request.bytes) && Owns(from));
         });
}

void StoreProxy::MoveClients(const GetSuccessor& get_successor) {
  while (!connections_.empty()) {
    auto entry = connections_.extract(connections_.begin());
    Connection& connection = entry.mapped();
    std::erase_if(connection.owed, [this](const Owed& owed) {
      return !IsSessionRequest(waiting_.at(owed.order).request.bytes);
    });
    if (connection.client_id.empty() && connection.owed.empty()) continue;
    StoreProxy& successor = get_successor(entry.key(), connection.client_id.view());
    for (const Owed& owed : connection.owed) {
      successor.waiting_.insert(waiting_.extract(owed.order));
      successor.unanswered_.Add(1);
    }
    connection.leader_epoch = 0;
    connection.published = false;
    successor.connections_.insert(std::move(entry));
  }
  Forget();
}

}  // namespace tern::replica
