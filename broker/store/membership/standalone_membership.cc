#include "broker/store/membership/standalone_membership.h"

#include <algorithm>

#include "broker/store/shard_hosting.h"
#include "broker/store/store.h"
#include "storage/base/log.h"

namespace tern::replica {

void StandaloneMembership::Attach(Store& store, ShardHosting& hosting) {
  store_ = &store;
  hosting_ = &hosting;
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

void StandaloneMembership::AddGroupZero(const WrapMachine& wrap, bool has_accounts) {
  if (has_accounts) hosting_->AddDirectory(wrap(*hosting_->host(), nullptr));
}

void StandaloneMembership::Open(net::Loop& loop) {
  constexpr int kPatienceMs = 20;  // in case a wake-up by the groups is missed
  while (!store_->ServesAllShards()) loop.RunTurn(kPatienceMs);
}

// No other node could take over the ends that wait in the proxies. The outboxes are emptied too,
// because a release before 0.8.0 cannot read their picks on a standalone node.
void StandaloneMembership::FinishRequests(net::Loop& loop) {
  constexpr std::uint64_t kStallMs = 1000;  // The disk may be full.
  std::size_t before = 0;
  for (std::uint64_t waited_ms = 0; waited_ms < kStallMs;) {
    auto left = static_cast<std::size_t>(store_->CountUnanswered());
    for (const ShardView& shard : store_->view().all())
      left += shard.state().outbox().items().size();
    if (left == 0) return;
    const std::uint64_t began_ms = loop.now_ms();
    if (hosting_->host() != nullptr) hosting_->host()->HastenLazy();
    loop.RunTurn(1);
    waited_ms = std::exchange(before, left) != left
                    ? 0
                    : waited_ms + std::max<std::uint64_t>(loop.now_ms() - began_ms, 1);
  }
  log::Warn(
      "stopping with unsent wills or QoS 2 messages; this version sends them at its next start",
      {{"unfinished", before}});
}

}  // namespace tern::replica
