#include "storage/journal/group_log.h"

#include <utility>

#include "storage/base/check.h"

namespace tern::journal {
namespace {

std::size_t Charge(const Entry& entry) {
  return GroupLog::kEntryOverheadBytes + entry.data.size();
}

}  // namespace

GroupLog::GroupLog(GroupId group, RecoveredGroup recovered)
    : group_(group), state_(std::move(recovered.state)), entries_(std::move(recovered.entries)) {
  for (const Entry& entry : entries_) bytes_ += Charge(entry);
}

GroupLog GroupLog::Create(GroupId group, std::vector<std::uint8_t> meta, Submission& out) {
  RecoveredGroup fresh;
  fresh.state.snapshot.meta = std::move(meta);
  out.CreateGroup(group, fresh.state);
  return {group, std::move(fresh)};
}

std::optional<Term> GroupLog::TermAt(Index index) const {
  if (index == state_.through) return state_.through_term;
  if (index < First() || index > Last()) return std::nullopt;
  return At(index).term;
}

const Entry& GroupLog::At(Index index) const {
  TERN_CHECK(index >= First() && index <= Last(), "only entries of the log are read");
  return entries_[index.Since(First())];
}

void GroupLog::Append(std::span<const Entry> entries, Submission& out) {
  if (entries.empty()) return;
  const Index from = entries.front().index;
  TERN_CHECK(from >= First() && from <= Last().Next(), "entries follow those that are there");
  while (Last() >= from) {
    bytes_ -= Charge(entries_.back());
    entries_.pop_back();
  }
  for (const Entry& entry : entries) {
    bytes_ += Charge(entry);
    entries_.push_back(entry);
  }
  out.AppendEntries(group_, entries);
}

void GroupLog::SetHardState(const HardState& hard, Submission& out) {
  state_.hard = hard;
  out.SetHardState(group_, hard);
}

void GroupLog::Restore(const SnapshotMark& mark, Submission& out) {
  state_.snapshot = mark;
  state_.through = mark.index;
  state_.through_term = mark.term;
  entries_.clear();
  released_bytes_.clear();
  bytes_ = 0;
  out.Restore(group_, mark);
}

void GroupLog::Compact(const SnapshotMark& mark, Index through, Submission& out) {
  TERN_CHECK(through <= mark.index, "entries go only when a snapshot has what they did");
  const bool newer = mark.index > state_.snapshot.index;
  if (!newer && through <= state_.through) return;
  if (newer) state_.snapshot = mark;
  if (through > state_.through) {
    const auto term = TermAt(through);
    TERN_CHECK(term.has_value(), "only entries of the log are compacted away");
    DropThrough(through, *term);
  }
  out.MarkCheckpoint(group_, state_.snapshot, state_.through, state_.through_term);
}

void GroupLog::DropThrough(Index through, Term term) {
  while (state_.through < through) {
    bytes_ -= Charge(entries_.front());
    entries_.pop_front();
    if (!released_bytes_.empty()) {
      bytes_ -= released_bytes_.front();
      released_bytes_.pop_front();
    }
    ++state_.through;
  }
  state_.through_term = term;
}

void GroupLog::ReleaseData(Index through, std::uint8_t kind) {
  while (First().raw() + released_bytes_.size() <= through.raw()) {
    Entry& entry = entries_.at(released_bytes_.size());
    const std::size_t bytes = entry.kind == kind ? std::exchange(entry.data, {}).size() : 0;
    released_bytes_.push_back(static_cast<std::uint32_t>(bytes));
  }
}

void GroupLog::SetPeerBoots(const std::vector<PeerBoot>& boots, Submission& out) {
  if (boots.empty()) return;
  MergeBoots(state_.boots, boots);
  out.SetPeerBoots(group_, boots);
}

}  // namespace tern::journal
