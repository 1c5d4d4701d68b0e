#include "broker/net/timer_wheel.h"

#include <algorithm>
#include <bit>

namespace tern::net {

TimerWheel::~TimerWheel() {
  for (Level& level : levels_) {
    for (TimerLink& slot : level.slots) {
      while (!slot.alone()) slot.next_->Unlink();
    }
  }
}

void TimerWheel::Arm(Timer& timer, std::uint64_t due_ms) noexcept {
  timer.Unlink();
  timer.due_ms_ = std::max(due_ms, time_ms_ + 1);
  Insert(timer);
}

void TimerWheel::Insert(Timer& timer) noexcept {
  const std::uint64_t difference = timer.due_ms_ ^ time_ms_;
  const unsigned highest_bit = 63U - static_cast<unsigned>(std::countl_zero(difference | 1));
  std::size_t level = highest_bit / kSlotBits;
  std::size_t slot = (timer.due_ms_ >> (level * kSlotBits)) & (kSlots - 1);
  if (level >= kLevels) [[unlikely]] {
    // Further away than the wheel reaches: parked in its last list, placed again from there.
    level = kLevels - 1;
    slot = kSlots - 1;
  }
  levels_[level].slots[slot].PushBack(timer);
  levels_[level].occupied |= std::uint64_t{1} << slot;
}

std::optional<TimerWheel::Place> TimerWheel::FirstOccupied() noexcept {
  // All of a level is due before all of the next one, because a timer lies on the level of the
  // highest bits in which it differs from now; within a level lower slots come first.
  for (std::size_t level = 0; level < kLevels; ++level) {
    std::uint64_t& occupied = levels_[level].occupied;
    while (occupied != 0) {
      const auto slot = static_cast<std::size_t>(std::countr_zero(occupied));
      if (levels_[level].slots[slot].alone()) {
        occupied &= occupied - 1;
        continue;
      }
      const std::uint64_t above = time_ms_ >> ((level + 1) * kSlotBits) << kSlotBits;
      return Place{level, slot, (above | slot) << (level * kSlotBits)};
    }
  }
  return std::nullopt;
}

void TimerWheel::MoveDown(const Place& place) noexcept {
  TimerLink& from = levels_[place.level].slots[place.slot];
  // Detached first: a timer beyond the wheel's reach may come back to the same list.
  TimerLink moving;
  from.PushBack(moving);
  from.Unlink();
  levels_[place.level].occupied &= ~(std::uint64_t{1} << place.slot);
  while (!moving.alone()) {
    auto& timer = static_cast<Timer&>(*moving.next_);
    timer.Unlink();
    Insert(timer);
  }
}

bool TimerWheel::Advance(std::uint64_t now_ms, std::size_t max_timers) {
  std::size_t fired = 0;
  for (;;) {
    const std::optional<Place> place = FirstOccupied();
    if (!place || place->start_ms > now_ms) break;
    time_ms_ = std::max(time_ms_, place->start_ms);
    if (place->level > 0) {
      MoveDown(*place);
      continue;
    }
    if (fired == max_timers) return false;
    auto& timer = static_cast<Timer&>(*levels_[0].slots[place->slot].next_);
    timer.Unlink();
    ++fired;
    timer.owner_->OnTimer(timer, now_ms);
  }
  time_ms_ = std::max(time_ms_, now_ms);
  return true;
}

std::optional<std::uint64_t> TimerWheel::NextWork() noexcept {
  const std::optional<Place> place = FirstOccupied();
  if (!place) return std::nullopt;
  if (place->level == 0) return std::max(place->start_ms, time_ms_);
  // A short list is searched for its first due time, which saves a wake-up just to move it down.
  constexpr int kSearchedMax = 4;
  const TimerLink& head = levels_[place->level].slots[place->slot];
  const TimerLink* link = head.next_;
  std::uint64_t due_ms = UINT64_MAX;
  for (int searched = 0; searched < kSearchedMax && link != &head; ++searched) {
    due_ms = std::min(due_ms, static_cast<const Timer*>(link)->due_ms_);
    link = link->next_;
  }
  return std::max(link == &head ? due_ms : place->start_ms, time_ms_);
}

}  // namespace tern::net
