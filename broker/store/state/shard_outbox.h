// What a shard itself has to publish, in order: wills, QoS 2 of durable publishers, and what a
// member of a shared group has left behind (rule 10 of the design).
//
// The leader sends it to whoever wants it (to the retained values, too, when the message says
// RETAIN) and trims what everybody has; each receiver remembers one number for the shard, so that
// nothing is taken twice after a failover.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/session/message.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/message_list.h"
#include "broker/store/state/row_mark.h"
#include "broker/store/state/state_hash.h"
#include "broker/store/state/young_rows.h"
#include "storage/base/block_queue.h"
#include "storage/base/fields.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

class ShardOutbox {
 public:
  struct Item {
    std::uint64_t number = 0;
    session::MessageRef message = {};
    std::string group =
        {};  // for one member of this shared subscription only; empty: for everybody
    std::string client_id =
        {};                  // who published it; empty: left by a member of `group`, or presence
    std::string owner = {};  // of a will, see WillFields; empty: nobody asks
    ConnectionId connection = {};  // of QoS 2: for No Local
    Incarnation incarnation = {};
    // A message (and its group) that is in the tables alone: the row of a queue whose session has
    // ended, which belongs to this item now. Sequence 0: there is none.
    struct Place {
      SessionId session = {};
      std::uint64_t sequence = 0;

      friend auto operator<=>(const Place&, const Place&) = default;
    };
    Place from = {};
    // Shared groups of which a member in another section of the store has been chosen.
    struct Pick {
      std::string group;  // share name, "/", filter
      std::uint32_t section = 0;
      Incarnation node = {};  // see PickEntry
    };
    std::vector<Pick> picks = {};
    BodyId body = 0;  // the payload, which `message` then lacks
    // In message time, of what a member of a group left. Only after the shard's first ClockEntry.
    std::uint64_t expires_at_ms = kNeverMs;
    RowMark row = {};

    // Its message has to be read first: Shard::NeedsPage().
    [[nodiscard]] bool away() const { return !message; }
    // Of QoS 2 messages the connection is kept, too, and what a member left has no publisher.
    [[nodiscard]] bool is_will() const {
      return !client_id.empty() && connection == ConnectionId(0);
    }
    [[nodiscard]] bool is_presence() const { return !away() && client_id.empty() && group.empty(); }
  };

  explicit ShardOutbox(YoungRows& young) : young_(young) {}

  // Its number is set here, and returned.
  std::uint64_t Push(Item&& item) {
    item.number = ++last_number_;
    young_.Add(YoungBytes(item));
    if (item.body != 0) young_.bodies.AddReference(item.body);
    Append(std::move(item));
    return last_number_;
  }
  void Trim(std::uint64_t up_to) {
    while (!items_.empty() && items_.front().number <= up_to) {
      if (items_.size() > 3) items_[3].message.Prefetch();
      Forget(items_.front());
      items_.pop_front();
    }
  }

  // False: the item is trimmed.
  bool Pick(std::uint64_t number, std::span<const PickEntry::Item> picks) {
    if (items_.empty() || number < items_.front().number || number > last_number_) return false;
    Item& item = items_[number - items_.front().number];
    if (item.row.Change()) young_.Add(YoungBytes(item));
    for (const PickEntry::Item& pick : picks) {
      item.picks.push_back({std::string(pick.group), pick.section, pick.node});
    }
    return true;
  }

  // Of all that were ever in it.
  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }
  [[nodiscard]] std::uint64_t trimmed_up_to() const { return last_number_ - items_.size(); }
  // By rising number.
  [[nodiscard]] const BlockQueue<Item>& items() const { return items_; }

  // The row of a queue that an item waits for; does nothing if none does.
  Status Bring(const Item::Place& place, std::string_view value);
  // Of the items from number `from` on the first one that is away, and those behind it that have
  // their rows beside its own; `messages_max` of them.
  struct AwayItems {
    SessionId session;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };
  [[nodiscard]] std::optional<AwayItems> NextAway(std::uint64_t from,
                                                  std::size_t messages_max) const;
  // Some item waits for one of these rows.
  [[nodiscard]] bool Awaits(const AwayItems& rows) const;

  void Give(table::Batch& batch, FieldWriter& out);
  void Done(bool durable) {
    for (Item& item : items_) item.row.Done(durable);
  }
  Status Load(const table::Engine& engine, table::ShardId shard, std::uint64_t last_number);

  // So many of the first items, no more than there are.
  void AddTo(StateHash& hash, std::size_t items) const {
    hash.Add(last_number_);
    hash.Add(items_.size());
    for (std::size_t i = 0; i < items; ++i) {
      const Item& item = items_[i];
      hash.Add(item.number);
      hash.Add(item.client_id);
      hash.Add(item.owner);
      hash.Add(item.connection.raw());
      hash.Add(item.incarnation.raw());
      for (const Item::Pick& pick : item.picks) {
        hash.Add(pick.group);
        hash.Add(pick.section);
        if (pick.node.raw() != 0) hash.Add(pick.node.raw());
      }
      if (item.body != 0) hash.Add(item.body);
      if (item.expires_at_ms != kNeverMs) hash.Add(item.expires_at_ms);
      // What a member of a group has left may have been in the tables alone, and be so still.
      if (item.away() || (item.client_id.empty() && !hash.with_texts())) continue;
      hash.Add(item.group);
      AddMessage(hash, item.message->view());
    }
  }

 private:
  // One whose message is the row of a queue gives that to no checkpoint.
  [[nodiscard]] static std::uint64_t YoungBytes(const Item& item) {
    return sizeof(Item) + (item.from.sequence != 0 ? 0 : MessageCost(item.message->view()));
  }
  void Append(Item&& item) {
    if (item.away()) away_.emplace(item.from, item.number);
    items_.emplace_back(std::move(item));
  }
  void Forget(const Item& item);

  YoungRows& young_;
  BlockQueue<Item> items_;                     // without gaps
  std::map<Item::Place, std::uint64_t> away_;  // their numbers
  std::uint64_t last_number_ = 0;
};

}  // namespace tern::replica
