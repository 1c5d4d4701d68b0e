#include "broker/store/upgrade/shard_upgrade.h"

#include <algorithm>
#include <string_view>

#include "broker/session/store.h"

namespace tern::replica {
namespace {

// `group` is "share/filter".
std::vector<std::uint32_t> ListMemberShards(const routing::Index& routes, std::string_view group) {
  std::vector<std::uint32_t> shards;
  const std::size_t slash = group.find('/');
  routes.Look(group.substr(0, slash), group.substr(slash + 1),
              [&shards](const routing::EnumeratedFilter& found) {
                for (const routing::SharedDestination& members : found.group) {
                  if (members.destination.kind() == routing::Destination::Kind::kShard)
                    shards.push_back(session::SectionOf(members.destination));
                }
              });
  return shards;
}

}  // namespace

std::vector<TakenPick> ListTakenPicks(const Shard& shard, std::uint32_t asker) {
  constexpr std::size_t kPrefixBytes = std::string_view("$share/").size();
  std::vector<TakenPick> picks;
  const auto taken = shard.taken().find(SourceId(asker + std::uint64_t{1}));
  if (taken == shard.taken().end()) return picks;
  for (const Taken::Picked& picked : taken->second.picked) {
    // One without a group only says which items are finished.
    if (!picked.group.empty()) picks.push_back({picked.number, picked.group.substr(kPrefixBytes)});
  }
  return picks;
}

ShardUpgrade::ShardUpgrade(const Shard& state, std::uint32_t self, std::uint32_t shards)
    : self_(self) {
  if (state.outbox().items().empty()) return;
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    if (shard != self) awaited_.insert(shard);
  }
}

void ShardUpgrade::TakeResponse(std::uint32_t shard, std::span<const TakenPick> picks) {
  if (awaited_.erase(shard) == 0) return;
  for (const TakenPick& pick : picks) takers_[{pick.item, pick.group}] = shard;
}

std::vector<PickEntry> ShardUpgrade::ListMissingPicks(const ShardOutbox& outbox,
                                                      const routing::Index& routes) const {
  std::vector<PickEntry> entries;
  for (const auto& [key, shard] : takers_) {
    const auto& [number, group] = key;
    if (number <= outbox.trimmed_up_to() || number > outbox.last_number()) continue;
    const auto& logged = outbox.items()[number - outbox.trimmed_up_to() - 1].picks;
    const auto last =
        std::ranges::find(logged.rbegin(), logged.rend(), group, &ShardOutbox::Item::Pick::group);
    if (last != logged.rend() && last->node.raw() == 0 && last->section == shard) continue;
    entries.push_back({number, {{group, shard}}});
  }
  // A pick that no shard has taken may name one without a member. That shard would pass the item on
  // through its own outbox, behind this one's next items (G4).
  for (const ShardOutbox::Item& item : outbox.items()) {
    for (const ShardOutbox::Item::Pick& pick : item.picks) {
      if (pick.node.raw() != 0 || IsSuperseded(pick, item.picks) ||
          takers_.contains({item.number, pick.group}))
        continue;
      std::vector<std::uint32_t> shards = ListMemberShards(routes, pick.group);
      if (std::ranges::count(shards, pick.section) != 0) continue;
      std::erase(shards, self_);
      if (!shards.empty())
        entries.push_back({item.number, {{pick.group, shards[item.number % shards.size()]}}});
    }
  }
  return entries;
}

bool IsSuperseded(const ShardOutbox::Item::Pick& pick,
                  std::span<const ShardOutbox::Item::Pick> picks) {
  return std::ranges::any_of(picks, [&pick](const ShardOutbox::Item::Pick& other) {
    return &other > &pick && other.group == pick.group;
  });
}

}  // namespace tern::replica
