#pragma once

#include <cstdint>

#include "broker/config/bridge_settings.h"

namespace tern::bridge {

// Never 0, and the same in every version of the program. It leaves out what may differ between the
// nodes of a cluster: file paths and the source address. It also leaves out queue.keep_offline and
// tls.verify_name, which an upgrade changes for the same mosquitto.conf.
[[nodiscard]] std::uint64_t HashDefinition(const config::Bridge& definition);

}  // namespace tern::bridge
