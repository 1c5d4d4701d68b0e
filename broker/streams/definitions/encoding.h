// The definitions as a log entry of group 0, which is also their row (FORMAT.md). Stateless, any
// thread.

#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/streams/catalog.h"
#include "broker/streams/definitions/spec.h"
#include "storage/base/status.h"

namespace tern::streams {

inline constexpr std::string_view kDefinitionsRowKey = "streams";

[[nodiscard]] bool IsDefinitionsEntry(std::span<const std::uint8_t> entry);

[[nodiscard]] std::vector<std::uint8_t> EncodeDefinitions(const Definitions& definitions);
Status DecodeDefinitions(std::span<const std::uint8_t> bytes, Definitions& definitions);

// Replaces `current` if the entry has the next revision. Otherwise the entry has lost a race with
// another one, and changes nothing.
Status ApplyDefinitionsEntry(std::span<const std::uint8_t> entry, Definitions& current);

// Of a valid spec. Nodes compare their files by it.
[[nodiscard]] std::uint32_t ComputeChecksum(const StreamSpec& spec);
[[nodiscard]] std::uint32_t ComputeChecksum(const QueueSpec& spec);

}  // namespace tern::streams
