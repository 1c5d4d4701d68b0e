// Which subscriptions need a floor, and which part of it (G7). Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/session/retained_version.h"
#include "broker/session/subscription.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::replica {

[[nodiscard]] inline std::vector<std::string> ListReplayedFilters(
    std::span<const session::Subscription> subscriptions) {
  std::vector<std::string> filters;
  for (const session::Subscription& subscription : subscriptions) {
    if (subscription.wants_replay()) filters.push_back(subscription.filter);
  }
  return filters;
}

// Removes the shards in which none of the filters can match.
inline void NarrowFloor(const ShardMap& layout, std::span<const std::string> filters,
                        session::RetainedFloor& floor) {
  if (floor.empty() || !std::ranges::all_of(filters, &ShardMap::IsExactFilter)) return;
  std::vector<bool> wanted(layout.shards);
  for (const std::string& filter : filters) wanted[layout.ShardOfRetained(filter)] = true;
  std::erase_if(floor, [&wanted](const session::RetainedVersion& version) {
    return version.shard >= wanted.size() || !wanted[version.shard];
  });
  floor.shrink_to_fit();
}

inline void AttachFloor(session::RetainedFloor floor,
                        std::span<session::Subscription> subscriptions) {
  if (floor.empty()) return;
  const auto shared = std::make_shared<const session::RetainedFloor>(std::move(floor));
  for (session::Subscription& subscription : subscriptions) subscription.floor = shared;
}

}  // namespace tern::replica
