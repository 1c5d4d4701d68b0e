#include "broker/store/usage_collector.h"

#include <algorithm>
#include <utility>

#include "broker/tenancy/names.h"

namespace tern::replica {

void UsageCollector::UpdateNodes(std::uint64_t now_ms) {
  const LiveNodes& nodes = node_.nodes;
  std::map<std::uint64_t, bool> peers;
  for (const auto& [number, node] : nodes.all()) {
    if (number != nodes.self()) peers[node.incarnation.raw()] = node.is_up;
  }
  node_.shared.ledger.SetNodes(nodes.GetIncarnation(nodes.self()).raw(), std::move(peers), now_ms);
}

void UsageCollector::UpdateStreams() {
  constexpr std::uint64_t kBytesMax = std::uint64_t{1} << 62U;
  for (const auto& entry : std::exchange(stream_bytes_, {})) changes_.try_emplace(entry.first);
  for (const auto& [id, stream] : node_.catalog->definitions().streams) {
    const std::string tenant(tenancy::SplitStream(stream.name).tenant);
    if (tenant.empty()) continue;
    std::uint64_t& bytes = stream_bytes_[tenant];
    bytes += std::min(stream.retention.max_bytes, kBytesMax - bytes);
    changes_.try_emplace(tenant);
  }
}

void UsageCollector::Collect(const ShardScheduler& scheduler, std::uint64_t now_ms) {
  tenancy::Ledger& ledger = node_.shared.ledger;
  if (!scheduler.is_sweep() && !ledger.has_tenants() && !ledger.HasUncounted(range_.loop)) return;
  bool has_new_role = false;
  for (const std::uint32_t number : scheduler.active()) {
    ShardReplica& shard = *shards_[range_.GetPosition(number)];
    const bool is_led = shard.leads() && number < node_.shards;
    has_new_role = has_new_role || is_led_[number] != is_led;
    is_led_[number] = is_led;
    // Bytes change with every message, and can wait for a sweep.
    TenantCounts* const counts = shard.leader().tenant_counts();
    if (counts != nullptr && (scheduler.is_sweep() || counts->has_new_counts())) {
      counts->TakeChanges(is_led ? &changes_ : nullptr);
    }
  }
  if (has_new_role) ledger.RecountAll(range_.loop);
  for (std::string& tenant : ledger.TakeUncounted(range_.loop))
    changes_.try_emplace(std::move(tenant));
  for (const auto& [tenant, drops] : changes_) Count(tenant, drops, now_ms);
  changes_.clear();
  ledger.Refresh(node_.full_tenants);
}

void UsageCollector::Count(const std::string& tenant, std::uint64_t drops, std::uint64_t now_ms) {
  tenancy::ShardUsage sum;
  std::uint64_t coverage = 0;
  for (std::uint32_t number = range_.first; number < node_.shards;
       number = range_.GetNext(number)) {
    if (!is_led_[number]) continue;
    ShardLeader& leader = shards_[range_.GetPosition(number)]->leader();
    const tenancy::ShardUsage usage = leader.tenant_counts()->Get(tenant);
    for (const auto& [member, index] : tenancy::kShardFigures) sum.*member += usage.*member;
    const std::uint64_t in_streams = leader.stream_shares().GetChargedBytes(tenant);
    sum.bytes += in_streams;
    sum.global_bytes += in_streams;
    coverage += tenancy::WeighShard(number);
  }
  tenancy::Ledger& ledger = node_.shared.ledger;
  const auto found = stream_bytes_.find(tenant);
  ledger.SetStored(tenant, sum, coverage, found == stream_bytes_.end() ? 0 : found->second, now_ms,
                   range_.loop);
  if (drops == 0) return;
  tenancy::Figures change = {};
  change[tenancy::figure::kDropped] = drops;
  if (const auto tally = ledger.Find(tenant)) ledger.Add(*tally, change, now_ms);
}

}  // namespace tern::replica
