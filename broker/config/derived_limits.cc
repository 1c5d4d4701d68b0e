#include "broker/config/derived_limits.h"

#include <cstdint>
#include <string>

#include "broker/admission/memory_plan.h"
#include "broker/admission/memory_watch.h"
#include "broker/config/key_aliases.h"

namespace tern::config {
namespace {

std::uint64_t GetBudget(const Settings& settings) {
  static const std::uint64_t kDefaultBudget = admission::BudgetOf(0);
  return settings.node.memory != 0 ? settings.node.memory : kDefaultBudget;
}

}  // namespace

void DeriveStorageBuffers(Loaded& loaded) {
  const std::uint64_t budget = GetBudget(loaded.settings);
  const admission::MemoryPlan plan = admission::PlanMemory(budget);
  std::uint64_t total = 0;
  std::string oversized;
  const auto fit = [&](const std::string& key, std::uint64_t& value, std::uint64_t share) {
    if (value > share && loaded.origins.contains(key)) {
      oversized.append(oversized.empty() ? "" : ", ").append(key);
    } else if (value > share) {
      value = share;
      SetOrigin(loaded, key, "for node.memory");
    }
    total += value;
  };
  Storage& storage = loaded.settings.storage;
  fit("storage.journal_bytes", storage.journal_bytes, plan.journal_bytes);
  fit("storage.dirty_bytes", storage.young_bytes, plan.young_bytes);
  fit("storage.table_memory", storage.table_memory, plan.table_memory);
  fit("storage.queue_memory", storage.queue_memory, plan.queue_memory);
  if (oversized.empty() || total <= budget / 2) return;
  loaded.warnings.push_back("the storage buffers may take " + std::to_string(total >> 20U) +
                            " MiB, more than half of the memory budget of " +
                            std::to_string(budget >> 20U) + " MiB; lower or unset " + oversized +
                            ", or raise node.memory");
}

void CheckMemoryBudget(Loaded& loaded) {
  constexpr std::uint64_t kBudgetMin = std::uint64_t{64} << 20U;
  // Twice what one subscriber may take with the default limits.
  constexpr std::uint64_t kSmallBudget = std::uint64_t{160} << 20U;
  const std::uint64_t budget = GetBudget(loaded.settings);
  if (budget < kBudgetMin) {
    loaded.warnings.push_back("the memory budget is " + std::to_string(budget) +
                              " bytes, so the node may reject all new clients; raise node.memory "
                              "to at least 64MiB, and write it with its unit");
    return;
  }
  std::string unset;
  for (const char* key : {"mqtt.max_queued_bytes", "mqtt.retain_max_bytes"}) {
    if (!loaded.origins.contains(key)) unset.append(unset.empty() ? "" : " and ").append(key);
  }
  if (budget >= kSmallBudget || unset.empty()) return;
  loaded.warnings.push_back("with the default of " + unset +
                            ", clients can fill the memory budget of " +
                            std::to_string(budget >> 20U) +
                            " MiB and lock out new ones; raise node.memory, or set the limits that "
                            "the manual's sizing page gives for small machines");
}

void DeriveDurableQueueLimits(Loaded& loaded) {
  // Enough for an hour of 100 messages per second, of up to 2 KB each.
  constexpr std::uint32_t kMessages = 500'000;
  constexpr std::uint64_t kBytes = std::uint64_t{1} << 30U;
  const auto resolve = [&](const char* key, auto& value, const std::string& general_key,
                           auto general, auto fallback) {
    if (value != 0) return;
    const bool follows = loaded.origins.contains(general_key);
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
