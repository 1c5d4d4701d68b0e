// The publishes of one client that are not answered yet, in the order in which they came.
//
// PUBACKs go out in the order of the PUBLISH packets, and so do PUBRECs [MQTT-4.6.0-2]
// [MQTT-4.6.0-3]. An entry waits for its own answers, and for the entries before it. A retained
// publish is matched only when its value is stored; until then every later publish of
// the connection is deferred behind it, so that none overtakes it. Bounded by the client's receive
// maximum and by bytes (see Inbound). Home: the connection's reactor.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/mqtt/protocol.h"
#include "broker/session/message.h"
#include "broker/session/retained_version.h"
#include "storage/base/block_queue.h"

namespace tern::session {

struct UnansweredPublish {
  enum class State : std::uint8_t {
    kStoring,   // the retained value is on its way to the store; then match
    kDeferred,  // an entry before it is storing; then match
    kWaiting,   // for `awaited` answers
    kDone,      // may be answered as soon as those before it are
  };

  State state = State::kWaiting;
  mqtt::QoS qos = mqtt::QoS::k0;
  mqtt::PacketId packet_id = 0;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
  bool matched = false;
  bool durable = false;  // somebody else's answer is needed
  std::uint32_t awaited = 0;
  std::uint32_t payload_bytes = 0;
  std::uint32_t transfer_ms = 0;  // allowed for its payload and those before it
  std::uint64_t since_ns = 0;     // 0: of this turn
  MessageRef message;             // while storing or deferred
  RetainedVersion version;        // once it is stored
};

class Unanswered {
 public:
  // The slowest replication that is waited for: 2 MiB a second.
  static constexpr std::uint64_t kTransferBytesPerMs = 2097;

  // Of all clients of a reactor.
  struct Totals {
    std::uint64_t publishes = 0;
    std::uint64_t payload_bytes = 0;
  };

  // `totals` outlives this.
  explicit Unanswered(Totals& totals) : totals_(totals) {}
  ~Unanswered() {
    totals_.publishes -= entries_.size();
    totals_.payload_bytes -= payload_bytes_;
  }
  Unanswered(const Unanswered&) = delete;
  Unanswered& operator=(const Unanswered&) = delete;

  // The number of the entry that Push() will add next. Never 0.
  [[nodiscard]] std::uint64_t next_number() const noexcept {
    return first_number_ + entries_.size();
  }

  UnansweredPublish& Push(UnansweredPublish&& entry) {
    if (entry.message) deferred_bytes_ += entry.message->cost();
    if (WaitsForMatch(entry)) ++unmatched_;
    payload_bytes_ += entry.payload_bytes;
    ++totals_.publishes;
    totals_.payload_bytes += entry.payload_bytes;
    entry.transfer_ms = static_cast<std::uint32_t>(payload_bytes_ / kTransferBytesPerMs);
    return entries_.emplace_back(std::move(entry));
  }

  // The entry with this number, or null when it has been answered.
  [[nodiscard]] UnansweredPublish* Find(std::uint64_t number) noexcept {
    const std::uint64_t at = number - first_number_;
    return at < entries_.size() ? &entries_[at] : nullptr;
  }

  // Something waits to be matched: what comes now has to wait behind it.
  [[nodiscard]] bool unmatched() const noexcept { return unmatched_ > 0; }
  // The first entry that is not matched yet and its number, when it may be matched now.
  [[nodiscard]] UnansweredPublish* NextToMatch(std::uint64_t& number) noexcept {
    for (std::size_t i = match_at_; i < entries_.size(); ++i) {
      UnansweredPublish& entry = entries_[i];
      if (entry.state == UnansweredPublish::State::kStoring) return nullptr;
      if (entry.state == UnansweredPublish::State::kDeferred) {
        match_at_ = i;
        number = first_number_ + i;
        return &entry;
      }
    }
    return nullptr;
  }
  // Takes the message of an entry that NextToMatch() returned; it is being matched.
  MessageRef TakeMessage(UnansweredPublish& entry) noexcept {
    deferred_bytes_ -= entry.message->cost();
    --unmatched_;
    return std::move(entry.message);
  }

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] std::uint64_t deferred_bytes() const noexcept { return deferred_bytes_; }
  [[nodiscard]] std::uint64_t payload_bytes() const noexcept { return payload_bytes_; }
  [[nodiscard]] const UnansweredPublish& front() const { return entries_.front(); }
  void PopFront() {
    payload_bytes_ -= entries_.front().payload_bytes;
    --totals_.publishes;
    totals_.payload_bytes -= entries_.front().payload_bytes;
    entries_.pop_front();
    ++first_number_;
    if (match_at_ > 0) --match_at_;
  }

  // The last publish that filled the client's window had an ephemeral subscriber.
  [[nodiscard]] bool feeds_ephemeral() const noexcept { return feeds_ephemeral_; }
  void set_feeds_ephemeral(bool value) noexcept { feeds_ephemeral_ = value; }

 private:
  static bool WaitsForMatch(const UnansweredPublish& entry) noexcept {
    return entry.state == UnansweredPublish::State::kStoring ||
           entry.state == UnansweredPublish::State::kDeferred;
  }

  Totals& totals_;
  BlockQueue<UnansweredPublish, 8> entries_;
  std::size_t match_at_ = 0;  // no entry before it is deferred
  std::uint64_t deferred_bytes_ = 0;
  std::uint64_t payload_bytes_ = 0;
  std::uint64_t first_number_ = 1;
  std::uint32_t unmatched_ = 0;
  bool feeds_ephemeral_ = false;
};

}  // namespace tern::session
