// How far another node may be behind before QoS 0 for it is dropped (DropReason::kHandoffFull).
#pragma once

#include <cstddef>

namespace tern::replica {

// Bytes that it has not taken yet, on each way to it: requests, events, and messages between
// neighbours.
inline constexpr std::size_t kBacklogMax = std::size_t{64} << 20;

}  // namespace tern::replica
