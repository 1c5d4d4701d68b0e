// The consensus of one replica of one group: Raft (Ongaro, Ousterhout 2014; Ongaro's thesis) as a
// pure state machine. No I/O, no clock, no thread, no random source: the same inputs in the same
// order give the same outputs.
//
//      Tick  Step  Propose  Change  Read  Transfer      Durable  Applied  ...
//        |     |      |        |      |      |             |        |
//        +-----+------+--------+------+------+-------------+--------+
//                                 Core
//                                  |  HasReady / TakeReady
//                                  v
//             what to store | what to send | what to apply | which reads are confirmed
//
// Life: made by its host from what LogStore::Recover() found, lives on one thread (the group's
// worker), dropped at any time: everything that matters was handed out. The duties of the host for
// each bundle stand at `Ready`.
//
// Beyond the paper: pre-vote (thesis 9.6) and check-quorum always; learners; membership changes one
// at a time, in force when appended, never before the leader's first entry is committed; reads
// confirmed by a majority, with no leader lease; appends sent ahead within a window; groups that go
// quiet and need no ticks.
//
// What is promised, and checked in release builds too:
//   - term and commit index never go back; a term has one leader and one vote;
//   - an entry counts for the leader itself only when it is durable here, and is applied here only
//     then; votes, requests for votes and acknowledgements are in `send_durable`;
//   - a refused input changes nothing.
// Every queue has a limit in Limits.
//
// The parts have their own files: the log (log.h), members (membership.h, membership_history.h),
// vote arithmetic (quorum.h), what a leader knows (tracker.h, progress.h, inflight.h), reads
// (read_queue.h), timeouts (election_timer.h), processes (peer_boots.h). Core moves between the
// roles and ties them: core.cc inputs, core_election.cc, core_follower.cc, core_leader.cc,
// core_requests.cc what the host asks for, core_ready.cc the bundle.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "cluster/raft/config.h"
#include "cluster/raft/election_timer.h"
#include "cluster/raft/log.h"
#include "cluster/raft/membership_history.h"
#include "cluster/raft/outbox.h"
#include "cluster/raft/peer_boots.h"
#include "cluster/raft/quorum.h"
#include "cluster/raft/read_queue.h"
#include "cluster/raft/ready.h"
#include "cluster/raft/tracker.h"

namespace tern::raft {

enum class SnapshotReport : std::uint8_t {
  kProgress,   // chunks are moving: wait on
  kDelivered,  // all of it is there
  kFailed,     // given up
};

struct Status {
  Role role = Role::kFollower;
  Term term;
  ReplicaId vote;
  ReplicaId leader;
  LogIndex first;
  LogIndex last;
  LogIndex stable;
  LogIndex committed;
  LogIndex applied;
  bool quiet = false;
  bool halted = false;
  std::optional<ReplicaId> transfer_to;
  std::size_t proposed_bytes = 0;
  std::size_t unstored_bytes = 0;
  std::size_t window_bytes = 0;
  std::size_t pending_reads = 0;
};

class Core {
 public:
  // `reader` outlives the core. Reads the stored log once, for the memberships in it.
  Core(const Config& config, const LogReader& reader, const Recovered& recovered);
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  // A unit of time has passed. Does nothing while Quiet().
  void Tick();
  // A message came. What it says is judged, never trusted; a refusal is counted and is no error.
  Refusal Step(Message message);

  // Leader: appends `commands`, all or none, at least one.
  ProposeResult Propose(std::span<const SharedBytes> commands);
  // Leader: one membership change. It is done when its entry is committed.
  ProposeResult Change(const MembershipChange& change);
  // Leader: the read comes back in Ready::reads, or in aborted_reads if leadership is lost.
  Refusal Read(ReadId id);
  // Leader: lets `to` take over once it has everything. Given up after an election timeout.
  Refusal Transfer(ReplicaId to);
  // Leader: sends the entries proposed since `previous_last` only to the fastest followers that
  // make a quorum. The spare ones get them with the next proposal or heartbeat, or after
  // AnnounceCommit(). Does nothing unless that quorum has synced all earlier entries.
  void SkipSpareFollowers(LogIndex previous_last);
  // Leader: sends the commit index to the followers that lack it (Config::piggybacks_commit), and
  // the skipped entries to the spare ones.
  void AnnounceCommit();

  // The bundle with this store number and all before it survive a crash. In rising order.
  void Durable(StoreNumber number);
  // The state machine has applied (or restored) everything up to `index`.
  void Applied(LogIndex index);
  // The state machine's own state is wrong and another replica's takes its place: nothing more is
  // handed out to be applied until Applied() reports that one, of any committed place from the
  // present one on. All else goes on. Not while something is being applied.
  void HoldApply() { log_.HoldApply(); }
  [[nodiscard]] bool ApplyHeld() const { return log_.ApplyHeld(); }
  // A read of the log that was answered kPending can be made again.
  void LogReadable();
  void ReportSnapshot(ReplicaId to, SnapshotReport report);
  // Messages to `to` are being lost (a broken link, a full queue).
  void Unreachable(ReplicaId to);
  // `peer` is known to be down. If it is the leader the election is hastened; never more than that.
  void PeerDown(ReplicaId peer);
  // Ends quietness; ticks are needed again.
  void Wake();
  // While one member disallows it, the group does not stay quiet. Allowed at first.
  void AllowQuiet(bool allows);
  // Stands for election now (pre-vote first), if it may.
  void Campaign();
  // Leader: ends its term and stands for the next one at once, as after a transfer.
  void EndTerm();
  // It has no log and knows no member. It may have voted.
  [[nodiscard]] bool IsEmpty() const;
  // An empty replica takes the state with which its group begins, like a leader's snapshot. Every
  // replica must be given the same one, and none may get a log in another way than from a leader.
  void Seed(const SnapshotMeta& meta);

  // True while Tick() is not needed.
  [[nodiscard]] bool Quiet() const { return quiet_; }
  // The leader's last message made this follower quiet, so its timer has missed some silence.
  [[nodiscard]] bool IsLeaderQuiet() const { return is_leader_quiet_; }
  [[nodiscard]] bool HasReady() const;
  [[nodiscard]] Ready TakeReady();

  // What names a snapshot of the state machine as it is at the applied index. Nothing while apply
  // is held, and while a snapshot from the leader is about to take its place: from the step that
  // brought it, which the host cannot see, to the report that it is applied.
  [[nodiscard]] std::optional<SnapshotMeta> AppliedMeta() const;
  [[nodiscard]] Status GetStatus() const;
  // The term of the entry at `index` of the log as it is now; nothing outside of it.
  [[nodiscard]] std::optional<Term> TermAt(LogIndex index) const { return log_.TermAt(index); }
  [[nodiscard]] const Membership& LatestMembership() const { return history_.Latest(); }
  [[nodiscard]] const Tracker& tracker() const { return tracker_; }  // empty unless leader
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] const Config& config() const { return config_; }

 private:
  struct Outstanding {
    StoreNumber number;
    LogIndex end;  // of the log handed out with it or before
    Term end_term;
    Term term;  // of the hard state at that time
    ReplicaId vote;
  };
  struct TransferState {
    ReplicaId to;
    std::uint32_t ticks = 0;
    bool told = false;
  };

  // core.cc
  void CollectMemberships(const Recovered& recovered);
  [[nodiscard]] Refusal Admit(const Message& message);
  [[nodiscard]] Refusal OnHigherTerm(const Message& message);
  [[nodiscard]] Refusal OnLowerTerm(const Message& message);
  [[nodiscard]] Refusal Dispatch(const Message& message);
  [[nodiscard]] Refusal OnLeaderWord(const Message& message);
  [[nodiscard]] bool StaysQuiet(const Message& message) const;
  Refusal Count(Refusal refusal);
  void Stop(Halt halt);
  void BecomeFollower(Term term, ReplicaId leader);
  void LeaveOffice();
  [[nodiscard]] Message Make(MessageType type, ReplicaId to) const;
  bool IsSelf(ReplicaId id) const { return id == config_.self; }

  // core_election.cc
  void TickFollower();
  [[nodiscard]] bool MayCampaign() const;
  // A pre-vote needs no disk, but the vote that it promises does. So a replica whose disk hangs
  // neither asks for one nor grants one: it would only start elections that nobody can win.
  [[nodiscard]] bool IsDiskStalled() const { return unsynced_ticks_ >= config_.election_ticks; }
  [[nodiscard]] bool InLease() const;
  void StartPreVote();
  void StartElection(bool transfer);
  void AskForVotes(MessageType type, Term term, bool transfer);
  void OnVoteRequest(const Message& message);
  [[nodiscard]] Refusal OnVoteAnswer(const Message& message);
  void CountVotes();
  void BecomeLeader();

  // core_follower.cc
  [[nodiscard]] Refusal FollowLeader(ReplicaId leader);
  [[nodiscard]] Refusal OnAppend(const Message& message);
  void OnHeartbeat(const Message& message);
  void OnSnapshot(const Message& message);
  void Acknowledge(ReplicaId leader, LogIndex index);
  void LearnMemberships(LogIndex first_new, std::span<const Entry> entries);

  // core_leader.cc
  void TickLeader();
  bool MaybeGoQuiet();
  [[nodiscard]] bool TermOpen() const;
  // The commit index is what it was for every leader before us only when our term is open.
  [[nodiscard]] bool MayAsk() const;
  [[nodiscard]] Refusal OnAppendAnswer(Progress& member, const Message& message);
  void OnHeartbeatAnswer(Progress& member, const Message& message);
  void BroadcastHeartbeat(bool quiet);
  void BeginReadRound();
  void Replicate();
  void ReplicateTo(Progress& member);
  [[nodiscard]] bool SendAppend(Progress& member);
  [[nodiscard]] bool SendSnapshot(Progress& member);
  void MaybeFinishTransfer(Progress& member);
  void AdvanceCommit();
  void CountSelf();
  void AppendOwn(EntryKind kind, std::span<const SharedBytes> commands);

  // core_ready.cc
  [[nodiscard]] HardState CurrentHardState() const { return {term_, vote_, log_.Committed()}; }
  [[nodiscard]] bool CanStore() const {
    return outstanding_.size() < config_.limits.outstanding_stores;
  }
  [[nodiscard]] Ready::Office CurrentOffice() const { return {role_, term_, leader_}; }
  [[nodiscard]] bool WantsToStore() const;
  void TakeStore(Ready& ready);
  void TakeApply(Ready& ready);

  const Config config_;
  const LogReader& reader_;
  Counters counters_;

  Role role_ = Role::kFollower;
  bool is_successor_ = false;  // Its latest election was for a transfer.
  Term term_;
  ReplicaId vote_;
  ReplicaId leader_;
  std::optional<Halt> halt_;
  bool halt_told_ = false;

  Log log_;
  MembershipHistory history_;
  PeerBoots boots_;
  Outbox outbox_;
  ElectionTimer timer_;
  VoteTally tally_;

  // Leader only.
  Tracker tracker_;
  ReadQueue reads_;
  std::optional<TransferState> transfer_;
  LogIndex own_first_;                                     // the first entry of our term
  std::deque<std::pair<LogIndex, std::size_t>> proposed_;  // bytes by last index, not applied yet
  std::size_t proposed_bytes_ = 0;
  std::uint32_t heartbeat_elapsed_ = 0;
  std::uint32_t quorum_elapsed_ = 0;
  std::uint32_t idle_ticks_ = 0;
  LogIndex announced_commit_;
  std::uint64_t append_answers_ = 0;
  bool log_damaged_ = false;  // found while sending
  bool replicate_ = false;    // some member may be owed an append

  bool quiet_ = false;
  bool allows_quiet_ = true;
  bool is_leader_quiet_ = false;

  // Towards the host.
  HardState stored_;  // as handed out last
  std::optional<SnapshotMeta> restore_;
  std::deque<Outstanding> outstanding_;
  std::uint64_t unsynced_ticks_ = 0;  // for which the first of them has been awaited
  StoreNumber last_store_;
  std::vector<ReadId> aborted_reads_;
  Ready::Office told_;
};

}  // namespace tern::raft
