#include "broker/admin/overview/totals.h"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

std::uint64_t SumShares(const v1::GetOverviewResponse& overview,
                        std::uint64_t (v1::Totals::*field)() const) {
  std::uint64_t sum = 0;
  for (const v1::OverviewNode& node : overview.nodes()) sum += (node.report().share().*field)();
  return sum;
}

}  // namespace

void AddUpTotals(v1::GetOverviewResponse& overview) {
  std::vector<std::uint32_t> leader_counts(overview.shards());
  bool has_lease = false;
  for (const v1::OverviewNode& node : overview.nodes()) {
    if (node.node() == overview.node()) has_lease = node.report().serving();
    for (const std::uint32_t shard : node.report().led_shards()) {
      if (shard < leader_counts.size()) ++leader_counts[shard];
    }
  }
  // During a transfer, the old and the new leader may both have reported a shard.
  const bool knows_store =
      has_lease && std::ranges::all_of(leader_counts, [](std::uint32_t n) { return n == 1; });
  const bool knows_clients = has_lease && overview.missing().empty();
  if (knows_clients || knows_store) {
    overview.set_shards_without_leader(
        static_cast<std::uint32_t>(std::ranges::count(leader_counts, 0U)));
  }
  overview.set_partial(!knows_store || !knows_clients);

  v1::Totals& totals = *overview.mutable_totals();
  totals.Clear();
  if (knows_clients) {
    totals.set_connections(SumShares(overview, &v1::Totals::connections));
    totals.set_ephemeral_sessions(SumShares(overview, &v1::Totals::ephemeral_sessions));
  }
  if (knows_store) {
    totals.set_durable_sessions(SumShares(overview, &v1::Totals::durable_sessions));
    totals.set_retained(SumShares(overview, &v1::Totals::retained));
    totals.set_retained_bytes(SumShares(overview, &v1::Totals::retained_bytes));
  }
  if (knows_clients && knows_store) {
    totals.set_subscriptions(SumShares(overview, &v1::Totals::subscriptions));
    totals.set_queued(SumShares(overview, &v1::Totals::queued));
  }
}

}  // namespace tern::admin
