#include "cluster/directory/nodes.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"

namespace tern::directory {

std::string_view Name(Node::Life life) {
  switch (life) {
    case Node::Life::kJoining:
      return "joining";
    case Node::Life::kUp:
      return "up";
    case Node::Life::kDown:
      return "down";
    case Node::Life::kLeft:
      return "left";
    case Node::Life::kReplaced:
      return "replaced";
  }
  return "unknown";
}

std::string_view Name(Node::Duty duty) {
  switch (duty) {
    case Node::Duty::kFull:
      return "full";
    case Node::Duty::kDraining:
      return "draining";
    case Node::Duty::kLeaving:
      return "leaving";
  }
  return "unknown";
}

std::string_view Sentence(NodeRefusal refusal) {
  switch (refusal) {
    case NodeRefusal::kNone:
      return "accepted";
    case NodeRefusal::kNameInUse:
      return "a live node already has this name; give each node a unique node.name";
    case NodeRefusal::kOldBoot:
      return "this data directory is a copy or was rolled back: a later boot of it has already "
             "registered; see recovery.md in the manual";
    case NodeRefusal::kGone:
      return "this node was removed from the cluster or replaced; to rejoin as a new node, keep a "
             "copy of its data directory and then empty it";
    case NodeRefusal::kTooMany:
      return "the cluster has reached its maximum number of nodes";
    case NodeRefusal::kTooOld:
      return "this node does not support the cluster's data format; upgrade it, or raise its "
             "cluster.formats";
    case NodeRefusal::kUnknown:
      return "unknown node";
    case NodeRefusal::kStale:
      return "the node's state changed in the meantime";
    case NodeRefusal::kLastVoters:
      return "the remaining nodes would not have a quorum";
  }
  return "unknown";
}

Node* Nodes::Mutable(NodeId node) {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

const Node* Nodes::Find(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

const Node* Nodes::FindDisk(const DiskId& disk) const {
  const auto found =
      std::ranges::find_if(nodes_, [&](const auto& entry) { return entry.second.disk == disk; });
  return found == nodes_.end() ? nullptr : &found->second;
}

const Node* Nodes::FindName(std::string_view name) const {
  const auto found = std::ranges::find_if(
      nodes_, [&](const auto& entry) { return entry.second.name == name && !entry.second.Gone(); });
  return found == nodes_.end() ? nullptr : &found->second;
}

std::size_t Nodes::Present() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes_, [](const auto& entry) { return !entry.second.Gone(); }));
}

// Above all that were given, and in a place that nobody has.
NodeId Nodes::NextId() const {
  NodeId id = nodes_.empty() ? NodeId(1) : nodes_.rbegin()->first.Next();
  const auto taken = [&](const auto& entry) {
    return !entry.second.Gone() && PlaceOf(entry.first) == PlaceOf(id);
  };
  while (std::ranges::any_of(nodes_, taken)) ++id;
  return id;
}

Nodes::Registered Nodes::Admit(const Registration& registration, FormatVersion oldest) {
  Registered result;
  const auto refuse = [&](NodeRefusal refusal) {
    result.refusal = refusal;
    return result;
  };
  if (registration.version < oldest) return refuse(NodeRefusal::kTooOld);
  const Node* const known = FindDisk(registration.disk);
  const Node* const namesake = FindName(registration.name);
  if (namesake != nullptr && namesake != known && namesake->life != Node::Life::kDown) {
    return refuse(NodeRefusal::kNameInUse);
  }
  if (known != nullptr) {
    result.node = known->id;
    return known->Gone() ? refuse(NodeRefusal::kGone) : result;
  }
  if (Present() - (namesake != nullptr ? 1U : 0U) >= kNodesMax) {
    return refuse(NodeRefusal::kTooMany);
  }
  if (namesake != nullptr) {
    result.replaced = namesake->id;
    Mutable(namesake->id)->life = Node::Life::kReplaced;
  }
  Node node;
  node.id = result.node = NextId();
  node.name = registration.name;
  node.disk = registration.disk;
  node.address = registration.address;
  node.version = registration.version;
  // Whatever others remember of a node by its name, nothing of its lives is of this one.
  for (const auto& [id, other] : nodes_) {
    if (other.name == node.name) node.incarnation = std::max(node.incarnation, other.incarnation);
  }
  Restore(std::move(node));
  return result;
}

Nodes::Registered Nodes::Register(const Registration& registration, FormatVersion oldest) {
  Registered result = Admit(registration, oldest);
  if (result.refusal != NodeRefusal::kNone) return result;
  Node& node = *Mutable(result.node);
  const bool same_process = node.boot == registration.boot;
  if (same_process && node.Alive()) {
    result.incarnation = node.incarnation;
    return result;
  }
  if (!same_process && registration.boot.number <= node.boot.number) {
    result.refusal = NodeRefusal::kOldBoot;
    return result;
  }
  if (node.Alive()) result.ended = node.incarnation;
  // A known disk may come back under another name, which somebody had.
  const Node* const namesake = FindName(registration.name);
  if (namesake != nullptr && namesake != &node) {
    result.replaced = namesake->id;
    Mutable(namesake->id)->life = Node::Life::kReplaced;
  }
  node.name = registration.name;
  node.address = registration.address;
  node.boot = registration.boot;
  node.version = registration.version;
  node.life = Node::Life::kJoining;
  ++node.incarnation;
  result.incarnation = node.incarnation;
  return result;
}

NodeRefusal Nodes::SetUp(NodeId id, Incarnation incarnation) {
  Node* const node = Mutable(id);
  if (node == nullptr) return NodeRefusal::kUnknown;
  if (node->incarnation != incarnation || !node->Alive()) return NodeRefusal::kStale;
  node->life = Node::Life::kUp;
  return NodeRefusal::kNone;
}

NodeRefusal Nodes::SetDown(NodeId id, Incarnation incarnation) {
  Node* const node = Mutable(id);
  if (node == nullptr) return NodeRefusal::kUnknown;
  if (node->incarnation != incarnation || !node->Alive()) return NodeRefusal::kStale;
  node->life = Node::Life::kDown;
  return NodeRefusal::kNone;
}

NodeRefusal Nodes::SetDuty(NodeId id, Node::Duty duty) {
  Node* const node = Mutable(id);
  if (node == nullptr) return NodeRefusal::kUnknown;
  if (node->Gone()) return NodeRefusal::kGone;
  if (node->duty == Node::Duty::kLeaving && duty != node->duty) return NodeRefusal::kStale;
  const bool alone = std::ranges::none_of(nodes_, [id](const auto& entry) {
    return entry.first != id && !entry.second.Gone() && entry.second.duty != Node::Duty::kLeaving;
  });
  if (duty == Node::Duty::kLeaving && alone) return NodeRefusal::kLastVoters;
  node->duty = duty;
  return NodeRefusal::kNone;
}

bool Nodes::SetProfile(NodeId id, Incarnation incarnation, const Profile& profile) {
  Node* const node = Mutable(id);
  if (node == nullptr || node->incarnation != incarnation) return false;
  return std::exchange(node->profile, profile) != profile;
}

std::uint8_t Nodes::GetAgreedFactor() const {
  std::optional<std::uint8_t> agreed;
  for (const auto& [id, node] : nodes_) {
    if (!node.Stays()) continue;
    if (agreed && *agreed != node.profile.replication_factor) return 0;
    agreed = node.profile.replication_factor;
  }
  return agreed.value_or(0);
}

NodeRefusal Nodes::SetLeft(NodeId id) {
  Node* const node = Mutable(id);
  if (node == nullptr) return NodeRefusal::kUnknown;
  if (node->Gone()) return NodeRefusal::kGone;
  if (Present() <= 1) return NodeRefusal::kLastVoters;
  node->life = Node::Life::kLeft;
  return NodeRefusal::kNone;
}

bool Nodes::IsAlive(NodeId id, Incarnation incarnation) const {
  const Node* const node = Find(id);
  return node != nullptr && node->incarnation == incarnation && node->Alive();
}

std::vector<NodeId> Nodes::Up() const {
  std::vector<NodeId> up;
  for (const auto& [id, node] : nodes_) {
    if (node.life == Node::Life::kUp) up.push_back(id);
  }
  return up;
}

FormatVersion Nodes::CommonVersion() const {
  constexpr FormatVersion kFirst(1);
  std::optional<FormatVersion> common;
  for (const auto& [id, node] : nodes_) {
    // A founder that has not come yet has told nothing; if it is too old, it is refused.
    const bool told = node.version != kFirst || node.incarnation != Incarnation(0);
    if (!node.Gone() && told) common = std::min(common.value_or(node.version), node.version);
  }
  return common.value_or(kFirst);
}

void Nodes::Restore(Node node) {
  const NodeId id = node.id;
  const bool fresh = nodes_.emplace(id, std::move(node)).second;
  TERN_CHECK(fresh, "a node has one record");
}

}  // namespace tern::directory
