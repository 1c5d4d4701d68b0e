// Where a matched message goes: a loop of this node, another node, or a shard. And the number that
// a filter has in the index.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "storage/base/named_type.h"

namespace tern::routing {

// Number of a topic filter (or of a shared group) in the index. Dense from 0. The number of a
// filter that is gone is given to another one later; Stamp tells the two apart.
using Slot = NamedType<std::uint32_t, struct SlotTag>;

// Counts the times at which the index began to reuse slot numbers. A slot belongs to its filter
// since its *birth*, and a list of slots that leaves the turn it was matched in (a hand-off to
// another loop, a fan-out job that yields) carries the stamp of that turn: Index::Now(), read after
// the last match and before the turn's quiet point. Slots whose birth is later than the stamp mean
// another filter and are skipped (LocalSubscribers::Find does it).
using Stamp = NamedType<std::uint32_t, struct StampTag>;

// One place that wants the messages of a slot. Four bytes, a plain value; sorts by kind, then
// number.
class Destination {
 public:
  enum class Kind : std::uint8_t { kReactor = 1, kShard = 2, kNode = 3 };

  static constexpr std::uint32_t kMaxNumber = (1u << 30) - 1;

  constexpr Destination() noexcept = default;
  constexpr Destination(Kind kind, std::uint32_t number) noexcept
      : raw_((static_cast<std::uint32_t>(kind) << 30) | (number & kMaxNumber)) {}

  static constexpr Destination Reactor(std::uint32_t n) noexcept { return {Kind::kReactor, n}; }
  static constexpr Destination Shard(std::uint32_t n) noexcept { return {Kind::kShard, n}; }
  static constexpr Destination Node(std::uint32_t n) noexcept { return {Kind::kNode, n}; }
  static constexpr Destination FromRaw(std::uint32_t raw) noexcept {
    Destination destination;
    destination.raw_ = raw;
    return destination;
  }

  // False for a default-constructed one only.
  [[nodiscard]] constexpr bool valid() const noexcept { return raw_ != 0; }
  [[nodiscard]] constexpr Kind kind() const noexcept { return static_cast<Kind>(raw_ >> 30); }
  [[nodiscard]] constexpr std::uint32_t number() const noexcept { return raw_ & kMaxNumber; }
  [[nodiscard]] constexpr std::uint32_t raw() const noexcept { return raw_; }

  constexpr auto operator<=>(const Destination&) const noexcept = default;

 private:
  std::uint32_t raw_ = 0;
};

// How many members of a shared group one destination has, and how many of them are connected.
struct SharedDestination {
  Destination destination;
  std::uint32_t connected = 0;  // at most total
  std::uint32_t total = 0;      // never 0 in the index
  // Of the members that may not read every topic of the group; opaque to the index.
  std::string_view scopes = {};

  bool operator==(const SharedDestination&) const noexcept = default;
};

}  // namespace tern::routing

template <>
struct std::hash<tern::routing::Destination> {
  std::size_t operator()(tern::routing::Destination value) const noexcept {
    return std::hash<std::uint32_t>{}(value.raw());
  }
};
