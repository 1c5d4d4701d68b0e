// Names a body: a payload that a shard stores apart from the messages that carry it.
#pragma once

#include <cstdint>

namespace tern::replica {

// Chosen by the leader. Within a shard set, live bodies with the same ID have the same bytes.
// 0: the message carries its payload itself.
using BodyId = std::uint64_t;

// No MQTT payload is larger.
inline constexpr std::uint32_t kBodyBytesMax = std::uint32_t{1} << 28U;

}  // namespace tern::replica
