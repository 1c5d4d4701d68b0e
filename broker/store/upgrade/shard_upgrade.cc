#include "broker/store/upgrade/shard_upgrade.h"

#include <algorithm>
#include <string_view>

namespace tern::replica {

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

ShardUpgrade::ShardUpgrade(const Shard& state, std::uint32_t self, std::uint32_t shards) {
  if (state.outbox().items().empty()) return;
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    if (shard != self) awaited_.insert(shard);
  }
}

void ShardUpgrade::TakeResponse(std::uint32_t shard, std::span<const TakenPick> picks) {
  if (awaited_.erase(shard) == 0) return;
  for (const TakenPick& pick : picks) takers_[{pick.item, pick.group}] = shard;
}

std::vector<PickEntry> ShardUpgrade::ListMissingPicks(const ShardOutbox& outbox) const {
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
  return entries;
}

bool IsSuperseded(const ShardOutbox::Item::Pick& pick,
                  std::span<const ShardOutbox::Item::Pick> picks) {
  return std::ranges::any_of(picks, [&pick](const ShardOutbox::Item::Pick& other) {
    return &other > &pick && other.group == pick.group;
  });
}

}  // namespace tern::replica
