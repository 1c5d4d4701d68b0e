#include "storage/journal/segment_uses.h"

#include <algorithm>

#include "storage/base/check.h"

namespace tern::journal {

void SegmentUses::Begin(SegmentNumber number, std::uint64_t bytes) {
  TERN_CHECK(segments_.empty() || segments_.back().number < number,
             "segments are numbered upwards");
  segments_.push_back({number, bytes, {}});
  bytes_ += bytes;
}

void SegmentUses::NoteEntries(GroupId group, Index first, Index last) {
  Index& known = last_[group];
  if (first <= known) {
    for (Use& use : segments_) {
      const auto it = use.highest.find(group);
      if (it == use.highest.end() || it->second < first) continue;
      it->second = Index(first.raw() - 1);
    }
  }
  known = last;
  segments_.back().highest[group] = last;
}

void SegmentUses::Forget(GroupId group) {
  for (Use& use : segments_) use.highest.erase(group);
  last_.erase(group);
}

std::vector<SegmentNumber> SegmentUses::TakeUnused(const std::map<GroupId, GroupState>& groups) {
  std::vector<SegmentNumber> unused;
  while (segments_.size() > 1) {
    const auto& highest = segments_.front().highest;
    const bool needed = std::any_of(highest.begin(), highest.end(), [&](const auto& use) {
      const auto group = groups.find(use.first);
      return group != groups.end() && use.second > group->second.through;
    });
    if (needed) break;
    unused.push_back(segments_.front().number);
    bytes_ -= segments_.front().bytes;
    segments_.pop_front();
  }
  return unused;
}

}  // namespace tern::journal
