#include "broker/session/deliver/inflight.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "storage/base/check.h"

namespace tern::session {

namespace {

constexpr std::uint32_t kFirstCapacity = 16;
// A window that once was wide does not keep its memory once it is empty.
constexpr std::uint32_t kKeptCapacity = 64;

}  // namespace

std::uint16_t Inflight::Add(std::uint64_t sequence, State awaits) {
  TERN_CHECK(Fits(sequence), "a packet identifier names one unfinished delivery");
  if (outstanding_ == 0) {
    base_ = end_ = sequence;
  }
  TERN_CHECK(sequence >= end_, "deliveries are added in the order of their numbers");
  const std::uint64_t span = sequence - base_ + 1;
  if (span > capacity_) Grow(span);
  for (; end_ < sequence; ++end_) At(end_) = State::kNone;
  At(end_++) = awaits;
  ++outstanding_;
  return PacketId(sequence);
}

std::optional<std::uint64_t> Inflight::Find(std::uint16_t packet_id) const noexcept {
  if (outstanding_ == 0 || packet_id < range_.first || packet_id - range_.first >= range_.count) {
    return std::nullopt;
  }
  const std::uint64_t wanted = packet_id - range_.first;
  const std::uint64_t at_base = base_ % range_.count;
  const std::uint64_t ahead = wanted - at_base + (wanted < at_base ? range_.count : 0);
  const std::uint64_t sequence = base_ + ahead;
  if (sequence >= end_ || At(sequence) == State::kNone) return std::nullopt;
  return sequence;
}

Inflight::State Inflight::StateOf(std::uint64_t sequence) const noexcept {
  return At(sequence);
}

void Inflight::Received(std::uint64_t sequence) noexcept {
  At(sequence) = State::kAwaitsPubcomp;
}

void Inflight::Finish(std::uint64_t sequence) noexcept {
  TERN_CHECK(Contains(sequence), "only an unfinished delivery is finished");
  At(sequence) = State::kNone;
  if (--outstanding_ == 0) {
    overtaken_ = 0;
    if (capacity_ > kKeptCapacity) {
      states_.reset();
      capacity_ = 0;
    }
    return;
  }
  if (sequence != base_) {
    ++overtaken_;
    return;
  }
  while (At(++base_) == State::kNone) {
    if (overtaken_ > 0) --overtaken_;
  }
}

void Inflight::Grow(std::uint64_t span) {
  const auto capacity = std::max(kFirstCapacity, std::bit_ceil(static_cast<std::uint32_t>(span)));
  auto states = std::make_unique<State[]>(capacity);
  for (std::uint64_t s = base_; s < end_; ++s) states[s & (capacity - 1)] = At(s);
  states_ = std::move(states);
  capacity_ = capacity;
}

}  // namespace tern::session
