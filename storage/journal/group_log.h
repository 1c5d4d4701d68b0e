// One group's log as its owner sees it: everything written and still needed, in memory.
//
//      First() = through + 1                        Last()
//        |  entries, in memory until ReleaseData()    |
//        +--------------------------------------------+
//
// Writing puts records into a submission and changes the memory at once; what is durable the owner
// learns from the journal. The log is bounded by its owner, who makes a checkpoint and compacts
// when Bytes() has grown (journal_bytes, young_bytes): that also frees the journal's segments.
// Entries share their data with whoever made them, so a copy here costs no payload. Home thread:
// the owner's.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "storage/journal/replay.h"
#include "storage/journal/submission.h"
#include "storage/journal/types.h"

namespace tern::journal {

class GroupLog {
 public:
  // What an entry is charged for beside its data.
  static constexpr std::size_t kEntryOverheadBytes = 64;

  // A group that is there already.
  GroupLog(GroupId group, RecoveredGroup recovered);
  // A new group, whose first snapshot mark carries `meta`.
  static GroupLog Create(GroupId group, std::vector<std::uint8_t> meta, Submission& out);

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] Index First() const { return state_.through.Next(); }
  [[nodiscard]] Index Last() const { return Index(state_.through.raw() + entries_.size()); }
  // Also known for First() - 1. Nothing outside.
  [[nodiscard]] std::optional<Term> TermAt(Index index) const;
  // First() <= index <= Last(). Valid until the next call that changes the log.
  [[nodiscard]] const Entry& At(Index index) const;
  [[nodiscard]] const GroupState& state() const { return state_; }
  [[nodiscard]] std::size_t Bytes() const { return bytes_; }

  // `entries` follow one another and what is there; they replace all from their first index on.
  void Append(std::span<const Entry> entries, Submission& out);
  void SetHardState(const HardState& hard, Submission& out);
  // A snapshot takes the log's place.
  void Restore(const SnapshotMark& mark, Submission& out);
  // The state at `mark` is durable; entries up to `through` (at most mark.index) are not needed any
  // more. What would go back changes nothing.
  void Compact(const SnapshotMark& mark, Index through, Submission& out);
  void SetPeerBoots(const std::vector<PeerBoot>& boots, Submission& out);
  // Frees the data of the entries of this kind up to `through`, which must be committed and never
  // be read again. Bytes() still counts it, because the journal has it.
  void ReleaseData(Index through, std::uint8_t kind);

 private:
  void DropThrough(Index through, Term term);

  GroupId group_;
  GroupState state_;
  std::deque<Entry> entries_;
  std::deque<std::uint32_t> released_bytes_;  // of the first entries
  std::size_t bytes_ = 0;
};

}  // namespace tern::journal
