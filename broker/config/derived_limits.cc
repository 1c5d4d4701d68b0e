#include "broker/config/derived_limits.h"

#include <cstdint>
#include <string>

#include "broker/admission/memory_plan.h"
#include "broker/admission/memory_watch.h"

namespace tern::config {

void DeriveStorageBuffers(Loaded& loaded) {
  static const std::uint64_t kDefaultBudget = admission::BudgetOf(0);
  const std::uint64_t configured = loaded.settings.node.memory;
  const std::uint64_t budget = configured != 0 ? configured : kDefaultBudget;
  const admission::MemoryPlan plan = admission::PlanMemory(budget);
  std::uint64_t total = 0;
  std::string oversized;
  const auto fit = [&](const std::string& key, std::uint64_t& value, std::uint64_t share) {
    if (value > share && loaded.origins.contains(key)) {
      oversized.append(oversized.empty() ? "" : ", ").append(key);
    } else if (value > share) {
      value = share;
      loaded.origins[key] = "for node.memory";
    }
    total += value;
  };
  Storage& storage = loaded.settings.storage;
  fit("storage.journal_bytes", storage.journal_bytes, plan.journal_bytes);
  fit("storage.young_bytes", storage.young_bytes, plan.young_bytes);
  fit("storage.table_memory", storage.table_memory, plan.table_memory);
  fit("storage.queue_memory", storage.queue_memory, plan.queue_memory);
  if (oversized.empty() || total <= budget / 2) return;
  loaded.warnings.push_back("the storage buffers may take " + std::to_string(total >> 20U) +
                            " MiB, more than half of the memory budget of " +
                            std::to_string(budget >> 20U) + " MiB; lower or unset " + oversized +
                            ", or raise node.memory");
}

void DeriveDurableQueueLimits(Loaded& loaded) {
  // Enough for an hour of 100 messages per second, of up to 2 KB each.
  constexpr std::uint32_t kMessages = 500'000;
  constexpr std::uint64_t kBytes = std::uint64_t{1} << 30U;
  // Before format 6 limits are not logged, and replicas apply mqtt.max_queued_*.
  const std::uint16_t formats = loaded.settings.cluster.formats;
  const bool logs_limits = formats == 0 || formats >= 6;
  const auto resolve = [&](const char* key, auto& value, const std::string& general_key,
                           auto general, auto fallback) {
    if (value != 0) return;
    const bool follows = loaded.origins.contains(general_key) || !logs_limits;
    value = follows ? general : fallback;
    if (follows) loaded.origins[key] = "for " + general_key;
  };
  Mqtt& mqtt = loaded.settings.mqtt;
  resolve("mqtt.durable_queue_messages", mqtt.durable_queue_messages, "mqtt.max_queued_messages",
          mqtt.max_queued_messages, kMessages);
  resolve("mqtt.durable_queue_bytes", mqtt.durable_queue_bytes, "mqtt.max_queued_bytes",
          mqtt.max_queued_bytes, kBytes);
}

}  // namespace tern::config
