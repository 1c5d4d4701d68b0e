#include "cluster/life/duties.h"

#include <algorithm>

namespace tern::life {
namespace {

using directory::Node;

// Without `leaver`: who would keep a section then, and who of them is up.
struct Rest {
  std::size_t keepers = 0;
  std::size_t up = 0;
  std::string down;  // names
};

Rest RestWithout(const directory::Directory& directory, directory::NodeId leaver,
                 const directory::Section& section) {
  Rest rest;
  std::size_t spare = 0;
  for (const auto& [id, node] : directory.nodes().all()) {
    if (id == leaver || node.Gone() || node.duty == Node::Duty::kLeaving) continue;
    const bool up = node.life == Node::Life::kUp;
    if (!directory.placement().Keeps(id, section)) {
      spare += up ? 1 : 0;
      continue;
    }
    ++rest.keepers;
    rest.up += up ? 1 : 0;
    if (!up) rest.down += (rest.down.empty() ? "" : ", ") + node.name;
  }
  const std::size_t vacant = directory.replicas() - std::min(directory.replicas(), rest.keepers);
  rest.keepers += std::min(spare, vacant);
  rest.up += std::min(spare, vacant);
  return rest;
}

}  // namespace

std::string WhyNot(const directory::Directory& directory, directory::NodeId id, Node::Duty duty) {
  const Node* const node = directory.nodes().Find(id);
  if (node == nullptr || node->Gone()) return "unknown node";
  if (node->duty == duty) return {};
  if (node->duty == Node::Duty::kLeaving) {
    return "node " + node->name + " is leaving the cluster, which cannot be undone";
  }
  if (duty == Node::Duty::kFull) return {};
  const bool other_server = std::ranges::any_of(directory.nodes().all(), [id](const auto& other) {
    return other.first != id && other.second.Stays() && !other.second.profile.arbiter;
  });
  const bool other_node = std::ranges::any_of(directory.nodes().all(), [id](const auto& other) {
    return other.first != id && other.second.Stays();
  });
  if (!node->profile.arbiter && other_node && !other_server) {
    return "node " + node->name + " is the last server: arbiters accept no clients";
  }
  for (std::size_t shard = 0; shard < directory.placement().shards().size(); ++shard) {
    const Rest rest = RestWithout(directory, id, directory.placement().GetSection(shard));
    if (rest.up * 2 > rest.keepers) continue;
    if (rest.keepers == 0) {
      return "node " + node->name + " is the last node of the cluster";
    }
    return "node " + node->name + " is needed: without it the cluster would lose quorum (" +
           rest.down + (rest.keepers - rest.up > 1 ? " are down)" : " is down)");
  }
  return {};
}

bool MayGo(const directory::Directory& directory, directory::NodeId id, bool votes) {
  const Node* const node = directory.nodes().Find(id);
  return node != nullptr && node->duty == Node::Duty::kLeaving && !votes &&
         directory.placement().SeatsOn(id) == 0;
}

}  // namespace tern::life
