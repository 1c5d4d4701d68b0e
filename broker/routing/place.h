// What the index keeps for one topic filter: its slot, who wants it, and the shared groups on it.
//
// A Place is 16 bytes in a record of the exact table or in a node of the trie. Who wants it is one
// atomic word, so that a reader sees a change whole: nothing, one destination (in the word itself),
// or a pointer to a set that is never changed but replaced.
//
// Threads: readers load; changes happen under the index's mutex, and what they replace goes to
// Limbo.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/routing/match_buffer.h"

namespace tern::routing {

// Slot and birth in one word: a place that lost its last destination may get another slot later.
class SlotWord {
 public:
  void Set(Slot slot, Stamp birth) noexcept {
    word_.store(std::uint64_t{birth.raw()} << 32 | slot.raw(), std::memory_order_release);
  }
  [[nodiscard]] Slot slot() const noexcept {
    return Slot(static_cast<std::uint32_t>(word_.load(std::memory_order_acquire)));
  }
  [[nodiscard]] Stamp birth() const noexcept {
    return Stamp(static_cast<std::uint32_t>(word_.load(std::memory_order_relaxed) >> 32));
  }

 private:
  std::atomic<std::uint64_t> word_{0};
};

// The members of a group, by destination, followed by the bytes of their scopes. Never changed once
// readers can see it.
struct GroupMembers {
  std::size_t count;
  SharedDestination* data() noexcept { return reinterpret_cast<SharedDestination*>(this + 1); }
  [[nodiscard]] std::span<const SharedDestination> values() const noexcept {
    return {reinterpret_cast<const SharedDestination*>(this + 1), count};
  }
  [[nodiscard]] static std::size_t Bytes(std::span<const SharedDestination> members) noexcept {
    std::size_t bytes = sizeof(GroupMembers) + members.size_bytes();
    for (const SharedDestination& each : members) bytes += each.scopes.size();
    return bytes;
  }
};

// A shared group: a slot of its own in the list of its filter's place. Its name "share/filter"
// follows the object; a share name has no "/".
struct Group {
  std::atomic<Group*> next{nullptr};
  Group* previous = nullptr;  // writers only
  std::atomic<GroupMembers*> members{nullptr};
  SlotWord slot;
  std::uint32_t name_size = 0;
  std::uint32_t share_size = 0;

  char* text() noexcept { return reinterpret_cast<char*>(this + 1); }
  [[nodiscard]] std::string_view name() const noexcept {
    return {reinterpret_cast<const char*>(this + 1), name_size};
  }
  [[nodiscard]] std::string_view share() const noexcept { return name().substr(0, share_size); }
  [[nodiscard]] std::size_t Bytes() const noexcept { return sizeof(Group) + name_size; }
};

// Several destinations, or any number of them and groups. The destinations never change once
// readers can see the set; the list of groups does.
struct Targets {
  std::atomic<Group*> groups{nullptr};
  std::size_t count = 0;

  Destination* data() noexcept { return reinterpret_cast<Destination*>(this + 1); }
  [[nodiscard]] std::span<const Destination> values() const noexcept {
    return {reinterpret_cast<const Destination*>(this + 1), count};
  }
  [[nodiscard]] static std::size_t Bytes(std::size_t count) noexcept {
    return sizeof(Targets) + count * sizeof(Destination);
  }
};

// The word of a place: 0, or a destination above a 1, or a pointer to Targets.
class TargetWord {
 public:
  constexpr TargetWord() noexcept = default;
  explicit TargetWord(Destination destination) noexcept
      : word_(std::uint64_t{destination.raw()} << 32 | 1) {}
  explicit TargetWord(Targets* targets) noexcept
      : word_(reinterpret_cast<std::uintptr_t>(targets)) {}

  [[nodiscard]] bool empty() const noexcept { return word_ == 0; }
  [[nodiscard]] bool single() const noexcept { return (word_ & 1) != 0; }
  [[nodiscard]] Destination destination() const noexcept {
    return Destination::FromRaw(static_cast<std::uint32_t>(word_ >> 32));
  }
  // nullptr when empty or single.
  [[nodiscard]] Targets* targets() const noexcept {
    return single() ? nullptr : reinterpret_cast<Targets*>(word_);
  }

 private:
  std::uint64_t word_ = 0;
};
static_assert(sizeof(TargetWord) == 8 && std::atomic<TargetWord>::is_always_lock_free);

struct Place {
  std::atomic<TargetWord> targets{};
  SlotWord slot;

  // Nobody wants the filter and no group is on it: record or node may go.
  [[nodiscard]] bool vacant() const noexcept {
    return targets.load(std::memory_order_relaxed).empty();
  }
};
static_assert(sizeof(Place) == 16);

// Adds the slot of a matching filter, and those of its groups.
void Emit(const Place& place, std::vector<MatchedSlot>& found);

}  // namespace tern::routing
