// What an owner of groups hands to the journal at once: records, and what they mean for each group.
//
// A submission is durable as a whole or not at all, and not unless all that its owner submitted
// before is. Made and filled by the owner's thread, moved into the journal, gone when it is
// durable.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "storage/journal/record.h"
#include "storage/journal/types.h"

namespace tern::journal {

// Counts an owner's submissions, from 1.
using Ticket = NamedType<std::uint64_t, struct TicketTag>;

// The records of one group in a submission once more, for those who only need to know what is kept:
// in the order of the fields.
struct GroupChange {
  GroupId group;
  std::optional<GroupState> state;       // replaces all of it but the entries
  std::optional<SnapshotMark> restored;  // replaces the log
  Index first;                           // entries [first, last], replacing those from first on;
  Index last;                            // last = 0: none
  std::optional<Checkpoint> checkpoint;
  std::optional<HardState> hard;
  std::vector<PeerBoot> boots;
  bool removed = false;
};

class Submission {
 public:
  [[nodiscard]] bool Empty() const { return records_.Empty(); }
  [[nodiscard]] const RecordBuffer& records() const { return records_; }
  [[nodiscard]] const std::vector<GroupChange>& changes() const { return changes_; }

  // Each adds one kind of record. The calls of one group in one submission may come in any order
  // that makes sense; a change that contradicts the order of GroupChange's fields opens a new one.
  void CreateGroup(GroupId group, GroupState state);
  void Restore(GroupId group, SnapshotMark mark);
  // Indexes follow one another.
  void AppendEntries(GroupId group, std::span<const Entry> entries);
  void MarkCheckpoint(GroupId group, SnapshotMark mark, Index through, Term through_term);
  void SetHardState(GroupId group, const HardState& hard);
  void SetPeerBoots(GroupId group, std::vector<PeerBoot> boots);
  void RemoveGroup(GroupId group);

  // Empty again; keeps its memory.
  void Clear();
  [[nodiscard]] std::size_t MemoryBytes() const { return records_.MemoryBytes(); }

  Ticket ticket;
  // Synced before it is reported even where the journal syncs in intervals: terms and votes.
  bool must_sync = false;
  // Starts no write of its own: it goes with the next one, or when it has waited for long.
  bool lazy = true;

 private:
  enum class Part : std::uint8_t { kState, kRestored, kEntries, kCheckpoint, kHard, kBoots, kGone };
  GroupChange& ChangeOf(GroupId group, Part part);

  RecordBuffer records_;
  std::vector<GroupChange> changes_;
  Part last_part_ = Part::kState;
};

}  // namespace tern::journal
