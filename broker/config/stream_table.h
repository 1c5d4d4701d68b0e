// The keys below `streams` and `queues`, as rows of the setting table (setting_table.h).
#pragma once

#include <span>

#include "broker/config/setting_table.h"

namespace tern::config {

[[nodiscard]] std::span<const Setting<streams::StreamSpec>> StreamSettings();
[[nodiscard]] std::span<const Setting<streams::QueueSpec>> QueueSettings();

}  // namespace tern::config
