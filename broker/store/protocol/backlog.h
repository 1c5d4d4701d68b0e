// How far another node may be behind before QoS 0 for it is dropped (DropReason::kHandoffFull).
#pragma once

#include <algorithm>
#include <cstddef>

namespace tern::replica {

// Unacknowledged bytes on each stream to it: requests, events, and forwarded messages.
inline constexpr std::size_t kBacklogMax = std::size_t{64} << 20;

// The same for the requests or events of one of `shards` shards, of which a node leads many.
[[nodiscard]] constexpr std::size_t DivideBacklog(std::size_t shards) {
  return std::max(kBacklogMax / std::max<std::size_t>(shards / 4, 1), std::size_t{1} << 20);
}

}  // namespace tern::replica
