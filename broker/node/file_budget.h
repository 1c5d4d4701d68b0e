// Divides the process's limit on open files between clients and everything else.
//
// The kernel always hands out the lowest free descriptor. So a client whose socket gets a number at
// or above `client_fd_limit` is refused, and the numbers from there up to the limit stay available
// to storage, peers, the admin port and the authentication service. Nothing has to be counted, and
// what the node opens at start (listeners, event loops) needs no reserve.
#pragma once

#include <cstdint>

#include "broker/config/settings.h"

namespace tern::node {

struct FileBudget {
  std::uint32_t limit = 0;            // The soft RLIMIT_NOFILE.
  std::uint32_t table_files = 0;      // Table files that RocksDB may keep open.
  std::uint32_t wanted_reserve = 0;   // Covers the worst case; includes `table_files`.
  std::uint32_t reserve = 0;          // The same, but at most half of the limit.
  std::uint32_t client_fd_limit = 0;  // limit - reserve
};

[[nodiscard]] FileBudget PlanFileBudget(const config::Settings& settings, std::uint32_t limit);
// The same for this process's current limit.
[[nodiscard]] FileBudget PlanFileBudget(const config::Settings& settings);

// Raises the soft limit to the hard limit. Logs a warning if the system refuses.
void RaiseOpenFileLimit();

// Whether a descriptor below `client_fd_limit` is free.
[[nodiscard]] bool HasRoomForClients(const FileBudget& budget);
// Throws std::runtime_error if none is.
void RequireRoomForClients(const FileBudget& budget);

}  // namespace tern::node
