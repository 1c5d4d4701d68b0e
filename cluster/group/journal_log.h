// The log under one consensus core, kept by the node's journal.
//
// Translates between the core's words and the journal's; the rules of both stay where they are. All
// that is written during a turn goes into the host's submission; the host submits it, and reports
// each store number durable when the journal has reported its ticket. Lives on the host's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/raft/log_store.h"
#include "storage/journal/group_log.h"
#include "storage/journal/submission.h"

namespace tern::group {

class JournalLog : public raft::LogStore {
 public:
  // What is written goes into `out`, which outlives this.
  JournalLog(journal::GroupLog log, journal::Submission& out) : log_(std::move(log)), out_(&out) {}
  // A new group with these members; for a joining replica none.
  static JournalLog Create(journal::GroupId group, const raft::Membership& founding,
                           journal::Submission& out);
  // Whether the snapshot's meta of a recovered group can be read. A newer program may have written
  // it.
  [[nodiscard]] static bool IsReadable(const journal::RecoveredGroup& recovered);

  // The group goes from the journal and comes back as a new one without members. Synced whatever
  // the mode: its votes and entries are forgotten.
  void BeginAnew();
  // For another core over the same log; everything that was written is durable.
  void CountAnew();

  // LogReader
  [[nodiscard]] raft::LogIndex First() const override;
  [[nodiscard]] raft::LogIndex Last() const override;
  [[nodiscard]] std::optional<raft::Term> TermAt(raft::LogIndex index) const override;
  raft::ReadStatus Read(raft::LogIndex first, raft::LogIndex last, std::size_t bytes_max,
                        std::vector<raft::Entry>& out) const override;
  [[nodiscard]] std::optional<raft::SnapshotMeta> Snapshot() const override;

  // LogStore. Write() also says by the submission's flags how urgent it is: a new term or vote is
  // synced whatever the mode; a batch without a number starts no sync.
  void Write(const raft::StoreBatch& batch) override;
  [[nodiscard]] raft::StoreNumber Durable() const override { return durable_; }
  void Compact(const raft::SnapshotMeta& snapshot, raft::LogIndex through) override;
  [[nodiscard]] raft::Recovered Recover() const override;

  // The submission that was filled last is handed over under this ticket.
  void Submitted(journal::Ticket ticket);
  // Submissions up to `ticket` are durable. True if Durable() rose.
  bool ReportDurable(journal::Ticket ticket);

  // See journal::GroupLog::ReleaseData(). Memberships stay, because a new core reads them.
  void ReleaseCommands(raft::LogIndex through);

  // Memory and journal held by entries since the last compaction.
  [[nodiscard]] std::size_t Bytes() const { return log_.Bytes(); }
  // The first place at or after `from` with no more than `bytes` of entries between it and `to`.
  [[nodiscard]] raft::LogIndex LeastWithin(raft::LogIndex from, raft::LogIndex to,
                                           std::size_t bytes) const;

 private:
  struct Pending {
    journal::Ticket ticket;
    raft::StoreNumber number;
  };

  journal::GroupLog log_;
  journal::Submission* out_;
  raft::StoreNumber written_;  // into the submission in the making
  raft::StoreNumber durable_;
  std::vector<Pending> pending_;  // in order; as many as the core has outstanding stores
};

}  // namespace tern::group
