// The shared groups that already have a message which may be repeated. A member was picked by an
// earlier leader or, for another shard's outbox, by this one. A repeat skips these groups, so that
// no second member gets the message (G2).
//
// Built from the shard's state when this node becomes leader. Bounded by the messages that were in
// flight then, and by the unfinished outbox items.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

class EarlierPicks {
 public:
  void Add(const Shard& shard) {
    for (const auto& [source, taken] : shard.taken()) {
      for (const Taken::Picked& picked : taken.picked) {
        if (picked.group.empty()) continue;  // It says which messages are over.
        groups_[{source, picked.number}].push_back(picked.group);
      }
    }
  }
  // `group` as "$share/name/filter".
  void Add(const Source& source, std::string group) {
    groups_.erase(groups_.lower_bound({source.id, 0}),
                  groups_.lower_bound({source.id, source.oldest}));
    groups_[{source.id, source.number}].push_back(std::move(group));
  }
  void Forget() { groups_.clear(); }

  // "share/filter" of each.
  [[nodiscard]] std::vector<std::string> NamesOf(const Source& source) const {
    const auto found = groups_.find({source.id, source.number});
    if (found == groups_.end()) return {};
    std::vector<std::string> names;
    for (const std::string& group : found->second) {
      names.push_back(group.substr(std::string_view("$share/").size()));
    }
    return names;
  }

  // Of the message that `source` numbers.
  [[nodiscard]] std::vector<routing::Slot> Of(const Source& source, SubscriberLists& lists) const {
    std::vector<routing::Slot> slots;
    const auto found = groups_.find({source.id, source.number});
    if (found == groups_.end()) return slots;
    for (const std::string& group : found->second) slots.push_back(lists.SlotOf(group));
    return slots;
  }

 private:
  std::map<std::pair<SourceId, std::uint64_t>, std::vector<std::string>> groups_;
};

}  // namespace tern::replica
