// The outbox items that this node's ephemeral clients have had. A new leader sends its unfinished
// items again, and they must not arrive twice (G2).
//
// Bounded by what the outboxes have not trimmed. Used on the store thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/store/state/entry.h"

namespace tern::replica {

class DeliveredItems {
 public:
  // For the subscribers that share nothing. False if they have had the item.
  [[nodiscard]] bool Insert(const Source& item) {
    if (item.oldest == 0) return true;
    std::uint64_t& newest = outboxes_[item.id].newest;
    if (item.number <= newest) return false;
    newest = item.number;
    return true;
  }

  // The same for a shared group. The highest item number would not do here: a new leader may pick
  // this node for an item that is older than one it has had.
  [[nodiscard]] bool Insert(const Source& item, std::string_view group) {
    Outbox& outbox = outboxes_[item.id];
    outbox.oldest = std::max(outbox.oldest, item.oldest);
    outbox.picks.erase(outbox.picks.begin(), outbox.picks.lower_bound({outbox.oldest, {}}));
    // An item is trimmed only after it was delivered.
    return item.number >= outbox.oldest && outbox.picks.emplace(item.number, group).second;
  }

 private:
  struct Outbox {
    std::uint64_t newest = 0;
    std::uint64_t oldest = 0;
    std::set<std::pair<std::uint64_t, std::string>> picks;
  };

  std::map<SourceId, Outbox> outboxes_;
};

}  // namespace tern::replica
