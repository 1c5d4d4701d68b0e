// Who waits until a message is in the logs of all shards that have durable subscribers of it: a
// publisher for its answer, or the outbox of a shard to go on.
//
//   Begin -> Await for each entry -> Arrive for Begin and for each entry; the last one completes it
//
// A dense pool: a waiter is named by its number, which is given to another one later. Bounded by
// the unanswered publishes and the unfinished outbox items.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/session/store.h"
#include "storage/base/check.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

class OutboxSender;

struct Waiter {
  session::Ticket ticket;                 // of a publisher; number 0: none
  OutboxSender* outbox = nullptr;         // of a shard
  std::uint64_t item = 0;                 // of that outbox
  session::RetainedVersion version = {};  // of the item's retained value
  bool is_matched = true;
};

class Waiters {
 public:
  // Nobody waits.
  static constexpr std::uint32_t kNobody = UINT32_MAX;

  [[nodiscard]] std::uint32_t Begin(const session::Ticket& ticket, OutboxSender* outbox = nullptr,
                                    std::uint64_t item = 0) {
    std::uint32_t number = static_cast<std::uint32_t>(slots_.size());
    if (free_.empty()) {
      slots_.emplace_back();
    } else {
      number = free_.back();
      free_.pop_back();
      if (free_.size() >= kAhead) Prefetch(&slots_[free_[free_.size() - kAhead]], sizeof(Slot));
    }
    // Field by field: copying a temporary that was just written stalls the CPU.
    Slot& slot = slots_[number];
    slot.waiter.ticket = ticket;
    slot.waiter.outbox = outbox;
    slot.waiter.item = item;
    slot.waiter.version = {};
    slot.waiter.is_matched = true;
    slot.awaited = 1;  // so that it cannot complete while entries are being added
    return number;
  }
  void Await(std::uint32_t number) {
    if (number != kNobody) ++slots_[number].awaited;
  }
  void SetVersion(std::uint32_t number, const session::RetainedVersion& version) {
    if (number != kNobody) slots_[number].waiter.version = version;
  }
  void SetUnmatched(std::uint32_t number) {
    if (number != kNobody) slots_[number].waiter.is_matched = false;
  }
  // Good for a number that has not arrived.
  [[nodiscard]] const Waiter& Get(std::uint32_t number) const { return slots_[number].waiter; }
  // True when nothing is awaited any more: `waiter` is whom to tell, and the number is free.
  [[nodiscard]] bool Arrive(std::uint32_t number, Waiter& waiter) {
    if (number == kNobody) return false;
    Slot& slot = slots_[number];
    TERN_CHECK(slot.awaited > 0, "no more answers come than were asked for");
    if (--slot.awaited > 0) return false;
    // Adjacent numbers mostly complete together, in either direction.
    if (number >= kAhead) Prefetch(&slot - kAhead, sizeof(Slot));
    if (number + kAhead < slots_.size()) Prefetch(&slot + kAhead, sizeof(Slot));
    waiter = slot.waiter;
    free_.push_back(number);
    return true;
  }

 private:
  static constexpr std::size_t kAhead = 3;  // of prefetching

  struct Slot {
    Waiter waiter;
    std::uint32_t awaited = 0;
  };

  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_;
};

}  // namespace tern::replica
