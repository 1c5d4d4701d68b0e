#include "broker/routing/shared_pick.h"

#include <array>
#include <utility>

#include "broker/routing/keyed_hash.h"
#include "storage/base/check.h"

namespace tern::routing {
namespace {

constexpr std::array<std::pair<SharedStrategy, std::string_view>, 6> kNames{{
    {SharedStrategy::kRoundRobin, "round_robin"},
    {SharedStrategy::kRandom, "random"},
    {SharedStrategy::kSticky, "sticky"},
    {SharedStrategy::kHashClient, "hash_client"},
    {SharedStrategy::kHashTopic, "hash_topic"},
    {SharedStrategy::kLocalFirst, "local_first"},
}};

// The members that can be picked: the connected ones, or all if nobody is connected.
struct Candidates {
  std::uint64_t count = 0;
  bool connected = false;
};

std::uint32_t CountAt(const SharedDestination& entry, bool connected) noexcept {
  return connected ? entry.connected : entry.total - entry.connected;
}

Candidates CandidatesOf(std::span<const SharedDestination> group) noexcept {
  std::uint64_t connected = 0;
  std::uint64_t total = 0;
  for (const SharedDestination& entry : group) {
    connected += entry.connected;
    total += entry.total;
  }
  return connected != 0 ? Candidates{connected, true} : Candidates{total, false};
}

// The candidate number `index`, counted over the destinations in order.
[[gnu::always_inline]] inline PickedMember CandidateAt(std::span<const SharedDestination> group,
                                                       bool connected,
                                                       std::uint64_t index) noexcept {
  for (const SharedDestination& entry : group) {
    const std::uint32_t count = CountAt(entry, connected);
    if (index < count) return {entry.destination, static_cast<std::uint32_t>(index), connected};
    index -= count;
  }
  return {};
}

// Not secret, so that all nodes agree.
std::uint64_t CommonHash(std::string_view text) noexcept {
  return SipHash(HashKey{}, text);
}

}  // namespace

std::optional<SharedStrategy> SharedStrategyFromName(std::string_view name) noexcept {
  for (const auto& [strategy, known] : kNames) {
    if (known == name) return strategy;
  }
  return std::nullopt;
}

std::string_view Name(SharedStrategy strategy) noexcept {
  return kNames[static_cast<std::size_t>(strategy)].second;
}

SharedPicker::SharedPicker(SharedStrategy strategy, std::uint64_t seed)
    : strategy_(strategy), random_state_(seed) {}

// SplitMix64 (Steele, Lea, Flood).
std::uint32_t SharedPicker::Random() noexcept {
  std::uint64_t z = (random_state_ += 0x9E3779B97F4A7C15u);
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
  return static_cast<std::uint32_t>((z ^ (z >> 31)) >> 32);
}

SharedPicker::Memory& SharedPicker::MemoryOf(Slot slot) noexcept {
  if (memory_.empty()) memory_.resize(kRememberedGroups);
  Memory& memory = memory_[slot.raw() % kRememberedGroups];
  if (!memory.used || memory.slot != slot) {
    // A random start, so that groups that share a place do not favour their first member.
    memory = {slot, true, Random(), {}};
  }
  return memory;
}

PickedMember SharedPicker::Stick(Memory& memory,
                                 std::span<const SharedDestination> group) noexcept {
  const Candidates candidates = CandidatesOf(group);
  for (const SharedDestination& entry : group) {
    if (entry.destination == memory.sticky.destination &&
        memory.sticky.connected == candidates.connected &&
        memory.sticky.ordinal < CountAt(entry, candidates.connected)) {
      return memory.sticky;
    }
  }
  memory.sticky = CandidateAt(group, candidates.connected, Random() % candidates.count);
  return memory.sticky;
}

PickedMember SharedPicker::Pick(Slot slot, std::span<const SharedDestination> group,
                                std::string_view topic, std::string_view client_id,
                                Destination local) noexcept {
  const Candidates candidates = CandidatesOf(group);
  TERN_CHECK(candidates.count != 0, "a group in the index has members");
  const auto at = [&](std::uint64_t number) {
    // A 32-bit division is several times as fast on older CPUs.
    const bool is_narrow = (number | candidates.count) <= UINT32_MAX;
    return CandidateAt(group, candidates.connected,
                       is_narrow ? static_cast<std::uint32_t>(number) %
                                       static_cast<std::uint32_t>(candidates.count)
                                 : number % candidates.count);
  };
  switch (strategy_) {
    case SharedStrategy::kRandom:
      return at(Random());
    case SharedStrategy::kHashClient:
      return at(CommonHash(client_id));
    case SharedStrategy::kHashTopic:
      return at(CommonHash(topic));
    case SharedStrategy::kSticky:
      return Stick(MemoryOf(slot), group);
    case SharedStrategy::kLocalFirst:
      for (const SharedDestination& entry : group) {
        if (entry.destination == local && entry.connected != 0) {
          return {local, MemoryOf(slot).turn++ % entry.connected, true};
        }
      }
      break;
    case SharedStrategy::kRoundRobin:
      break;
  }
  return at(MemoryOf(slot).turn++);
}

std::optional<PickedMember> SharedPicker::Next(std::span<const SharedDestination> group,
                                               const PickedMember& previous) const noexcept {
  const Candidates candidates = CandidatesOf(group);
  std::uint64_t before = 0;  // candidates in front of the previous one's destination
  for (const SharedDestination& entry : group) {
    const std::uint32_t count = CountAt(entry, candidates.connected);
    if (entry.destination == previous.destination && previous.connected == candidates.connected &&
        previous.ordinal < count) {
      if (candidates.count == 1) return std::nullopt;
      const std::uint64_t next = (before + previous.ordinal + 1) % candidates.count;
      return CandidateAt(group, candidates.connected, next);
    }
    before += count;
  }
  // It left meanwhile: anyone else is another.
  if (candidates.count == 0) return std::nullopt;
  return CandidateAt(group, candidates.connected, 0);
}

}  // namespace tern::routing
