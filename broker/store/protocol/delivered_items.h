// The outbox items that this node's ephemeral clients have had. A new leader sends its unfinished
// items again, and they must not arrive twice (G2).
//
// Bounded by what the outboxes have not trimmed.
//
// Items of a local leader come on its thread, and those of a remote one on the first thread. During
// a leader change both may come at once. So a thread keeps a shard's lock until it has posted the
// turn's items to the reactors, which would otherwise get them out of order (G4).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/session/route/outbox.h"
#include "broker/store/state/entry.h"

namespace tern::replica {

class DeliveredItems {
 public:
  // One per node.
  class Table {
   public:
    explicit Table(std::uint32_t shards) : stripes_(shards) {}

   private:
    friend class DeliveredItems;

    struct Marks {
      std::uint64_t newest = 0;
      std::uint64_t oldest = 0;
      std::set<std::pair<std::uint64_t, std::string>> picks;
    };
    struct Stripe {
      std::mutex mutex;
      std::map<SourceId, Marks> outboxes;
    };

    std::vector<Stripe> stripes_;
  };

  // For the thread that delivers through `reactors`.
  DeliveredItems(Table& table, session::Outbox& reactors) : table_(table), reactors_(reactors) {}

  // For the subscribers that share nothing. False if they have had the item.
  [[nodiscard]] bool Insert(const Source& item) {
    if (item.oldest == 0) return true;
    std::uint64_t& newest = Lock(item.id).newest;
    if (item.number <= newest) return false;
    newest = item.number;
    return true;
  }

  // The same for a shared group. The highest item number would not do here: a new leader may pick
  // this node for an item that is older than one it has had.
  [[nodiscard]] bool Insert(const Source& item, std::string_view group) {
    Table::Marks& outbox = Lock(item.id);
    outbox.oldest = std::max(outbox.oldest, item.oldest);
    outbox.picks.erase(outbox.picks.begin(), outbox.picks.lower_bound({outbox.oldest, {}}));
    // An item is trimmed only after it was delivered.
    return item.number >= outbox.oldest && outbox.picks.emplace(item.number, group).second;
  }

  // At the end of each turn: posts the messages for the reactors.
  void Flush() {
    Unlock();
    reactors_.Flush();  // For other nodes. This may run a turn of the first thread.
  }

 private:
  struct Held {
    SourceId id;
    Table::Marks* marks;
    std::unique_lock<std::mutex> lock;
  };

  void Unlock() {
    reactors_.FlushReactors();
    held_.clear();
  }

  Table::Marks& Lock(SourceId id) {
    const auto held = std::ranges::find(held_, id, &Held::id);
    if (held != held_.end()) return *held->marks;
    Table::Stripe& stripe = table_.stripes_[id.raw() % table_.stripes_.size()];
    const auto has_stripe = [&](const Held& each) { return each.lock.mutex() == &stripe.mutex; };
    std::unique_lock lock(stripe.mutex, std::defer_lock);
    if (std::ranges::any_of(held_, has_stripe) || !lock.try_lock()) {
      Unlock();  // A thread that waits holds no other lock.
      lock.lock();
    }
    held_.push_back({id, &stripe.outboxes[id], std::move(lock)});
    return *held_.back().marks;
  }

  Table& table_;
  session::Outbox& reactors_;
  std::vector<Held> held_;
};

}  // namespace tern::replica
