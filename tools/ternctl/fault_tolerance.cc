#include "tools/ternctl/fault_tolerance.h"

#include <algorithm>
#include <map>

namespace tern::ctl {
namespace {

std::size_t CountToleratedFailures(std::size_t replicas) {
  return replicas == 0 ? 0 : (replicas - 1) / 2;
}

// Whether the replicas can be placed so that no zone holds more than the quorum can spare.
bool SurvivesZoneLoss(const std::vector<HealthyNode>& nodes, std::size_t replicas) {
  const std::size_t per_zone = CountToleratedFailures(replicas);
  std::map<std::string, std::size_t> in_zone;
  std::size_t placed = 0;
  for (const HealthyNode& node : nodes) {
    if ((node.zone.empty() ? 1 : ++in_zone[node.zone]) <= per_zone) ++placed;
  }
  return placed >= replicas;
}

std::string FormatNodeCount(std::size_t count) {
  return count == 0 ? "no node" : std::to_string(count) + (count == 1 ? " node" : " nodes");
}

}  // namespace

std::string DescribeToleranceLoss(const std::vector<HealthyNode>& nodes, std::string_view name,
                                  std::size_t replication_factor) {
  const auto leaving = std::ranges::find(nodes, name, &HealthyNode::name);
  if (leaving == nodes.end()) return {};
  std::vector<HealthyNode> rest = nodes;
  rest.erase(rest.begin() + (leaving - nodes.begin()));
  if (rest.size() < replication_factor) {
    return FormatNodeCount(rest.size()) + " would remain up for a replication factor of " +
           std::to_string(replication_factor) + ", and " +
           FormatNodeCount(CountToleratedFailures(rest.size())) + " could then fail";
  }
  if (!leaving->arbiter && std::ranges::count(rest, false, &HealthyNode::arbiter) < 2) {
    return "fewer than two nodes would remain to serve clients";
  }
  if (SurvivesZoneLoss(nodes, replication_factor) && !SurvivesZoneLoss(rest, replication_factor)) {
    return "the cluster would no longer survive the loss of a zone";
  }
  return {};
}

}  // namespace tern::ctl
