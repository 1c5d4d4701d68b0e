#include "cluster/life/peer_roster.h"

#include <algorithm>
#include <utility>

namespace tern::life {

// According to this node's directory. Node IDs only rise.
bool PeerRoster::WasAdmitted(NodeId id) const {
  const auto& nodes = member_.directory().nodes().all();
  return !nodes.empty() && id <= nodes.rbegin()->first;
}

std::vector<Founder> PeerRoster::AddAnnounced(const Record& record) {
  std::vector<Founder> added;
  for (const Founder& node : record.founders) {
    if (node.id == member_.self() || WasAdmitted(node.id)) continue;
    if (announced_.emplace(node.id, node).second) added.push_back(node);
  }
  return added;
}

std::vector<peer::Peer> PeerRoster::ListPeers() {
  const directory::Nodes& nodes = member_.directory().nodes();
  std::map<std::string, peer::Peer> by_name;
  // The incarnation fences an earlier disk of the same name.
  const auto add = [&by_name](const auto& node, bool is_replacement) {
    by_name[node.name] = {node.name, node.address,
                          peer::Incarnation(is_replacement ? node.id.raw() : 0)};
  };
  if (nodes.Find(member_.self()) == nullptr) {
    // The log has not reached this node's admission, so the peers of its record are newer.
    for (const Founder& node : record_.founders) add(node, false);
  } else {
    for (const auto& [id, node] : nodes.all()) {
      if (node.Gone()) continue;
      add(node, std::ranges::any_of(nodes.all(), [&name = node.name](const auto& other) {
            return other.second.Gone() && other.second.name == name;
          }));
      if (node.boot.number == 0) continue;
      by_name[node.name].registered = {peer::Incarnation(id.raw()),
                                       {node.boot.number, node.boot.nonce}};
    }
  }
  std::erase_if(announced_, [this](const auto& entry) { return WasAdmitted(entry.first); });
  for (const auto& [id, node] : announced_) add(node, nodes.FindName(node.name) != nullptr);
  by_name.erase(name_);
  std::vector<peer::Peer> peers;
  peers.reserve(by_name.size());
  for (auto& [name, each] : by_name) peers.push_back(std::move(each));
  return peers;
}

}  // namespace tern::life
