// The keys below `sinks`, as rows of the setting table (setting_table.h).
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "broker/config/setting_table.h"

namespace tern::config {

inline constexpr std::size_t kMaxSinks = 64;
inline constexpr std::size_t kMaxSinkMappingEntries = 256;

[[nodiscard]] std::span<const Setting<Sink>> SinkSettings();

// The row "postgresql.columns" for the key "postgresql.columns.device", or null.
[[nodiscard]] const Setting<Sink>* FindMappingAbove(std::string_view key);

// Whether the key belongs to a target of which the sink sets nothing.
[[nodiscard]] bool IsOfUnusedTarget(const Sink& sink, std::string_view key);

}  // namespace tern::config
