#include "broker/admin/handlers/waiting_bridges.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>

#include "broker/bridge/definition_hash.h"
#include "broker/config/known_keys.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A standby node learns the running definition four times a second.
constexpr auto kBridgeReloadTimeout = std::chrono::seconds(2);

void AddRemovedBridges(const Cluster& cluster, std::span<const bridge::Bridges::Entry> removed,
                       std::vector<config::UnappliedEntry>& waiting) {
  const auto calls = cluster.CallAll(rpc::ListBridges, {}, kBridgeReloadTimeout);
  for (const bridge::Bridges::Entry& entry : removed) {
    const auto is_configured = [&entry](const v1::Bridge& report) {
      return report.name() == entry.definition.name && !report.configured_on().empty();
    };
    std::string names;
    for (const auto& call : calls) {
      if (call.outcome.done() && std::ranges::none_of(call.response.bridges(), is_configured))
        continue;
      names.append(names.empty() ? "" : ", ").append(call.node);
      if (!call.outcome.done()) names += " (no response)";
    }
    if (names.empty()) continue;
    waiting.push_back({entry.definition.name, "bridge", "",
                       "it is missing here, but still in the configuration of " + names});
  }
}

}  // namespace

std::vector<config::UnappliedEntry> ListWaitingBridges(const Cluster& cluster,
                                                       const bridge::Bridges& bridges,
                                                       std::vector<bridge::Bridges::Entry> before,
                                                       std::span<const config::Bridge> configured) {
  std::vector<config::UnappliedEntry> waiting;
  const auto deadline = std::chrono::steady_clock::now() + kBridgeReloadTimeout;
  for (const bridge::Bridges::Entry& entry : bridges.List()) {
    const bool is_changed = std::ranges::none_of(
        before, [&entry](const auto& old) { return old.definition == entry.definition; });
    std::erase_if(before, [&entry](const auto& old) { return old.monitor == entry.monitor; });
    // A blocked node does not learn the running definition.
    if (!is_changed && entry.monitor->status().phase == bridge::Phase::kBlocked) continue;
    const std::uint64_t hash = bridge::HashDefinition(entry.definition);
    while (entry.monitor->running_definition != hash &&
           std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    if (entry.monitor->running_definition == hash) continue;
    const bridge::Status status = entry.monitor->status();
    const auto index = std::ranges::find(configured, entry.definition) - configured.begin();
    waiting.push_back(
        {entry.definition.name, "bridge",
         config::FormatEntryKey("bridges", static_cast<std::size_t>(index)),
         status.phase == bridge::Phase::kBlocked
             ? "it cannot run here: " + status.last_error
             : "no node runs this definition yet; reload the node that runs the bridge"});
  }
  if (!before.empty()) AddRemovedBridges(cluster, before, waiting);
  return waiting;
}

}  // namespace tern::admin
