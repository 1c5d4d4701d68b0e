// Which segments hold entries that somebody may still need.
//
// For each segment the highest entry of each group in it, as far as that entry still counts. A
// segment may go when all of that lies at or below what its groups said they do not need any more;
// only the oldest may go. Home thread: the journal's.
#pragma once

#include <deque>
#include <map>
#include <unordered_map>
#include <vector>

#include "storage/journal/types.h"

namespace tern::journal {

class SegmentUses {
 public:
  // From here on entries go to `number`, which is higher than those before.
  void Begin(SegmentNumber number, std::uint64_t bytes);
  // Entries [first, last] replace those from `first` on.
  void NoteEntries(GroupId group, Index first, Index last);
  // No entry written so far counts.
  void Forget(GroupId group);

  // The oldest segments that are of no use, given what each group needs no more. Never the newest.
  // They are forgotten here.
  [[nodiscard]] std::vector<SegmentNumber> TakeUnused(const std::map<GroupId, GroupState>& groups);
  [[nodiscard]] std::size_t Count() const { return segments_.size(); }
  [[nodiscard]] std::uint64_t Bytes() const { return bytes_; }

 private:
  struct Use {
    SegmentNumber number;
    std::uint64_t bytes;
    std::unordered_map<GroupId, Index> highest;
  };

  std::deque<Use> segments_;
  std::uint64_t bytes_ = 0;
  std::unordered_map<GroupId, Index> last_;  // of each group, in any segment
};

}  // namespace tern::journal
