// The deliveries of QoS 1 and 2 that one client has not yet finished acknowledging.
//
// A delivery has a 64-bit sequence number that only grows; its packet identifier is made from it
// (first + sequence mod count), so that the same message has the same identifier after a failover
// with nothing stored. The window keeps one byte per sequence number from the oldest unfinished
// delivery to the newest. Its span stays below the number of identifiers, so an identifier names at
// most one delivery. An unused window holds no memory. Home: the thread of its connection.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "broker/mqtt/protocol.h"

namespace tern::session {

// Which packet identifiers a window hands out: [first, first + count). Durable sessions use the
// lower half, deliveries that are numbered per connection the upper half.
struct PacketIdRange {
  std::uint16_t first;
  // A constant, so that no remainder takes a division.
  static constexpr std::uint16_t count = 32767;
};
inline constexpr PacketIdRange kQueueNumbered{1};
inline constexpr PacketIdRange kConnectionNumbered{32768};

class Inflight {
 public:
  enum class State : std::uint8_t { kNone, kAwaitsPuback, kAwaitsPubrec, kAwaitsPubcomp };

  explicit Inflight(PacketIdRange range) noexcept : range_(range) {}

  // Deliveries that count against the client's Receive Maximum [MQTT-3.3.4-7].
  [[nodiscard]] std::uint32_t outstanding() const noexcept { return outstanding_; }
  // One past the newest delivery that was added.
  [[nodiscard]] std::uint64_t next_sequence() const noexcept { return end_; }

  // While outstanding() > 0.
  [[nodiscard]] std::uint64_t oldest() const noexcept { return base_; }
  // The client has finished kSkippedAfter later deliveries, and has not answered the oldest at all.
  static constexpr std::uint16_t kSkippedAfter = 10'000;
  [[nodiscard]] bool IsOldestSkipped() const noexcept {
    return overtaken_ >= kSkippedAfter && At(base_) != State::kAwaitsPubcomp;
  }

  // False when `sequence` is so far past the oldest unfinished delivery that its packet identifier
  // could still be in use.
  [[nodiscard]] bool Fits(std::uint64_t sequence) const noexcept {
    return outstanding_ == 0 || sequence - base_ < range_.count;
  }

  // Records a delivery that is being sent, or sent again, and returns its packet identifier.
  // `sequence` must fit and be greater than every one added before.
  std::uint16_t Add(std::uint64_t sequence, State awaits);

  [[nodiscard]] std::uint16_t PacketId(std::uint64_t sequence) const noexcept {
    return static_cast<std::uint16_t>(range_.first + sequence % range_.count);
  }

  // The unfinished delivery that has this packet identifier, or nothing.
  [[nodiscard]] std::optional<std::uint64_t> Find(std::uint16_t packet_id) const noexcept;

  [[nodiscard]] bool Contains(std::uint64_t sequence) const noexcept {
    return outstanding_ > 0 && sequence >= base_ && sequence < end_ && At(sequence) != State::kNone;
  }

  // State of a delivery that Find() returned.
  [[nodiscard]] State StateOf(std::uint64_t sequence) const noexcept;

  // A PUBREC came: the delivery now awaits PUBCOMP.
  void Received(std::uint64_t sequence) noexcept;

  // The delivery is finished (PUBACK, PUBCOMP, or a PUBREC that refuses).
  void Finish(std::uint64_t sequence) noexcept;

 private:
  State& At(std::uint64_t sequence) const noexcept { return states_[sequence & (capacity_ - 1)]; }
  void Grow(std::uint64_t span);

  std::unique_ptr<State[]> states_;  // ring of `capacity_` bytes, a power of two, or empty
  std::uint64_t base_ = 0;           // oldest unfinished sequence number, while outstanding_ > 0
  std::uint64_t end_ = 0;            // one past the newest
  std::uint32_t capacity_ = 0;
  std::uint32_t outstanding_ = 0;
  PacketIdRange range_;
  std::uint16_t overtaken_ = 0;  // finished after base_; too low if the numbers have gaps
};

}  // namespace tern::session
