#include "cluster/life/placement_monitor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/base/log.h"

namespace tern::life {
namespace {

std::size_t CountStayingNodes(const directory::Nodes& nodes) {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes.all(), [](const auto& entry) { return entry.second.Stays(); }));
}

// "a=3, b=5". Empty if the nodes that have reported a replication factor agree.
std::string DescribeFactorDisagreement(const directory::Nodes& nodes) {
  std::string text;
  std::uint8_t previous = 0;
  bool differ = false;
  for (const auto& [id, node] : nodes.all()) {
    if (!node.Stays() || !node.profile.IsReported()) continue;
    const std::uint8_t factor = node.profile.replication_factor;
    if (previous != 0 && previous != factor) differ = true;
    previous = factor;
    text += (text.empty() ? "" : ", ") + node.name + "=" + std::to_string(factor);
  }
  return differ ? text : std::string();
}

}  // namespace

std::size_t CountUnderReplicated(const directory::Directory& directory) {
  const std::vector<directory::NodeId> up = directory.nodes().Up();
  const std::size_t wanted = std::min(directory.replicas(), CountStayingNodes(directory.nodes()));
  const auto counts = [&up](const directory::Seat& seat) {
    return seat.voter && !seat.leaving && std::ranges::binary_search(up, seat.node);
  };
  // Until it is removed it raises the quorum, so a repair has gained nothing yet.
  const auto is_down_voter = [&up](const directory::Seat& seat) {
    return seat.voter && !std::ranges::binary_search(up, seat.node);
  };
  std::size_t shards = 0;
  for (const directory::ShardPlace& place : directory.placement().shards()) {
    const bool too_few = std::cmp_less(std::ranges::count_if(place.seats, counts), wanted);
    if (too_few || std::ranges::any_of(place.seats, is_down_voter)) ++shards;
  }
  return shards;
}

void PlacementMonitor::Update(bool registered, std::uint64_t now_ms) {
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (node.Gone() || node.life == directory::Node::Life::kUp) {
      down_since_ms_.erase(id);
    } else {
      down_since_ms_.try_emplace(id, now_ms);
    }
  }
  under_replicated_.Set(static_cast<std::int64_t>(CountUnderReplicated(directory_)));
  replication_factor_.Set(static_cast<std::int64_t>(directory_.replicas()));
  if (!registered) return;
  LogFactor();
  const std::size_t members = CountStayingNodes(directory_.nodes());
  if (std::exchange(logged_members_, members) != members && members == 2) {
    log::Warn(
        "a cluster of two nodes cannot survive the loss of either, because a quorum needs both; "
        "add a third node, which can be a small one with node.role: arbiter");
  }
}

std::uint64_t PlacementMonitor::GetDowntimeMs(directory::NodeId node, std::uint64_t now_ms) const {
  const auto since = down_since_ms_.find(node);
  return since == down_since_ms_.end() ? 0 : now_ms - std::min(now_ms, since->second);
}

void PlacementMonitor::LogFactor() {
  const std::size_t factor = directory_.replicas();
  const std::size_t before = std::exchange(logged_factor_, factor);
  if (before != 0 && before != factor) {
    log::Info("replication factor changed", {{"from", before}, {"to", factor}});
  }
  const std::string disagreement = DescribeFactorDisagreement(directory_.nodes());
  if (std::exchange(logged_disagreement_, disagreement) == disagreement) return;
  if (disagreement.empty()) return;
  log::Warn(
      "the nodes differ in cluster.replication_factor; the cluster keeps its current factor until "
      "all have the same value",
      {{"current", factor}, {"configured", disagreement}});
}

}  // namespace tern::life
