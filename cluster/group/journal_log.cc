#include "cluster/group/journal_log.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"

namespace tern::group {
namespace {

journal::Index ToJournal(raft::LogIndex index) {
  return journal::Index(index.raw());
}

raft::LogIndex ToRaft(journal::Index index) {
  return raft::LogIndex(index.raw());
}

std::vector<std::uint8_t> EncodeMeta(const raft::Membership& membership) {
  const SharedBytes encoded = raft::EncodeMembership(membership);
  return {encoded.bytes().begin(), encoded.bytes().end()};
}

journal::SnapshotMark ToJournal(const raft::SnapshotMeta& meta) {
  return {ToJournal(meta.index), journal::Term(meta.term.raw()), EncodeMeta(meta.membership)};
}

raft::SnapshotMeta ToRaft(const journal::SnapshotMark& mark) {
  auto membership = raft::DecodeMembership(mark.meta);
  TERN_CHECK(membership.has_value(), "a snapshot's membership is read as it was written");
  return {ToRaft(mark.index), raft::Term(mark.term.raw()), std::move(*membership)};
}

journal::HardState ToJournal(const raft::HardState& hard) {
  return {journal::Term(hard.term.raw()), journal::ReplicaId(hard.vote.raw()),
          ToJournal(hard.commit)};
}

raft::Entry ToRaft(const journal::Entry& entry) {
  return {raft::Term(entry.term.raw()), ToRaft(entry.index),
          static_cast<raft::EntryKind>(entry.kind), entry.data};
}

}  // namespace

JournalLog JournalLog::Create(journal::GroupId group, const raft::Membership& founding,
                              journal::Submission& out) {
  return {journal::GroupLog::Create(group, EncodeMeta(founding), out), out};
}

void JournalLog::BeginAnew() {
  const journal::GroupId group = log_.group();
  out_->RemoveGroup(group);
  log_ = journal::GroupLog::Create(group, EncodeMeta({}), *out_);
  out_->must_sync = true;
  out_->lazy = false;
  CountAnew();
}

void JournalLog::CountAnew() {
  TERN_CHECK(pending_.empty(), "a core ends when all that it has written is durable");
  written_ = durable_ = raft::StoreNumber(0);
}

bool JournalLog::IsReadable(const journal::RecoveredGroup& recovered) {
  return raft::DecodeMembership(recovered.state.snapshot.meta).has_value();
}

raft::LogIndex JournalLog::First() const {
  return ToRaft(log_.First());
}

raft::LogIndex JournalLog::Last() const {
  return ToRaft(log_.Last());
}

std::optional<raft::Term> JournalLog::TermAt(raft::LogIndex index) const {
  const auto term = log_.TermAt(ToJournal(index));
  if (!term) return std::nullopt;
  return raft::Term(term->raw());
}

raft::ReadStatus JournalLog::Read(raft::LogIndex first, raft::LogIndex last, std::size_t bytes_max,
                                  std::vector<raft::Entry>& out) const {
  TERN_CHECK(first <= last && last <= Last(), "only entries of the log are read");
  if (first < First()) return raft::ReadStatus::kCompacted;
  const std::size_t before = out.size();
  std::size_t bytes = 0;
  for (raft::LogIndex index = first; index <= last; ++index) {
    raft::Entry entry = ToRaft(log_.At(ToJournal(index)));
    bytes += entry.Bytes();
    if (bytes > bytes_max && out.size() > before) break;
    out.push_back(std::move(entry));
  }
  return raft::ReadStatus::kOk;
}

std::optional<raft::SnapshotMeta> JournalLog::Snapshot() const {
  const journal::SnapshotMark& mark = log_.state().snapshot;
  if (mark.index == journal::Index(0)) return std::nullopt;
  return ToRaft(mark);
}

void JournalLog::Write(const raft::StoreBatch& batch) {
  if (batch.snapshot) log_.Restore(ToJournal(*batch.snapshot), *out_);
  if (!batch.entries.empty()) {
    std::vector<journal::Entry> entries;
    entries.reserve(batch.entries.size());
    for (const raft::Entry& entry : batch.entries) {
      entries.push_back({journal::Term(entry.term.raw()), ToJournal(entry.index),
                         static_cast<std::uint8_t>(entry.kind), entry.data});
    }
    log_.Append(entries, *out_);
  }
  if (batch.hard_state) {
    const journal::HardState hard = ToJournal(*batch.hard_state);
    const journal::HardState& known = log_.state().hard;
    if (hard.term != known.term || hard.vote != known.vote) out_->must_sync = true;
    log_.SetHardState(hard, *out_);
  }
  if (!batch.boots.empty()) {
    std::vector<journal::PeerBoot> boots;
    for (const raft::PeerBoot& peer : batch.boots) {
      boots.push_back(
          {journal::ReplicaId(peer.replica.raw()), {peer.boot.number.raw(), peer.boot.nonce}});
    }
    log_.SetPeerBoots(boots, *out_);
  }
  if (batch.number > raft::StoreNumber(0)) {
    written_ = batch.number;
    out_->lazy = false;
  }
}

void JournalLog::Compact(const raft::SnapshotMeta& snapshot, raft::LogIndex through) {
  log_.Compact(ToJournal(snapshot), ToJournal(through), *out_);
}

void JournalLog::ReleaseCommands(raft::LogIndex through) {
  log_.ReleaseData(ToJournal(through), static_cast<std::uint8_t>(raft::EntryKind::kCommand));
}

raft::LogIndex JournalLog::LeastWithin(raft::LogIndex from, raft::LogIndex to,
                                       std::size_t bytes) const {
  raft::LogIndex least = to;
  std::size_t held = 0;
  while (least > from && least >= First()) {
    held += journal::GroupLog::kEntryOverheadBytes + log_.At(ToJournal(least)).data.size();
    if (held > bytes) break;
    least = raft::Before(least);
  }
  return least;
}

raft::Recovered JournalLog::Recover() const {
  const journal::GroupState& state = log_.state();
  raft::Recovered recovered;
  recovered.hard_state = {raft::Term(state.hard.term.raw()), raft::ReplicaId(state.hard.vote.raw()),
                          ToRaft(state.hard.commit)};
  recovered.snapshot = ToRaft(state.snapshot);
  recovered.applied = recovered.snapshot.index;
  for (const journal::PeerBoot& peer : state.boots) {
    recovered.boots.push_back({raft::ReplicaId(peer.replica.raw()),
                               {raft::BootNumber(peer.boot.number), peer.boot.nonce}});
  }
  return recovered;
}

void JournalLog::Submitted(journal::Ticket ticket) {
  const raft::StoreNumber known = pending_.empty() ? durable_ : pending_.back().number;
  if (written_ > known) pending_.push_back({ticket, written_});
}

bool JournalLog::ReportDurable(journal::Ticket ticket) {
  const auto first_left = std::find_if(pending_.begin(), pending_.end(),
                                       [&](const Pending& one) { return one.ticket > ticket; });
  if (first_left == pending_.begin()) return false;
  durable_ = std::prev(first_left)->number;
  pending_.erase(pending_.begin(), first_left);
  return true;
}

}  // namespace tern::group
