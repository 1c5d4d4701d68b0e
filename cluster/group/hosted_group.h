// One group on its host: core, log and machine, and what passes between them.
//
//   propose, step, tick -> core -> Ready: store -> log -> submission
//                                         send  -> transport, now or when the store is durable
//                                         apply -> machine
//
// Carries out the duties that cluster/raft/ready.h names. No thread, no wait, no clock of its own:
// the host calls it, submits what was written, and reports tickets. Home thread: the host's.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/group/journal_log.h"
#include "cluster/group/machine.h"
#include "cluster/group/transport.h"
#include "cluster/raft/core.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::group {

// How soon a proposal has to be durable.
enum class Urgency : std::uint8_t {
  kNow,   // somebody waits
  kLazy,  // nobody does: it starts no sync of its own
};

// A group's rows are those of the shard with its number.
[[nodiscard]] inline table::ShardId ShardOf(raft::GroupId group) {
  return table::ShardId(static_cast<std::uint32_t>(group.raw()));
}

// Read by any thread.
struct GroupGauges {
  Gauge leads;  // 1: this node leads the group and may propose
  Gauge term;
  Gauge unapplied;           // entries of the log that are not applied here yet
  Histogram commit_seconds;  // from a proposal on this node to its apply
};

class HostedGroup {
 public:
  using Clock = std::chrono::steady_clock;
  // Of what is lazy and held back, or a quarter of what may be proposed; more is appended at once.
  static constexpr std::size_t kLazyBytesMax = 256 * 1024;

  // `machine` is loaded with everything up to `applied`. `transport` outlives the group.
  HostedGroup(const raft::Config& config, JournalLog log, std::unique_ptr<Machine> machine,
              raft::LogIndex applied, Transport& transport);

  [[nodiscard]] raft::GroupId id() const { return core_->config().group; }

  // This node is another replica of the group from now on (raft::Config::self), with the log and
  // the state that it has. False: not now, because it leads or something is on its way to the disk.
  bool SetSelf(raft::ReplicaId self);
  // The same without them: the log is that of a new group without members. The machine and the
  // tables are the host's to empty.
  bool BeginAnew(raft::ReplicaId self);

  // Appends `commands`, all or none; if they are accepted, Machine::Apply() gets `first_tag`, the
  // next one, and so on, or Machine::Dropped() does. What is lazy is held back until something is
  // proposed that is not, or FlushLazy(). `now` is for the metric alone.
  raft::Refusal Propose(std::span<const SharedBytes> commands, Tag first_tag, Urgency urgency,
                        Clock::time_point now);
  // Appends what is held back. On a refusal it stays.
  raft::Refusal FlushLazy();
  [[nodiscard]] bool HoldsLazy() const { return !lazy_.commands.empty(); }
  raft::Refusal Read(raft::ReadId read) { return core_->Read(read); }
  raft::Refusal Step(raft::Message message) { return core_->Step(std::move(message)); }
  void Tick() { core_->Tick(); }
  [[nodiscard]] bool Quiet() const { return core_->Quiet(); }

  // Does all that can be done now. True if something was written that is to be submitted.
  bool Pump(Clock::time_point now);
  void Submitted(journal::Ticket ticket) { log_.Submitted(ticket); }
  // True if there is something to pump.
  bool ReportDurable(journal::Ticket ticket);
  // Written and not reported durable yet.
  [[nodiscard]] bool AwaitsDisk() const { return awaits_disk_; }

  // A state from another node takes the place of the group's own: its snapshot has replaced the log
  // in the core, and until the tables have the state nothing is written, lest a crash leaves a log
  // that begins behind it and tables that do not. Nothing: there is none, or its turn has not come.
  [[nodiscard]] const raft::SnapshotMeta* Restoring() const {
    return restore_ ? &restore_->meta : nullptr;
  }
  // Everything that was written before it is durable, and the machine does not lead.
  [[nodiscard]] bool MayRestore() const {
    return restore_ && !in_office_ && log_.Durable().Next() >= restore_->number;
  }
  // The tables have it durably: writes what was held back, to be submitted.
  void TablesRestored();
  // The machine has it, too.
  void MachineRestored();

  // The machine has another state than the log says: nothing more is applied before the state of
  // another replica has taken its place. The log stays, and goes on.
  void Mend() { core_->HoldApply(); }
  [[nodiscard]] bool Mends() const { return core_->ApplyHeld(); }
  // Such a state is here, as of `meta`, which the log has and which is not older than what was
  // applied: as Restoring() from now on.
  void Replace(const raft::SnapshotMeta& meta);
  // What offers the state of the last checkpoint to a replica that mends. Nothing: this node does
  // not lead, is not right itself, or its checkpoint is of a place before `from`.
  [[nodiscard]] std::optional<raft::Message> OfferTo(raft::ReplicaId replica,
                                                     raft::LogIndex from) const;

  // What a checkpoint of the machine as it is now would be called.
  [[nodiscard]] std::optional<raft::SnapshotMeta> AppliedMeta() const {
    return core_->AppliedMeta();
  }
  // Whether anything was applied that no checkpoint has.
  [[nodiscard]] bool HasNews() const;
  // Everything applied, as AppliedMeta() names it, into `batch`; then the report of what became of
  // it.
  void Checkpoint(table::Batch& batch, const raft::SnapshotMeta& meta);
  void CheckpointDone(bool durable) { machine_->CheckpointDone(durable); }
  // The tables have durably what `meta` names: entries up to there go. Those that a member may
  // still ask for stay, up to `keep_bytes` of them, or it would need the whole state for a few
  // entries. Something was written that is to be submitted.
  void Compact(const raft::SnapshotMeta& meta, std::size_t keep_bytes);
  // The same for a group that has no news since its last checkpoint. False if nothing was written.
  bool CompactAgain(std::size_t keep_bytes);
  [[nodiscard]] std::size_t LogBytes() const { return log_.Bytes(); }
  void ReleaseAppliedCommands() { log_.ReleaseCommands(core_->GetStatus().applied); }
  // What the tables have for certain.
  [[nodiscard]] raft::LogIndex Checkpointed() const {
    const auto snapshot = log_.Snapshot();
    return snapshot ? snapshot->index : raft::LogIndex(0);
  }

  [[nodiscard]] bool Leads() const { return core_->GetStatus().role == raft::Role::kLeader; }
  // Asks the voter that has most to take over. False if this node does not lead or is alone.
  bool HandOverOffice();

  [[nodiscard]] Machine& machine() { return *machine_; }
  // What it is asked or told from outside goes through Host::Core(), which sees to what comes of
  // it.
  [[nodiscard]] raft::Core& core() { return *core_; }
  [[nodiscard]] const raft::Core& core() const { return *core_; }
  // Why the group can go on no more; empty while it can.
  [[nodiscard]] const std::string& halted() const { return halted_; }
  [[nodiscard]] const GroupGauges& gauges() const { return gauges_; }

 private:
  struct Proposed {
    raft::LogIndex index;
    raft::Term term;
    Tag tag;
    Clock::time_point at;  // of the last one of a proposal; else nothing
  };
  struct Lazy {
    std::vector<SharedBytes> commands;
    std::vector<Tag> tags;
    std::size_t bytes = 0;
  };
  struct Waiting {
    raft::StoreNumber number;
    raft::Message message;
  };
  struct Restore {
    raft::SnapshotMeta meta;
    raft::StoreNumber number;  // of the bundle that brought it
    bool in_tables = false;
    std::vector<raft::StoreBatch> held;  // at most Limits::outstanding_stores and one
  };

  [[nodiscard]] bool Rests() const;
  void MakeCore(raft::ReplicaId self, raft::LogIndex applied);
  raft::Refusal Hold(std::span<const SharedBytes> commands, Tag first_tag);
  [[nodiscard]] raft::LogIndex NeededAfter(raft::LogIndex checkpoint) const;
  bool Store(raft::Ready& ready);
  void Write(const raft::StoreBatch& batch);
  void HoldBack(raft::StoreBatch batch);
  void Send(raft::Ready& ready);
  void Apply(std::span<const raft::Entry> entries);
  void ApplyCommand(const raft::Entry& entry);
  void SeeOffice(const raft::Ready::Office& office);
  void DropProposals();

  JournalLog log_;
  std::unique_ptr<Machine> machine_;
  Transport& transport_;
  std::optional<raft::Core> core_;  // reads log_; always there
  std::deque<Proposed> proposed_;
  Lazy lazy_;
  std::deque<Waiting> waiting_;  // in the order of their numbers
  raft::Ready::Office office_;
  bool in_office_ = false;  // the machine knows that it leads
  bool awaits_disk_ = false;
  raft::StoreNumber handed_;  // the last number written
  std::optional<Restore> restore_;
  std::string halted_;
  Clock::time_point now_;
  GroupGauges gauges_;
};

}  // namespace tern::group
