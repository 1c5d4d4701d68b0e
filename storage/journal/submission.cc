#include "storage/journal/submission.h"

#include "storage/base/check.h"

namespace tern::journal {

GroupChange& Submission::ChangeOf(GroupId group, Part part) {
  const bool fits = !changes_.empty() && changes_.back().group == group && part > last_part_;
  if (!fits) {
    changes_.emplace_back();
    changes_.back().group = group;
  }
  last_part_ = part;
  return changes_.back();
}

void Submission::CreateGroup(GroupId group, GroupState state) {
  records_.AddGroupState(group, state);
  ChangeOf(group, Part::kState).state = std::move(state);
}

void Submission::Restore(GroupId group, SnapshotMark mark) {
  records_.AddRestored(group, mark);
  ChangeOf(group, Part::kRestored).restored = std::move(mark);
}

void Submission::AppendEntries(GroupId group, std::span<const Entry> entries) {
  if (entries.empty()) return;
  for (const Entry& entry : entries) records_.AddEntry(group, entry);
  GroupChange& change = ChangeOf(group, Part::kEntries);
  change.first = entries.front().index;
  change.last = entries.back().index;
  TERN_CHECK(change.last.Since(change.first) == entries.size() - 1,
             "entries of one call follow one another");
}

void Submission::MarkCheckpoint(GroupId group, SnapshotMark mark, Index through,
                                Term through_term) {
  records_.AddCheckpoint(group, mark, through, through_term);
  ChangeOf(group, Part::kCheckpoint).checkpoint =
      Checkpoint{std::move(mark), through, through_term};
}

void Submission::SetHardState(GroupId group, const HardState& hard) {
  records_.AddHardState(group, hard);
  ChangeOf(group, Part::kHard).hard = hard;
}

void Submission::SetPeerBoots(GroupId group, std::vector<PeerBoot> boots) {
  records_.AddPeerBoots(group, boots);
  ChangeOf(group, Part::kBoots).boots = std::move(boots);
}

void Submission::RemoveGroup(GroupId group) {
  records_.AddGroupRemoved(group);
  ChangeOf(group, Part::kGone).removed = true;
}

void Submission::Clear() {
  records_.Clear();
  changes_.clear();
  ticket = Ticket();
  must_sync = false;
  lazy = true;
}

}  // namespace tern::journal
