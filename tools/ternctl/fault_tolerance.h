// Decides whether a node's departure would make a cluster less tolerant of failures. No I/O.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace tern::ctl {

// A member that is up and not leaving.
struct HealthyNode {
  std::string name;
  std::string zone;  // empty: a zone of its own
  bool arbiter = false;
};

// What the cluster would lose without the node `name`; empty if nothing. A node that is not among
// `nodes` already contributes nothing.
[[nodiscard]] std::string DescribeToleranceLoss(const std::vector<HealthyNode>& nodes,
                                                std::string_view name,
                                                std::size_t replication_factor);

}  // namespace tern::ctl
