// The keys below `hooks`, as rows of the setting table (setting_table.h).
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "broker/config/setting_table.h"

namespace tern::config {

inline constexpr std::size_t kMaxHooks = 8;

// The keys of each entry of `hooks`.
[[nodiscard]] std::span<const Setting<Hook>> HookSettings();

// "hooks[2]".
[[nodiscard]] std::string FormatHookKey(std::size_t hook);

}  // namespace tern::config
