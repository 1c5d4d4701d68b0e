// The keys below `bridges`, as rows of the setting table (setting_table.h).
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "broker/config/setting_table.h"

namespace tern::config {

inline constexpr std::size_t kMaxBridges = 64;
inline constexpr std::size_t kMaxBridgeRules = 2048;  // per bridge

// The keys of each entry of `bridges`, except `topics`.
[[nodiscard]] std::span<const Setting<Bridge>> BridgeSettings();

// The keys of each entry of `bridges[].topics`.
[[nodiscard]] std::span<const Setting<BridgeTopic>> BridgeRuleSettings();

// "bridges[2]" and "bridges[2].topics[0]".
[[nodiscard]] std::string FormatBridgeKey(std::size_t bridge);
[[nodiscard]] std::string FormatRuleKey(std::size_t bridge, std::size_t rule);

}  // namespace tern::config
