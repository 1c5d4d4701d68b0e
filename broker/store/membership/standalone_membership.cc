#include "broker/store/membership/standalone_membership.h"

#include "broker/store/shard_hosting.h"
#include "broker/store/store.h"

namespace tern::replica {

void StandaloneMembership::Attach(Store& store, ShardHosting& hosting) {
  store_ = &store;
  const std::uint64_t boot = hosting.boot();
  // Each start requires a new seal. An older release may have used the directory since the last
  // one, and does not log the picks of its outboxes (ShardUpgrade).
  store.SetFormat(format_, /*required_seal=*/static_cast<std::uint32_t>(boot));
  store.AddNode({}, {{}, Incarnation(boot), boot});
  store.SetNodeUp({});
}

// The stored shards tell a later process how far the doubling has come.
void StandaloneMembership::ReportSplit(std::uint32_t child, bool finishes) {
  const ShardMap& map = store_->node().map;
  if (child >= map.capacity) return;
  std::uint32_t before = 2 * child + (finishes ? 1 : 0);
  store_->shared().split_steps.compare_exchange_strong(before, before + 1);
  store_->links().WakeOthers();
  store_->RequestSweep();
}

void StandaloneMembership::Poll() {
  if (const ShardMap& map = store_->node().map; map.may_split()) {
    const std::uint32_t steps = store_->shared().split_steps;
    store_->SetShards(steps / 2, /*is_next_placed=*/steps % 2 != 0);
    if (steps % 2 == 0 && !directory::IsDoubling(map.shards, steps / 2))
      ReportSplit(steps / 2, /*finishes=*/false);
  }
  if (is_ready_ == nullptr || !is_ready_()) return;
  is_ready_ = nullptr;
  store_->RequestSweep();
}

}  // namespace tern::replica
