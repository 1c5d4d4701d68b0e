// The messages that a session owes its client, as every replica has them.
//
// Entries stand by rising sequence number. What was sent on an earlier connection (up to *sent up
// to*) is neither dropped nor expired and is sent again with DUP [MQTT-3.3.1-1]; the rest waits.
// What has been sent on the present connection is the owner's affair and not known here; no more
// than the first 2 x window can have been. Limits hold for what waits, when a message comes.
//
// Whether a message is in memory or away in the tables changes nothing here. Its rows: the message
// (written once), its block of the index (again when one of the block changes), the head. Pure:
// time is a parameter.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/store/state/entry.h"
#include "broker/store/state/limits.h"
#include "broker/store/state/message_list.h"
#include "broker/store/state/state_hash.h"
#include "broker/store/state/young_rows.h"
#include "storage/base/fields.h"

namespace tern::replica {

// What a queue's rows say beside its messages.
struct QueueHead {
  std::uint64_t last_sequence = 0;
  std::uint64_t sent_up_to = 0;
  std::uint64_t dropped = 0;
};
// So many messages stand in one row of the index.
inline constexpr std::uint64_t kQueueBlock = 64;

class SessionQueue {
 public:
  // What is young and what there is in all is counted in `young`, which outlives the queue.
  explicit SessionQueue(YoungRows& young) : young_(young) {}
  SessionQueue(const SessionQueue&) = delete;
  SessionQueue& operator=(const SessionQueue&) = delete;

  struct Pushed {
    std::uint64_t sequence;                 // 0: rejected
    std::uint64_t dropped;                  // older messages that made room for it
    std::uint64_t expired;                  // the same, of messages that had expired
    session::MessageRef last_dropped = {};  // rejected or made room; empty if it was paged out
  };

  // Gives the message the next sequence number and appends it, unless the limits say otherwise. Its
  // cost and number are set here. The first `in_flight_max` messages make no room for it.
  // With `now_ms`, a full queue first removes expired messages.
  Pushed Push(QueuedMessage&& message, const QueueLimits& limits, std::size_t in_flight_max,
              const std::optional<std::uint64_t>& now_ms);
  // Removes the waiting messages behind the first `in_flight_max` that expire at or before
  // `cutoff_ms`, and returns how many. Scans the queue only if there may be any.
  std::uint64_t RemoveExpired(std::uint64_t cutoff_ms, std::size_t in_flight_max);
  // Whether a message of this topic and cost would meet the limits.
  [[nodiscard]] bool IsFullFor(std::string_view topic, const QueueLimits& limits,
                               std::uint64_t cost) const {
    const std::string_view tenant = tenant_ != 0 ? "" : tenancy::SplitTopic(topic).tenant;
    const TenantCounts::Slot payer = young_.tenants.Find(tenant);
    return (payer != 0 || tenant.empty()) && IsFull(limits, cost, payer);
  }
  void CountDropped(std::uint64_t messages) { dropped_ += messages; }
  // Each false when there is no such message (any more).
  bool Finish(std::uint64_t sequence);
  bool Receive(std::uint64_t sequence);
  // Removes it if it waits and its time is over.
  bool Expire(std::uint64_t sequence, std::uint64_t now_ms);

  // The connection ended; what it was sent is known, or only how many can have been.
  void EndConnection(std::uint64_t sent_up_to);
  void EndUnknown(std::size_t at_most);

  // The session has ended. Its rows go, but for grouped messages that are away: those are the
  // outbox's now. Numbers begin anew.
  void Clear(SessionId session);

  // Puts what is young, deletes what is gone; `gone` gets the numbers of the latter, to be told
  // again by GiveAgain() if the checkpoint fails.
  void Give(SessionId session, table::Batch& batch, FieldWriter& out,
            std::vector<std::uint64_t>& gone);
  void GiveAgain(std::span<const std::uint64_t> gone);
  void Stored() { stored_up_to_ = given_up_to_; }

  // Lets all messages go that are rows for good; whether there may be any.
  void LetGo();
  [[nodiscard]] bool HasToLetGo() const {
    return away_up_to_ < stored_up_to_ && messages_.last_sequence() > away_up_to_;
  }
  // The row of a message; does nothing if that is not away (any more).
  Status Bring(std::uint64_t sequence, std::string_view value);
  // The first message from number `from` on that is away; 0: none.
  [[nodiscard]] std::uint64_t AwayFrom(std::uint64_t from) const;

  // From the tables: the head, then blocks in their order, FinishLoad() at the end. All messages
  // are away.
  void LoadHead(const QueueHead& head);
  Status LoadBlock(std::uint64_t block, std::string_view value);
  [[nodiscard]] Status FinishLoad();

  // By rising sequence number.
  [[nodiscard]] const MessageList& messages() const { return messages_; }
  // False when there is no such message (any more).
  [[nodiscard]] MessageList::Iterator Find(std::uint64_t sequence) const;
  [[nodiscard]] std::uint64_t sent_up_to() const { return sent_up_to_; }
  [[nodiscard]] std::uint64_t last_sequence() const { return last_sequence_; }
  // Messages that the limits have dropped since the session began.
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }
  // The cost of the messages that have not been sent.
  [[nodiscard]] std::uint64_t waiting_bytes() const { return waiting_bytes_; }
  // Up to here messages are rows for good.
  [[nodiscard]] std::uint64_t stored_up_to() const { return stored_up_to_; }
  void AddTo(StateHash& hash) const;

  // Where its session is counted; set before the first message.
  void SetTenant(TenantCounts::Slot slot) { tenant_ = slot; }
  [[nodiscard]] TenantCounts::Slot tenant() const { return tenant_; }

 private:
  [[nodiscard]] bool Waits(const QueuedMessage& message) const {
    return message.sequence > sent_up_to_ && !message.received;
  }
  // `message` is from MessageList::Edit().
  void Remove(QueuedMessage& message, tenancy::Departure departure);
  // Everything that Remove() does but taking it out of the list.
  void Release(QueuedMessage& message, tenancy::Departure departure);
  // Its message is let go, or never was; `given` ones leave a row.
  void Forget(QueuedMessage& message);
  void Uncount(const QueuedMessage& message);
  bool DropOldest(std::size_t in_flight_max, TenantCounts::Slot payer,
                  session::MessageRef& dropped);
  // Each payer has the limits to itself; see tenancy::kOwnOldestSearchMax.
  [[nodiscard]] bool IsFull(const QueueLimits& limits, std::uint64_t cost,
                            TenantCounts::Slot payer) const;
  void Charge(const QueuedMessage& message) {
    if (message.payer != 0) [[unlikely]]
      return young_.tenants.AddCopy(*this, message.payer, message.cost);
    young_.tenants.AddBytes(tenant_, message.cost);
  }
  void Credit(const QueuedMessage& message, tenancy::Departure departure) {
    if (message.payer != 0) [[unlikely]]
      return young_.tenants.RemoveCopy(*this, message.payer, message.cost, departure);
    young_.tenants.AddBytes(tenant_, -std::uint64_t{message.cost});
  }

  YoungRows& young_;
  MessageList messages_;
  // Numbers up to given_up_to_ that were finished or received since the last checkpoint.
  std::vector<std::uint64_t> gone_;
  std::uint64_t given_up_to_ = 0;   // these may be in the tables
  std::uint64_t stored_up_to_ = 0;  // these are
  std::uint64_t away_up_to_ = 0;    // and none of these is in memory
  bool head_given_ = false;
  TenantCounts::Slot tenant_ = 0;
  std::uint64_t last_sequence_ = 0;
  std::uint64_t sent_up_to_ = 0;
  std::uint64_t dropped_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  std::uint32_t waiting_ = 0;
  // No waiting message behind the first `swept_from_` expires before `first_expiry_ms_`. These only
  // save scans, so replicas may differ in them.
  std::uint32_t swept_from_ = 0;
  std::uint64_t first_expiry_ms_ = kNeverMs;
};

}  // namespace tern::replica
