// A shard's counts per tenant equal a recount, after any entry and after a reload.

#include <gtest/gtest.h>

#include "broker/store/state/shard.h"
#include "broker/tenancy/names.h"
#include "tests/store/state/likely_entry.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

tenancy::ShardUsage RecountTenant(const Shard& shard, std::string_view tenant) {
  tenancy::ShardUsage usage;
  for (const auto& [client_id, record] : shard.sessions().all()) {
    if (!record->durable || tenancy::SplitName(client_id).tenant != tenant) continue;
    ++usage.sessions;
    usage.subscriptions += record->subscriptions.size();
    for (const QueuedMessage& message : record->queue.messages()) usage.bytes += message.cost;
  }
  for (const auto& [topic, value] : shard.retained().values()) {
    if (tenancy::SplitTopic(topic).tenant == tenant)
      usage.bytes += MessageCost(value.message->view());
  }
  return usage;
}

TEST(TenantCounts, EqualARecount) {
  constexpr table::ShardId kId(1);
  const ShardLimits limits{{6, UINT64_MAX, config::QueueFull::kDropOldest}, 3};
  TableRig tables;
  LikelyEntry likely(52, /*bodies=*/true);
  likely.UsePrefixes({"$tenant/a/", "$tenant/b/", ""});
  auto shard = std::make_unique<Shard>(limits);
  std::map<std::string, tenancy::ShardUsage> before{{"a", {}}, {"b", {}}};
  int steps_with_all_figures = 0;
  for (std::uint64_t step = 1; step <= 10'000; ++step) {
    Applied applied;
    ASSERT_TRUE(shard->Apply(likely.Make(*shard), applied).ok());
    TenantCounts::Changes changes;
    shard->tenant_counts().TakeChanges(&changes);
    if (step % 250 == 0) {
      table::Batch batch = tables.engine().NewBatch(kId);
      shard->Checkpoint(batch);
      batch.SetState({step, 1, {}});
      ASSERT_TRUE(tables.engine().Commit(std::move(batch)).ok());
      shard = std::make_unique<Shard>(limits);
      ASSERT_TRUE(shard->Load(tables.engine(), kId, /*with_messages=*/step % 500 == 0).ok());
      shard->LetGo(0);
    }
    for (auto& [tenant, previous] : before) {
      const tenancy::ShardUsage usage = shard->tenant_counts().Get(tenant);
      ASSERT_EQ(usage, RecountTenant(*shard, tenant)) << step;
      ASSERT_TRUE(std::exchange(previous, usage) == usage || changes.contains(tenant)) << step;
      if (usage.subscriptions != 0 && usage.bytes != 0) ++steps_with_all_figures;
    }
  }
  EXPECT_GT(steps_with_all_figures, 1000);
}

}  // namespace
}  // namespace tern::replica
