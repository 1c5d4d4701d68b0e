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

void StandaloneMembership::Poll() {
  if (is_ready_ == nullptr || !is_ready_()) return;
  is_ready_ = nullptr;
  store_->RequestSweep();
}

}  // namespace tern::replica
