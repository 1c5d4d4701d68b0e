#include "cluster/life/catch_up.h"

#include <algorithm>
#include <utility>

namespace tern::life {
namespace {

bool IsNodeUp(const directory::Node& node) {
  return node.life == directory::Node::Life::kUp;
}

bool IsNodePresent(const directory::Node& node) {
  return !node.Gone();
}

bool IsVoterOn(const directory::ShardPlace& shard, directory::NodeId node) {
  const directory::Seat* const seat = shard.On(node);
  return seat != nullptr && seat->IsLastingVoter();
}

std::size_t CountVotersIf(const directory::Nodes& nodes, const directory::ShardPlace& shard,
                          bool (*counts)(const directory::Node&)) {
  return static_cast<std::size_t>(std::ranges::count_if(
      shard.seats,
      [&](const directory::Seat& seat) { return seat.voter && counts(*nodes.Find(seat.node)); }));
}

// Whether the shard lacks a voter that the cluster can give it, or still counts one that is gone.
bool AwaitsVoter(const directory::Directory& directory, const directory::ShardPlace& shard) {
  const std::size_t voters = CountVotersIf(directory.nodes(), shard, IsNodePresent);
  if (voters * 2 <= shard.Voters()) return false;  // Its quorum is lost permanently.
  if (voters < shard.Voters()) return true;
  return voters < directory.replicas() &&
         std::ranges::any_of(directory.nodes().all(), [&shard](const auto& entry) {
           return IsNodeUp(entry.second) && entry.second.Stays() && !IsVoterOn(shard, entry.first);
         });
}

// The directory's voters follow those of the first shard.
bool AwaitsDirectoryVoter(const DirectoryView& view) {
  const directory::ShardPlace& first = view.directory->placement().shards().front();
  return std::ranges::any_of(view.directory->nodes().all(), [&](const auto& entry) {
    const bool votes =
        std::ranges::count(view.committed_voters, raft::ReplicaId(entry.first.raw())) != 0;
    return votes ? entry.second.Gone() : IsNodeUp(entry.second) && IsVoterOn(first, entry.first);
  });
}

}  // namespace

std::size_t CatchUp::CountPending(const DirectoryView& view,
                                  std::span<const ReplicaProgress> replicas) {
  const directory::Directory& directory = *view.directory;
  const directory::Nodes& nodes = directory.nodes();
  // Its predecessor's replicas may be rebuilt on any node.
  const bool is_replacement = std::ranges::any_of(nodes.all(), [&](const auto& entry) {
    return entry.second.life == directory::Node::Life::kReplaced &&
           entry.second.name == nodes.Find(self_)->name;
  });
  const bool hosts_all = std::cmp_less_equal(
      std::ranges::count_if(nodes.all(), [](const auto& entry) { return entry.second.Stays(); }),
      directory.replicas());
  std::size_t pending = 0;
  // The process may have room for shards that no split has created yet.
  const std::size_t shards = std::min(replicas.size(), directory.placement().shards().size());
  for (std::size_t number = 0; number < shards; ++number) {
    const directory::ShardPlace& shard = directory.placement().shards()[number];
    const bool votes = IsVoterOn(shard, self_);
    // Without a quorum there is no leader to catch up with.
    const bool has_quorum = CountVotersIf(nodes, shard, IsNodeUp) * 2 > shard.Voters();
    if ((votes && has_quorum && IsLagging(number, replicas[number])) ||
        ((is_replacement || (hosts_all && !votes)) && AwaitsVoter(directory, shard)) ||
        (number == 0 && (is_replacement || votes) && AwaitsDirectoryVoter(view))) {
      ++pending;
    }
  }
  return pending;
}

bool CatchUp::IsLagging(std::size_t shard, const ReplicaProgress& replica) {
  std::uint64_t& target = targets_.try_emplace(shard, UINT64_MAX).first->second;
  if (replica.behind) {
    target = *replica.behind == 0 ? 0 : std::min(target, replica.last + *replica.behind);
  }
  return replica.applied < target;
}

}  // namespace tern::life
