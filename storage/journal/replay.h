// What a journal says, record by record: the groups as their last process left them.
#pragma once

#include <deque>
#include <map>

#include "storage/base/status.h"
#include "storage/journal/record.h"
#include "storage/journal/segment_uses.h"
#include "storage/journal/submission.h"
#include "storage/journal/types.h"

namespace tern::journal {

struct RecoveredGroup {
  GroupState state;
  std::deque<Entry> entries;  // from state.through + 1 on, without a gap
};

// Folds a change into what is kept of its group beside the entries. The group must be there unless
// the change brings its state.
void ApplyChange(const GroupChange& change, std::map<GroupId, GroupState>& groups,
                 SegmentUses& uses);

class Replay {
 public:
  void BeginSegment(SegmentNumber number, std::uint64_t bytes) { uses_.Begin(number, bytes); }
  // The next record, which verified. The sentence of an error says what is wrong with it, not where
  // it is. Its data is copied.
  Status Apply(const RecordView& record);
  // After the last record: whether each group has all entries that it needs.
  Status Finish();

  [[nodiscard]] const Boot& boot() const { return boot_; }
  [[nodiscard]] std::map<GroupId, RecoveredGroup> TakeGroups();
  [[nodiscard]] SegmentUses TakeUses() { return std::move(uses_); }

 private:
  Status ApplyEntry(const RecordView& record);
  Status ApplyOther(const RecordView& record);

  Boot boot_;
  std::map<GroupId, GroupState> states_;
  std::map<GroupId, std::deque<Entry>> entries_;
  SegmentUses uses_;
};

}  // namespace tern::journal
