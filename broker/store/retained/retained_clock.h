// Issues the versions of one shard's retained writes of QoS 0, which are visible before they are
// logged, and the shard's part of a floor (G7).
//
// A write is after every floor that was read before it, and covered by every later one. `sequence`
// is RetainedSequence::last(); times are the loop's. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/session/retained_version.h"

namespace tern::replica {

class RetainedClock {
 public:
  explicit RetainedClock(std::uint32_t shard) : shard_(static_cast<std::uint16_t>(shard)) {}

  void SetTerm(std::uint64_t term) { term_ = static_cast<std::uint32_t>(term); }
  // Live copies may be in flight from now on.
  void NoteWrite(std::int64_t now_ms) {
    quiet_from_ms_ = now_ms + static_cast<std::int64_t>(session::kFloorKeepMs);
  }

  [[nodiscard]] session::RetainedVersion GetLoggedVersion(std::uint64_t sequence) const {
    if (sequence == 0) return {};
    return {sequence, 0, 0, shard_};
  }

  [[nodiscard]] session::RetainedVersion StampUnlogged(std::uint64_t sequence) {
    Follow(sequence);
    step_used_ = true;
    return {sequence_, term_, static_cast<std::uint16_t>(step_ + 1), shard_};
  }

  // Empty if the shard has had no write for kFloorKeepMs.
  [[nodiscard]] std::optional<session::RetainedVersion> ReadFloor(std::uint64_t sequence,
                                                                  std::int64_t now_ms) {
    if (now_ms >= quiet_from_ms_) return std::nullopt;
    Follow(sequence);
    // Unlogged values are logged within a second, which resets the step long before it saturates.
    if (step_used_ && step_ < UINT16_MAX - 1) ++step_;
    step_used_ = false;
    const session::RetainedVersion floor{sequence_, term_, step_, shard_};
    return floor.known() ? std::optional(floor) : std::nullopt;
  }

 private:
  void Follow(std::uint64_t sequence) {
    if (sequence == sequence_) return;
    sequence_ = sequence;
    step_ = 0;
    step_used_ = false;
  }

  std::uint16_t shard_;
  std::uint64_t sequence_ = 0;
  std::uint32_t term_ = 0;
  std::uint16_t step_ = 0;
  bool step_used_ = false;  // a write has step_ + 1
  std::int64_t quiet_from_ms_ = INT64_MIN;
};

}  // namespace tern::replica
