// Hosts groups: many cores on one journal, and one turn for all of them. Has no thread of its own:
// a loop drives it, so that whoever proposes, consensus, and the answers share one thread.
//
//   Receive(now): the journal's report -> groups; tick; pump (apply, answer)
//   ... whoever lives on the loop proposes ...
//   Submit():     pump (store), one submission for all groups
//
// Never waits for a disk: what must be durable comes back as a ticket, checkpoints are committed by
// whoever runs `run_io`. `wake` asks the loop for another turn; NextTurn() says when one is due
// without it. A group with nothing to do costs nothing but its tick, a quiet one not even that.
//
// Push back: while the journal refuses a submission nothing is pumped, and Propose() refuses
// (kQueueFull) when a group's own limit is reached.
//
// Groups of several voters elect when they have heard nobody for an election timeout, which is
// drawn for each replica. A leader that stops hands its office over first, so the channel stops
// after the host.
//
// Life: made and filled by the composition root; turned; BeginStop(), turned until Stopped(), then
// the journal's Stop(); dropped after that. Home thread: the loop's; before it runs, the root's.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/group/checkpoint_policy.h"
#include "cluster/group/checkpoints.h"
#include "cluster/group/hosted_group.h"
#include "cluster/group/installs.h"
#include "cluster/group/machine.h"
#include "cluster/group/removals.h"
#include "cluster/group/transport.h"
#include "cluster/group/write_latency.h"
#include "storage/base/status.h"
#include "storage/journal/journal.h"
#include "storage/table/engine.h"

namespace tern::group {

struct HostOptions {
  // No group will get another member, so applied commands need not stay in memory.
  bool is_standalone = false;
  // One tick of every group that is not quiet.
  std::uint64_t tick_ms = 100;
  // What was proposed as lazy is submitted after this time at the latest.
  std::uint64_t lazy_ms = 1000;
  // See raft::Config::piggybacks_commit: announced when it has not advanced for this long.
  std::uint64_t announce_ms = 5;
  // Lazy proposals reach the followers that their quorum does not need about this often.
  std::uint64_t spare_follower_ms = 20;
  // How long a stop waits at most for others to take over what this node leads.
  std::uint64_t hand_over_ms = 1000;
  CheckpointOptions checkpoints;
  // One of the hosts that share a journal does.
  bool logs_slow_writes = true;
  // Another turn is wanted. Called from any thread, once for each turn at most; only posts.
  std::function<void()> wake;
  // Runs a task that may wait for the disk, on another thread, each to its end. False if it cannot
  // take one more now: it is offered again.
  std::function<bool(std::function<void()>)> run_io;
  // A group or the tables cannot go on. Called on the home thread; the process must end. The
  // default logs and ends it.
  std::function<void(const Status&)> on_fatal;
};

// What is needed to host a group.
struct GroupSetup {
  raft::Config config;                                 // with the boot number of this process
  raft::Membership founding;                           // for a group that is not in the journal
  const journal::RecoveredGroup* recovered = nullptr;  // as the journal has it
  std::unique_ptr<Machine> machine;
  bool may_stall = false;  // see CheckpointOptions::stall_bytes
};

// The first state of a group, which each replica derives from its own replica of another group.
struct Seed {
  raft::GroupId group;
  raft::GroupId source;
  raft::SnapshotMeta meta;
  // Runs on the I/O pool. `from` has at least what the source had applied at Host::BeginSeeding().
  // It may give up once `is_cancelled` is set.
  std::function<Status(table::Export& from, table::Import& to,
                       const std::atomic<bool>& is_cancelled)>
      copy;
};

class Host : private journal::Owner {
 public:
  Host(journal::Journal& journal, table::Engine& engine, Transport& transport, HostOptions options);
  ~Host() override;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // Before the first turn. What the group may propose or take before it is durable fits
  // Journal::SubmissionBytesMax() with something to spare. A group whose only voter is here stands
  // for election at once. kCorrupt: tables and journal do not fit each other.
  Status Add(GroupSetup setup);
  // Before the first turn. These hosts, which include this one and may run on other threads, have
  // the limits of CheckpointOptions in common. A round that one begins is joined by all, because an
  // old entry of any of them keeps the journal's segments.
  void ShareCheckpoints(std::vector<Host*> hosts) { hosts_ = std::move(hosts); }

  // The two halves of a turn. `now_ms` is of the loop's clock and never goes back.
  void Receive(std::uint64_t now_ms);
  void Submit();
  void Turn(std::uint64_t now_ms) {
    Receive(now_ms);
    Submit();
  }

  // When the next turn is due if nobody asks for one before; nothing: never.
  [[nodiscard]] std::optional<std::uint64_t> NextTurn() const;

  // Between, or from within Machine's calls except Dropped(). The first tag goes to the first
  // command, the next one to the second, and so on. A lazy proposal starts no sync of its own: it
  // is appended before the group's next one that is not lazy, or after HostOptions::lazy_ms.
  // Whatever the answer, order is kept: what is proposed later is applied later.
  raft::Refusal Propose(raft::GroupId group, std::span<const SharedBytes> commands, Tag first_tag,
                        Urgency urgency = Urgency::kNow);
  // The next Submit() takes the lazy proposals made so far.
  void HastenLazy() { lazy_due_ms_ = 0; }
  // Asks a majority whether this node still leads: Machine::Confirmed(), or never an answer.
  raft::Refusal Read(raft::GroupId group, raft::ReadId read);
  void Step(raft::Message message);
  // A node that had replicas of all groups cannot be reached: elections are hastened where it led.
  void PeerDown(raft::ReplicaId replica, raft::GroupId group);
  // Something was asked of the group's core directly: it is looked at in this turn.
  void Touch(raft::GroupId group);
  // nullptr for a group that is not here.
  [[nodiscard]] HostedGroup* Find(raft::GroupId group);
  // To ask a group's core for something or to tell it something (Change, Transfer, PeerDown,
  // ReportSnapshot): what comes of it is done in this turn. nullptr for a group that is not here.
  [[nodiscard]] raft::Core* Core(raft::GroupId group);

  // Whether this node needs the state that a leader's kSnapshot message names. If not, Step() with
  // the message alone tells the leader so; if it does, Step() ignores it.
  [[nodiscard]] bool Needs(const raft::Message& snapshot) const;
  // A leader's kSnapshot message together with the state that it names, all of it in `rows`. Once
  // the core has taken it, the state takes the place of the group's own in tables, journal and
  // machine, whatever comes in between. Anything but kNone: it is not wanted, or not now
  // (kQueueFull), and nothing has changed. `rows` are taken only if they are needed.
  raft::Refusal Install(raft::Message message, std::unique_ptr<table::Import>& rows);
  // Gives an empty group its first state; see raft::Core::Seed(). Does nothing while another group
  // is being seeded. A failure is logged, and leaves the group empty. Meanwhile the group ignores
  // its peers, or a faster replica would send it the same state as a snapshot.
  void BeginSeeding(Seed seed);
  [[nodiscard]] bool is_seeding() const { return seeding_ != nullptr; }
  // Such a state is on its way into this group.
  [[nodiscard]] bool Installing(raft::GroupId group) const;

  // The group's machine has another state than its log says. From now on nothing is applied there,
  // and Install() takes the state of a replica that is right, if it is not older than what was
  // applied. Log, term and vote stay as they are. False: another state is about to come anyway. Not
  // from within a machine's calls.
  bool Mend(raft::GroupId group);
  [[nodiscard]] bool Mends(raft::GroupId group) const;
  // Which replica of the group this node is from now on, with the log and the state that it has.
  // False: not now. Before the first turn always true.
  bool SetSelf(raft::GroupId group, raft::ReplicaId self);
  // The group has let this node's replica go for good: what it has here goes, from the journal,
  // from memory and from the tables. The group stays as one that has never heard of anything, with
  // this node as `self`, which nobody knows. False: not now.
  bool Clear(raft::GroupId group, raft::ReplicaId self);
  // Until then rows of the old one may be there, and SetSelf() has to wait.
  [[nodiscard]] bool Clearing(raft::GroupId group) const { return removals_.Has(group); }

  // Somebody waits for the next round of checkpoints.
  void HastenCheckpoint() { checkpoints_.Hasten(); }
  // Another host has checkpointed, and the journal's old segments must not wait for this one.
  void ReleaseJournal();
  // Memory is short: checkpoints at `bytes` of dirty rows and keeps little of the logs. 0 ends it.
  void SetReclaimBytes(std::uint64_t bytes);
  // A proposal of this turn, or a submission, waits for room.
  [[nodiscard]] bool backlogged() const { return refused_ || proposal_waits_; }
  // Any thread: rounds of checkpoints that writes had to wait for.
  [[nodiscard]] const Counter& write_stalls() const { return policy_.stalls(); }

  // Submits what is lazy, lets others lead where there are any, waits until everything submitted is
  // durable and applied, then puts all groups into the tables, so that the next start replays
  // nothing. Proposals are refused from now on (kNotLeader), and a group that is not led here hears
  // nobody any more.
  void BeginStop();
  [[nodiscard]] bool Stopping() const { return stopping_; }
  // All of it is done, or cannot be: the journal or the tables have no room.
  [[nodiscard]] bool Stopped() const;

  // What the groups' states are in, and who runs what waits for it.
  [[nodiscard]] table::Engine& tables() const { return engine_; }
  [[nodiscard]] const IoTask::RunIo& run_io() const { return options_.run_io; }

  [[nodiscard]] const WriteTimer& write_timer() const { return write_timer_; }
  // Any thread: 1 while journal writes are persistently slow.
  [[nodiscard]] const Gauge& journal_slow() const { return journal_slow_; }

  [[nodiscard]] const CheckpointCounters& checkpoint_counters() const {
    return checkpoints_.counters();
  }
  // States from other nodes that took the place of a group's own.
  [[nodiscard]] const Counter& installed() const { return installs_.done(); }
  // Any thread: entries of all groups since their checkpoints, in memory and journal.
  [[nodiscard]] const Gauge& log_bytes() const { return log_bytes_; }
  // Rows of all machines that the tables do not have yet.
  [[nodiscard]] const Gauge& young_bytes() const { return young_bytes_; }

 private:
  struct Slot {
    std::unique_ptr<HostedGroup> group;
    bool dirty = false;          // in dirty_
    bool in_submission = false;  // in written_
    bool awaiting = false;       // in awaiting_
    bool ticking = false;        // in ticking_
    bool lazy = false;           // in lazy_
    bool may_stall = false;
    raft::LogIndex committed;           // as last seen while leading
    std::uint64_t announce_due_ms = 0;  // not 0: in unannounced_
    // The journal knows the group when this is durable; 0: it did before.
    journal::Ticket known_by;
    std::uint64_t log_bytes = 0;  // as added to the sums
    std::uint64_t young_bytes = 0;
  };

  // Shared with the task that copies.
  struct Seeding {
    Seed seed;
    raft::LogIndex source_applied;
    std::unique_ptr<table::Import> rows;
    std::atomic<bool> is_cancelled = false;
  };

  void OnDurable(journal::Ticket ticket) override;
  void OnRoom() override;
  void Wake();

  [[nodiscard]] Status OpenLog(const GroupSetup& setup, const table::ShardState& state,
                               std::optional<JournalLog>& log);
  void SetTime(std::uint64_t now_ms);
  void TakeReports();
  void CheckWriteLatency();
  void TickGroups();
  void FlushLazy();
  void PostponeAnnouncement(Slot& slot);
  void ScheduleAnnouncement(Slot& slot);
  void AnnounceCommits();
  void PumpGroups();
  void PumpOne(Slot& slot);
  void HandOver();
  void RunInstalls();
  void RunRemovals();
  void RunSeeding();
  [[nodiscard]] bool MayInstall() const;
  void RunCheckpoints();
  [[nodiscard]] bool IsCheckpointDue() const;
  [[nodiscard]] std::uint64_t GetKeepBytes(HostedGroup& group, raft::LogIndex checkpoint) const;
  void MaybeCountLag();
  // Whether a write must wait for the running round; if so, the stall is recorded.
  [[nodiscard]] bool StallWrite(const Slot& slot, bool is_large);
  void BeginRound();
  void ContinueRound();
  // Of all that share checkpoints.
  [[nodiscard]] std::uint64_t Sum(Gauge Host::*gauge) const;
  [[nodiscard]] std::uint64_t FindNewestRound() const;
  void WakeOtherHosts();
  // Drops checkpointed entries that are no longer kept for lagging members.
  void CompactAgain();
  void CompactLogs(const Checkpoints::Done& done);
  void LeaveOffices();
  void Touch(Slot& slot);
  void MarkWritten(Slot& slot);
  void Measure(Slot& slot);
  [[nodiscard]] bool Settled() const;
  [[nodiscard]] bool JournalStuck() const;
  void Fail(const Status& status);

  journal::Journal& journal_;
  table::Engine& engine_;
  Transport& transport_;
  HostOptions options_;
  const std::size_t submission_bytes_;

  // Written by other threads.
  std::atomic<std::uint64_t> durable_{0};
  std::atomic<bool> room_{false};
  std::atomic<bool> woken_{false};

  // The home thread alone.
  std::map<raft::GroupId, Slot> slots_;
  std::vector<Slot*> dirty_;
  std::vector<Slot*> written_;
  std::vector<Slot*> awaiting_;
  std::vector<Slot*> ticking_;
  std::vector<Slot*> lazy_;
  std::vector<Slot*> unannounced_;
  std::uint64_t spare_followers_due_ms_ = 0;
  journal::Submission submission_;
  journal::Ticket submitted_;
  journal::Ticket awaited_;  // the last one that is not lazy
  journal::Ticket reported_;
  bool refused_ = false;
  bool failed_ = false;
  bool stopping_ = false;
  bool in_office_ = false;  // while stopping: somebody else could lead a group that is led here
  std::uint64_t stop_by_ms_ = 0;
  bool last_round_ = false;   // begun
  std::uint64_t now_ms_ = 0;  // of the turn
  HostedGroup::Clock::time_point now_;
  std::uint64_t next_tick_ms_ = 0;
  std::uint64_t lazy_due_ms_ = 0;
  Checkpoints checkpoints_;
  CheckpointPolicy policy_;
  Installs installs_;
  Removals removals_;
  std::shared_ptr<Seeding> seeding_;
  IoTask seeding_task_;
  WriteTimer write_timer_;
  SlowWriteDetector slow_writes_;
  Gauge journal_slow_;

  Gauge log_bytes_;
  Gauge young_bytes_;
  std::vector<Host*> hosts_{this};
  // For the other hosts: groups with a member that lacks many entries, or checkpointed ones.
  Gauge lagging_;
  Gauge catching_up_;
  std::uint64_t lag_counted_ms_ = 0;
  Counter rounds_begun_;
  Counter rounds_ended_;
  bool is_in_round_ = false;  // any of `hosts_`, as of this turn

  bool proposal_waits_ = false;
};

}  // namespace tern::group
