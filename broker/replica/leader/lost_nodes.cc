#include "broker/replica/leader/lost_nodes.h"

#include "broker/replica/leader/shard_leader.h"

namespace tern::replica {

void LostNodes::EndConnections(const OwnerTable<LedClient>& owners, Slice& slice) {
  for (; !cursors_.empty(); cursors_.erase(cursors_.begin())) {
    auto& [node, cursor] = *cursors_.begin();
    const std::uint32_t first = FirstReactorOf(node);
    for (; cursor.reactor < first + kReactorsPerNode; cursor = {cursor.reactor + 1, 0, {}}) {
      for (; cursor.slot < owners.CountSlots(cursor.reactor); ++cursor.slot) {
        LedClient* const client = owners.GetSlot(cursor.reactor, cursor.slot);
        if (client == nullptr) continue;
        if (slice.spent()) return;
        slice.Spend(1);
        client->shard.claims().LoseConnectionsOf(*client, node);
      }
    }
    if (!cursor.aside) cursor.aside = owners.ListAside(first, first + kReactorsPerNode);
    for (; !cursor.aside->empty(); cursor.aside->pop_back()) {
      if (slice.spent()) return;
      slice.Spend(1);
      LedClient* const client = owners.Find(cursor.aside->back());
      if (client != nullptr) client->shard.claims().LoseConnectionsOf(*client, node);
    }
  }
}

}  // namespace tern::replica
