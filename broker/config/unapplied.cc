#include "broker/config/unapplied.h"

namespace tern::config {

std::string UnappliedEntry::ToText() const {
  return std::string(kind) + ' ' + name + (is_refused ? " is refused: " : " is waiting: ") + reason;
}

bool UnappliedEntry::Affects(std::string_view setting) const {
  if (!setting.starts_with(key + '.')) return false;
  if (kind != "sink") return true;
  // Only a sink's source is replicated. Each node applies the other keys by itself.
  setting.remove_prefix(key.size() + 1);
  return setting == "stream" || setting == "filter" || setting == "start" ||
         setting == "partitions" || setting == "max_bytes" || setting == "full" ||
         setting.starts_with("dead_letters.");
}

const UnappliedEntry* FindObstacle(const Change& change, std::span<const UnappliedEntry> entries) {
  const UnappliedEntry* found = nullptr;
  for (const UnappliedEntry& entry : entries) {
    const auto is_in = [&entry](const std::string& names) {
      return (',' + names + ',').find(',' + entry.name + ',') != std::string::npos;
    };
    const bool is_added_or_removed =
        change.key == std::string(entry.kind) + 's' && is_in(change.before) != is_in(change.after);
    if (!is_added_or_removed && !entry.Affects(change.key)) continue;
    if (entry.is_refused) return &entry;
    found = &entry;
  }
  return found;
}

}  // namespace tern::config
