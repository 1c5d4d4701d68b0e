// The deliveries of QoS 1 and 2 that a durable session still owes its client, in order.
//
// Every entry has a sequence number that only grows (it makes the packet identifier). An entry is
// queued, then sent, then (QoS 2) received, then gone. What was sent before the client was lost is
// sent again with DUP [MQTT-3.3.1-1], keeps its number, and is neither expired nor dropped. Limits
// hold for what has not been sent; they are applied when an entry comes and at no other time.
// Pure: time is a parameter, the caller carries out what Next() returns. Home: the store's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "broker/mqtt/protocol.h"
#include "broker/routing/index.h"
#include "broker/session/message.h"
#include "broker/store/state/limits.h"

namespace tern::replica {

struct QueueEntry {
  session::MessageRef message;  // empty once received: only the number is still owed
  std::uint64_t sequence = 0;
  std::int64_t expires_at_ms = kNever;
  std::vector<std::uint32_t> subscription_identifiers;
  mqtt::QoS qos = mqtt::QoS::k1;
  bool retain = false;
  // The shared group that this message was picked from, to pass it on when the session ends.
  std::optional<routing::Slot> group;

  enum class State : std::uint8_t { kQueued, kSent, kReceived };
  State state = State::kQueued;

  static constexpr std::int64_t kNever = INT64_MAX;
};

class DeliveryQueue {
 public:
  struct Pushed {
    bool queued;            // else the entry was rejected
    std::uint64_t dropped;  // older entries that made room for it
  };

  // Appends an entry (its sequence and state are set here) unless the limits say otherwise.
  Pushed Push(QueueEntry entry, const QueueLimits& limits);

  // A connection begins: everything that was sent or received counts as not yet sent on it.
  void Rewind();

  // What to do next on this connection, or nothing. Entries that have expired unsent are removed
  // and counted in `expired`. At most `window` deliveries are in flight.
  struct Step {
    const QueueEntry* entry;
    bool release;    // send PUBREL, else the message
    bool duplicate;  // it was sent before
  };
  [[nodiscard]] std::optional<Step> Next(std::int64_t now_ms, std::uint32_t window,
                                         std::uint64_t& expired);

  // The client has finished entry `sequence`. False when there is no such entry.
  bool Finish(std::uint64_t sequence);
  // The client has received entry `sequence` of QoS 2; its message is let go.
  bool Receive(std::uint64_t sequence);

  // The connection ended; entries after `sent_up_to` never left the node.
  void EndConnection(std::uint64_t sent_up_to);

  // Removes entries whose time is over and that were never sent; returns how many.
  std::uint64_t Expire(std::int64_t now_ms);

  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] std::uint32_t unsent() const { return unsent_; }
  [[nodiscard]] std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  // Nothing waits for this connection, not even a repeat.
  [[nodiscard]] bool is_all_sent() const {
    return entries_.empty() || entries_.back().sequence < cursor_;
  }
  // Two connections in a row have ended with the first entry in flight.
  [[nodiscard]] bool is_stuck() const {
    return stuck_connections_ >= 2 && !entries_.empty() && entries_.front().sequence == stuck_at_;
  }
  // For handing what is left to other members of shared groups.
  [[nodiscard]] const std::deque<QueueEntry>& entries() const { return entries_; }

 private:
  using Iterator = std::deque<QueueEntry>::iterator;

  Iterator Find(std::uint64_t sequence);
  void Forget(const QueueEntry& entry);
  bool DropOldestUnsent();

  std::deque<QueueEntry> entries_;  // by rising sequence
  std::uint64_t next_sequence_ = 1;
  std::uint64_t resend_below_ = 1;  // entries before this number were sent on an earlier connection
  std::uint64_t cursor_ = 1;        // Next() continues with the first entry from this number on
  std::uint64_t unsent_bytes_ = 0;
  std::uint64_t stuck_at_ = 0;
  std::uint32_t stuck_connections_ = 0;
  std::uint32_t unsent_ = 0;     // entries in state kQueued
  std::uint32_t in_flight_ = 0;  // entries before cursor_: on this connection, unfinished
};

}  // namespace tern::replica
