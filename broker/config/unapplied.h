// Entries of a valid configuration that are not in force, and the keys that they affect.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "broker/config/load.h"

namespace tern::config {

struct UnappliedEntry {
  std::string name;       // with its tenant
  std::string_view kind;  // "tenant", "stream", "queue", "sink" or "bridge"
  std::string key = {};   // such as "queues[0]"; empty if the entry was removed
  std::string reason = {};
  bool is_refused = false;  // Otherwise it waits, usually for other nodes.

  [[nodiscard]] std::string ToText() const;
  // Whether it keeps the value of a key such as "queues[0].filter" from taking effect.
  [[nodiscard]] bool Affects(std::string_view setting) const;
};

// The entry that keeps the change from taking effect, preferring a refused one; null if none does.
[[nodiscard]] const UnappliedEntry* FindObstacle(const Change& change,
                                                 std::span<const UnappliedEntry> entries);

}  // namespace tern::config
