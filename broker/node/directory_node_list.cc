#include "broker/node/directory_node_list.h"

#include <algorithm>

#include "broker/admin/calls/ask_shards.h"

namespace tern::node {

admin::Outcome DirectoryNodeList::ListMembers(std::vector<Member>& members) {
  auto listed = admin::Ask(store_.first().loop(), [&self = store_.first().cluster()->member()] {
    std::vector<Member> all;
    for (const auto& [id, node] : self.directory().nodes().all()) {
      if (node.Gone()) continue;
      const bool is_up = node.life == directory::Node::Life::kUp || id == self.self();
      all.push_back(
          {node.name, std::string(directory::Name(node.life)), is_up, id == self.leader()});
    }
    return all;
  });
  if (!listed) return admin::TooSlow();
  members = *std::move(listed);
  std::ranges::sort(members, {}, &Member::name);
  return {};
}

admin::Outcome DirectoryNodeList::FindLeaders(const std::vector<std::uint32_t>& shards,
                                              std::vector<std::string>& leaders) {
  auto found = admin::AskPerItem(shards, std::bind_front(&replica::ShardLoops::OfShard, &store_),
                                 [](replica::ShardLoop& loop, std::uint32_t shard) {
                                   return loop.cluster()->GetShardLeader(shard);
                                 });
  if (!found) return admin::TooSlow();
  leaders = *std::move(found);
  return {};
}

}  // namespace tern::node
