// The outbox items that this node has given to one of its ephemeral members of a shared group. A
// new leader repeats the logged pick, and must not reach a second member.
//
// The highest item number would not do: a new leader may pick this node for an item that is older
// than one it has had. Bounded by what the outboxes have not trimmed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/replica/shard/entry.h"

namespace tern::replica {

class DeliveredPicks {
 public:
  // False if the group has had this item.
  [[nodiscard]] bool Insert(const Source& item, std::string_view group) {
    Outbox& outbox = outboxes_[item.id];
    outbox.oldest = std::max(outbox.oldest, item.oldest);
    outbox.picks.erase(outbox.picks.begin(), outbox.picks.lower_bound({outbox.oldest, {}}));
    // An item is trimmed only after it was delivered.
    return item.number >= outbox.oldest && outbox.picks.emplace(item.number, group).second;
  }

 private:
  struct Outbox {
    std::uint64_t oldest = 0;
    std::set<std::pair<std::uint64_t, std::string>> picks;
  };

  std::map<SourceId, Outbox> outboxes_;
};

}  // namespace tern::replica
