// A shard's counts per tenant equal a recount, after any entry and after a reload. Between reloads,
// tenants may pay for each other's copies in global sessions, so only their sum is known.

#include <gtest/gtest.h>

#include "broker/store/state/shard.h"
#include "broker/tenancy/names.h"
#include "tests/store/state/likely_entry.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

tenancy::ShardUsage RecountTenant(Shard& shard, std::string_view tenant) {
  tenancy::ShardUsage usage;
  for (const auto& [client_id, record] : shard.sessions().all()) {
    const bool is_own = tenancy::SplitName(client_id).tenant == tenant;
    for (const QueuedMessage& message : record->queue.messages()) {
      if (message.payer == 0) {
        usage.bytes += is_own ? message.cost : 0;
      } else if (shard.tenant_counts().GetName(message.payer) == tenant) {
        usage.global_bytes += message.cost;
      }
    }
    if (!is_own) continue;
    if (record->will != nullptr)
      usage.text_bytes += tenancy::WeighWill(record->will->message->view());
    if (!record->durable) continue;
    ++usage.sessions;
    usage.subscriptions += record->subscriptions.size();
    usage.text_bytes += tenancy::WeighText(client_id.size());
    for (const auto& [filter, kept] : record->subscriptions) {
      usage.text_bytes += tenancy::WeighFilter(filter);
    }
  }
  for (const auto& [topic, value] : shard.retained().values()) {
    if (tenancy::SplitTopic(topic).tenant == tenant)
      usage.retained_bytes += MessageCost(value.message->view());
  }
  usage.bytes += usage.retained_bytes + usage.global_bytes + usage.text_bytes;
  return usage;
}

tenancy::ShardUsage RemoveCopies(tenancy::ShardUsage usage) {
  usage.bytes -= std::exchange(usage.global_bytes, 0);
  return usage;
}

TEST(TenantSpans, BoundEverySuffixWithinAQuarterInFewSpans) {
  TenantSpans spans;
  std::vector<std::uint64_t> before{0};
  for (std::uint64_t i = 0; i < 50'000; ++i) {
    const std::uint64_t bytes = i % 9973 == 0 ? 3'000'000 : 40 + i * 7919 % 500;
    spans.Add(3 * i, bytes);
    before.push_back(before.back() + bytes);
  }
  EXPECT_LT(spans.size(), 150U);
  for (std::uint64_t i = 0; i < before.size(); i += 25) {
    const TenantSpans::Bounds sum = spans.SumFrom(3 * i);
    ASSERT_LE(sum.at_least, before.back() - before[i]);
    ASSERT_GE(sum.at_most, before.back() - before[i]);
    ASSERT_LE(sum.at_most - sum.at_least, sum.at_least / 4 + 1024);
  }
  EXPECT_EQ(spans.SumFrom(150'000).at_most, 0U);
}

TEST(TenantCounts, EqualARecount) {
  constexpr table::ShardId kId(1);
  const ShardLimits limits{{6, UINT64_MAX, config::QueueFull::kDropOldest}, 3};
  TableRig tables;
  LikelyEntry likely(52, /*bodies=*/true);
  likely.UsePrefixes({"$tenant/a/", "$tenant/b/" + std::string(1100, 'l'), ""});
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
      const tenancy::ShardUsage stored = RecountTenant(*shard, "a");
      shard = std::make_unique<Shard>(limits);
      ASSERT_TRUE(shard->Load(tables.engine(), kId, /*with_messages=*/step % 500 == 0).ok());
      shard->LetGo(0);
      ASSERT_EQ(shard->tenant_counts().Get("a"), stored);
      for (auto& [tenant, previous] : before) previous = shard->tenant_counts().Get(tenant);
    }
    std::uint64_t charged = 0;
    std::uint64_t held = 0;
    for (auto& [tenant, previous] : before) {
      const tenancy::ShardUsage usage = shard->tenant_counts().Get(tenant);
      const tenancy::ShardUsage recounted = RecountTenant(*shard, tenant);
      ASSERT_EQ(RemoveCopies(usage), RemoveCopies(recounted)) << step;
      charged += usage.global_bytes;
      held += recounted.global_bytes;
      ASSERT_TRUE(std::exchange(previous, usage) == usage || changes.contains(tenant)) << step;
      if (usage.subscriptions != 0 && usage.global_bytes != 0) ++steps_with_all_figures;
    }
    ASSERT_EQ(charged, held) << step;
  }
  EXPECT_GT(steps_with_all_figures, 1000);
}

}  // namespace
}  // namespace tern::replica
