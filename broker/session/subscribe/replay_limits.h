// How live messages and the retained replay of a new subscription share one connection.
//
// Live messages are held back, so that the retained messages arrive first. Holding ends at the
// first of three bounds; from then on the two interleave. Nothing is dropped at a bound.
#pragma once

#include <cstddef>
#include <cstdint>

namespace tern::session {

inline constexpr std::size_t kHeldMessagesMax = 1000;
inline constexpr std::size_t kHeldBytesMax = std::size_t{256} << 10;
// Counted from the first held message.
inline constexpr std::uint32_t kHeldMsMax = 5000;

// A replay keeps a slow subscriber's output full. This much live QoS 0 waits behind it, where it
// would otherwise be dropped.
inline constexpr std::size_t kWaitingQos0BytesMax = std::size_t{1} << 20;

}  // namespace tern::session
