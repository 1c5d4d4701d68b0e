#include "storage/journal/replay.h"

#include <string>
#include <utility>

#include "storage/base/check.h"

namespace tern::journal {
namespace {

Status Corrupt(const RecordView& record, const char* what) {
  return {Status::Kind::kCorrupt, "a record of kind " + std::to_string(record.kind) + " of group " +
                                      std::to_string(record.group.raw()) + " " + what};
}

void DropThrough(std::deque<Entry>& entries, Index through) {
  while (!entries.empty() && entries.front().index <= through) entries.pop_front();
}

}  // namespace

void ApplyChange(const GroupChange& change, std::map<GroupId, GroupState>& groups,
                 SegmentUses& uses) {
  if (change.state) groups[change.group] = *change.state;
  const auto it = groups.find(change.group);
  TERN_CHECK(it != groups.end(), "a group is created before anything is written for it");
  GroupState& state = it->second;
  if (change.restored) {
    state.snapshot = *change.restored;
    state.through = change.restored->index;
    state.through_term = change.restored->term;
    uses.Forget(change.group);
  }
  if (change.last != Index(0)) uses.NoteEntries(change.group, change.first, change.last);
  if (change.checkpoint) {
    const Checkpoint& checkpoint = *change.checkpoint;
    if (checkpoint.mark.index >= state.snapshot.index) state.snapshot = checkpoint.mark;
    if (checkpoint.through > state.through) {
      state.through = checkpoint.through;
      state.through_term = checkpoint.through_term;
    }
  }
  if (change.hard) state.hard = *change.hard;
  MergeBoots(state.boots, change.boots);
  if (change.removed) {
    uses.Forget(change.group);
    groups.erase(it);
  }
}

Status Replay::Apply(const RecordView& record) {
  if (record.kind == 0 || record.kind > static_cast<std::uint8_t>(RecordKind::kGroupState) ||
      record.version != kRecordVersion) {
    return {Status::Kind::kNotSupported,
            "a record of kind " + std::to_string(record.kind) + " and version " +
                std::to_string(record.version) +
                " is not supported; run the TernMQ version that wrote it, or a newer one"};
  }
  const auto kind = static_cast<RecordKind>(record.kind);
  if (kind == RecordKind::kBoot) {
    const auto boot = DecodeBoot(record);
    if (!boot) return Corrupt(record, "has the wrong size");
    boot_ = *boot;
    return {};
  }
  if (kind != RecordKind::kGroupState && !states_.contains(record.group)) {
    return Corrupt(record, "precedes the state record of its group");
  }
  return kind == RecordKind::kEntry ? ApplyEntry(record) : ApplyOther(record);
}

// A gap may close later: the segments that held what is missing are gone because of a checkpoint
// that stands further on. Finish() judges.
Status Replay::ApplyEntry(const RecordView& record) {
  if (record.index == 0 || record.detail > UINT8_MAX) return Corrupt(record, "has invalid fields");
  std::deque<Entry>& entries = entries_[record.group];
  const Index index(record.index);
  if (!entries.empty() && (index < entries.front().index || index > entries.back().index.Next())) {
    entries.clear();
  }
  while (!entries.empty() && entries.back().index >= index) entries.pop_back();
  entries.push_back({Term(record.term), index, static_cast<std::uint8_t>(record.detail),
                     record.payload.empty() ? SharedBytes() : SharedBytes::Copy(record.payload)});
  uses_.NoteEntries(record.group, index, index);
  return {};
}

Status Replay::ApplyOther(const RecordView& record) {
  GroupChange change;
  change.group = record.group;
  bool whole = true;
  switch (static_cast<RecordKind>(record.kind)) {
    case RecordKind::kHardState:
      change.hard = DecodeHardState(record);
      whole = change.hard.has_value();
      break;
    case RecordKind::kRestored:
      change.restored = SnapshotMark{
          Index(record.index), Term(record.term), {record.payload.begin(), record.payload.end()}};
      entries_[record.group].clear();
      break;
    case RecordKind::kCheckpoint:
      change.checkpoint = DecodeCheckpoint(record);
      whole = change.checkpoint.has_value();
      break;
    case RecordKind::kPeerBoots: {
      auto boots = DecodePeerBoots(record);
      whole = boots.has_value();
      if (whole) change.boots = std::move(*boots);
      break;
    }
    case RecordKind::kGroupState:
      change.state = DecodeGroupState(record);
      whole = change.state.has_value();
      break;
    case RecordKind::kGroupRemoved:
      change.removed = true;
      entries_.erase(record.group);
      break;
    case RecordKind::kEntry:
    case RecordKind::kBoot:
      break;
  }
  if (!whole) return Corrupt(record, "has the wrong size");
  ApplyChange(change, states_, uses_);
  if (!change.removed) DropThrough(entries_[record.group], states_[record.group].through);
  return {};
}

Status Replay::Finish() {
  for (auto& [group, state] : states_) {
    std::deque<Entry>& entries = entries_[group];
    DropThrough(entries, state.through);
    if (!entries.empty() && entries.front().index != state.through.Next()) {
      return {Status::Kind::kCorrupt, "the entries " + std::to_string(state.through.raw() + 1) +
                                          " to " + std::to_string(entries.front().index.raw() - 1) +
                                          " of group " + std::to_string(group.raw()) +
                                          " are missing"};
    }
  }
  return {};
}

std::map<GroupId, RecoveredGroup> Replay::TakeGroups() {
  std::map<GroupId, RecoveredGroup> groups;
  for (auto& [group, state] : states_) {
    groups[group] = RecoveredGroup{std::move(state), std::move(entries_[group])};
  }
  states_.clear();
  entries_.clear();
  return groups;
}

}  // namespace tern::journal
