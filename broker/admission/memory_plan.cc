#include "broker/admission/memory_plan.h"

#include <algorithm>

namespace tern::admission {

MemoryPlan PlanMemory(std::uint64_t budget_bytes) noexcept {
  const auto share = [budget_mib = budget_bytes >> 20U](
                         std::uint64_t divisor, std::uint64_t min_mib, std::uint64_t max_mib) {
    return std::clamp(budget_mib / divisor, min_mib, max_mib) << 20U;
  };
  constexpr std::uint64_t kUnlimited = UINT32_MAX;
  constexpr std::uint64_t kConnectionBytes = std::uint64_t{64} << 10U;  // with TLS
  MemoryPlan plan;
  plan.journal_bytes = share(8, 16, 256);
  plan.young_bytes = share(16, 2, 128);
  plan.table_memory = share(8, 8, 64);
  plan.queue_memory = share(16, 2, 128);
  plan.stall_bytes = share(6, 21, kUnlimited);
  plan.reclaim_bytes = share(64, 1, kUnlimited);
  plan.publish_bytes = share(32, 2, kUnlimited);
  plan.journal_inbox_bytes = share(64, 2, 16);
  plan.handoff_bytes = share(16, 8, 64);
  plan.body_cache_bytes = share(16, 4, 160);
  plan.stream_page_bytes = share(16, 2, 1024);
  plan.resumed_clients = std::min<std::uint64_t>(budget_bytes / 20 / kConnectionBytes, 4096);
  return plan;
}

}  // namespace tern::admission
