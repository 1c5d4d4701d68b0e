#include "cluster/group/host.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/damage.h"
#include "storage/base/log.h"

namespace tern::group {
namespace {

// A turn's submission is handed over in the middle when it has grown to this, or to an eighth of
// what the journal takes; the rest is one group's.
constexpr std::size_t kSubmissionBytes = 1U << 20U;
// Proposals up to this size (connects, acknowledgements) are the last to be stalled.
constexpr std::size_t kSmallProposalBytes = 4096;
constexpr std::uint64_t kLazyRetryMs = 10;

void EndProcess(const Status& status) {
  if (status.sentence().ends_with(raft::Name(raft::Halt::kLogLost))) {
    ExitOnDamage(Damage::kStale,
                 "this node's data is stale: it lacks entries that it has acknowledged, because "
                 "its data directory was rolled back or its disk lost writes (" +
                     status.sentence() + ")");
  }
  ExitOnError(ExitCode::kFailure, "fatal error in a Raft group; exiting", status);
}

std::string NameOf(raft::GroupId group) {
  return "group " + std::to_string(group.raw());
}

// Replicas whose timeouts are the same would stand for election at the same moment again and again.
std::uint64_t SeedOf(const raft::Config& config) {
  std::uint64_t seed = config.jitter_seed;
  for (const std::uint64_t part : {config.group.raw(), config.self.raw()}) {
    seed = (seed ^ part) * 0x9e3779b97f4a7c15ULL;
    seed ^= seed >> 32;
  }
  return seed;
}

// The log begins anew behind what the tables have.
void BeginBehind(const table::ShardState& state, raft::Membership members, JournalLog& log) {
  raft::HardState hard = log.Recover().hard_state;
  const raft::Term term(state.applied_term);
  if (hard.term < term) hard = {term, raft::kNoReplica, {}};
  hard.commit = raft::LogIndex(state.applied_index);
  raft::StoreBatch batch;
  batch.hard_state = hard;
  batch.snapshot = raft::SnapshotMeta{hard.commit, term, std::move(members)};
  log.Write(batch);
}

}  // namespace

Host::Host(journal::Journal& journal, table::Engine& engine, Transport& transport,
           HostOptions options)
    : journal_(journal),
      engine_(engine),
      transport_(transport),
      options_(std::move(options)),
      submission_bytes_(std::min<std::size_t>(kSubmissionBytes, journal.SubmissionBytesMax() / 8)),
      checkpoints_(engine, options_.checkpoints, options_.run_io, [this] { Wake(); }),
      policy_(options_.checkpoints),
      installs_(engine, options_.run_io, [this] { Wake(); }),
      removals_(engine, options_.run_io, [this] { Wake(); }),
      seeding_task_(options_.run_io, [this] { Wake(); }) {
  if (!options_.on_fatal) options_.on_fatal = EndProcess;
  TERN_CHECK(options_.wake != nullptr, "somebody turns the host");
}

Host::~Host() = default;

Status Host::Add(GroupSetup setup) {
  const raft::GroupId id = setup.config.group;
  TERN_CHECK(id.raw() <= UINT32_MAX && !slots_.contains(id), "a group is added once");
  const raft::Limits& limits = setup.config.limits;
  // A record may be a quarter larger than its entry is counted for.
  TERN_CHECK(std::max({limits.proposed_bytes, limits.unstored_bytes, limits.append_bytes}) / 4 * 5 +
                     submission_bytes_ <=
                 journal_.SubmissionBytesMax(),
             "what a group writes in one turn fits a submission");
  // JournalLog has all entries in memory. The core's cache only repeats them, and it keeps them
  // alive after a checkpoint, small ones at three times their counted size.
  constexpr std::size_t kCoreCacheBytes = std::size_t{16} << 10U;
  setup.config.limits.cache_bytes = std::min(limits.cache_bytes, kCoreCacheBytes);
  const auto shards = engine_.Shards();
  const auto known = shards.find(ShardOf(id));
  const table::ShardState state = known == shards.end() ? table::ShardState() : known->second;
  std::optional<JournalLog> log;
  if (Status status = OpenLog(setup, state, log); !status.ok()) return status;
  setup.config.jitter_seed = SeedOf(setup.config);
  setup.machine->Load(engine_, ShardOf(id), state);
  Slot& slot = slots_[id];
  slot.group =
      std::make_unique<HostedGroup>(setup.config, std::move(*log), std::move(setup.machine),
                                    raft::LogIndex(state.applied_index), transport_);
  slot.may_stall = setup.may_stall;
  // Whatever opening its log has written.
  MarkWritten(slot);
  if (setup.recovered == nullptr) slot.known_by = journal::Ticket(UINT64_MAX);
  // Who is alone need not wait for anybody's silence.
  raft::Core& core = slot.group->core();
  const raft::Membership& members = core.LatestMembership();
  if (members.voters.size() == 1 && members.IsVoter(core.config().self)) core.Campaign();
  Touch(slot);
  Wake();
  return {};
}

// The group's log as the journal has it, fit for tables that have `state`.
Status Host::OpenLog(const GroupSetup& setup, const table::ShardState& state,
                     std::optional<JournalLog>& log) {
  const journal::GroupId id(static_cast<std::uint32_t>(setup.config.group.raw()));
  const std::string name = NameOf(setup.config.group);
  if (setup.recovered == nullptr) {
    if (state.applied_index != 0) {
      return {Status::Kind::kCorrupt,
              name +
                  ": found in the tables but not in the journal; the journal was lost or belongs "
                  "to another node" +
                  kCorruptionAdvice};
    }
    log.emplace(JournalLog::Create(id, setup.founding, submission_));
    return {};
  }
  if (!JournalLog::IsReadable(*setup.recovered)) {
    return {Status::Kind::kNotSupported,
            name + ": its membership was written by a newer TernMQ; upgrade this node"};
  }
  log.emplace(journal::GroupLog(id, *setup.recovered), submission_);
  const raft::LogIndex applied(state.applied_index);
  if (applied.Next() < log->First()) {
    return {Status::Kind::kCorrupt, name + ": the tables end at entry " +
                                        std::to_string(state.applied_index) +
                                        ", but the journal starts later; the tables were lost or "
                                        "are outdated" +
                                        kCorruptionAdvice};
  }
  if (log->TermAt(applied) == raft::Term(state.applied_term)) {
    if (log->Recover().hard_state.commit <= log->Last()) return {};
    return {Status::Kind::kCorrupt,
            name + ": committed entries after " + std::to_string(log->Last().raw()) +
                " are missing; the oldest journal segments were lost" + kCorruptionAdvice};
  }
  // The tables are ahead: the process ended after they had taken a state from another node and
  // before the journal heard of it. Or the journal syncs in intervals and the power went.
  auto members = raft::DecodeMembership(state.meta);
  if (!members) {
    return {
        Status::Kind::kNotSupported,
        name + ": the membership in its tables was written by a newer TernMQ; upgrade this node"};
  }
  if (applied <= log->Recover().hard_state.commit) {
    return {Status::Kind::kCorrupt, name + ": tables and journal do not agree on entry " +
                                        std::to_string(state.applied_index) + kCorruptionAdvice};
  }
  log::Info("the tables are ahead of the Raft log; restarting the log after the checkpoint",
            {{"group", setup.config.group.raw()}, {"entry", state.applied_index}});
  BeginBehind(state, *std::move(members), *log);
  return {};
}

void Host::OnDurable(journal::Ticket ticket) {
  durable_.store(ticket.raw());
  Wake();
}

void Host::OnRoom() {
  room_.store(true);
  Wake();
}

void Host::Wake() {
  if (!woken_.exchange(true)) options_.wake();
}

void Host::Receive(std::uint64_t now_ms) {
  // First: what comes from now on asks for the next turn. An exchange, so that this turn sees the
  // writes of every thread whose Wake() found the flag set and therefore woke nobody.
  woken_.exchange(false);
  proposal_waits_ = false;
  SetTime(now_ms);
  if (failed_) return;
  TakeReports();
  CheckWriteLatency();
  TickGroups();
  PumpGroups();
}

void Host::SetTime(std::uint64_t now_ms) {
  if (now_ms_ == 0) {
    next_tick_ms_ = now_ms + options_.tick_ms;
    checkpoints_.StartClock(now_ms);
  }
  now_ms_ = now_ms;
  now_ = HostedGroup::Clock::now();
}

void Host::Submit() {
  if (failed_) return;
  if (!lazy_.empty() && (stopping_ || now_ms_ >= lazy_due_ms_)) FlushLazy();
  if (stopping_) LeaveOffices();
  AnnounceCommits();
  PumpGroups();
  HandOver();
  RunInstalls();
  RunRemovals();
  RunCheckpoints();
  if (is_seeding()) RunSeeding();
  HandOver();
}

std::optional<std::uint64_t> Host::NextTurn() const {
  if (failed_) return std::nullopt;
  std::optional<std::uint64_t> next;
  // Otherwise the last host of the round wakes this one.
  if (!is_in_round_ || checkpoints_.Running()) next = checkpoints_.NextLook(now_ms_);
  const auto at = [&next](std::uint64_t ms) { next = std::min(next.value_or(UINT64_MAX), ms); };
  if (const auto install = installs_.NextLook(now_ms_)) at(*install);
  if (const auto removal = removals_.NextLook(now_ms_)) at(*removal);
  if (MayInstall()) at(now_ms_);
  if (is_seeding()) at(now_ms_ + kOfferAgainMs);
  if (!ticking_.empty()) at(next_tick_ms_);
  if (!lazy_.empty()) at(lazy_due_ms_);
  for (const Slot* const slot : unannounced_) at(slot->announce_due_ms);
  if (!dirty_.empty() && !refused_) at(now_ms_);
  return next;
}

void Host::TakeReports() {
  if (room_.exchange(false)) refused_ = false;
  const journal::Ticket ticket(durable_.load());
  if (ticket == reported_) return;
  reported_ = ticket;
  std::erase_if(awaiting_, [&](Slot* slot) {
    if (slot->group->ReportDurable(ticket)) Touch(*slot);
    slot->awaiting = slot->group->AwaitsDisk();
    return !slot->awaiting;
  });
}

void Host::CheckWriteLatency() {
  write_timer_.RecordTurn(reported_, now_ms_);
  if (!options_.logs_slow_writes) return;
  const bool was_slow = slow_writes_.is_slow();
  slow_writes_.Update(write_timer_.sample(), now_ms_);
  if (slow_writes_.is_slow() == was_slow) return;
  journal_slow_.Set(was_slow ? 0 : 1);
  if (was_slow) return log::Info("journal writes are fast again");
  log::Warn(
      "journal writes are slow, which delays durable messages. Check the device of node.data_dir",
      {{"write_ms", write_timer_.GetRecentLatencyMs()}});
}

void Host::TickGroups() {
  if (ticking_.empty() || now_ms_ < next_tick_ms_) return;
  // Ticks that were missed are not made up for: time stood still for this node.
  next_tick_ms_ = now_ms_ + options_.tick_ms;
  std::erase_if(ticking_, [&](Slot* slot) {
    // Who is about to go stands for no election.
    slot->ticking = !slot->group->Quiet() && (!stopping_ || slot->group->Leads());
    if (!slot->ticking) return true;
    slot->group->Tick();
    Touch(*slot);
    return false;
  });
}

void Host::FlushLazy() {
  // What is refused now is tried again soon, because a client may be waiting (HastenLazy).
  lazy_due_ms_ = now_ms_ + std::min(options_.lazy_ms, kLazyRetryMs);
  const bool skips_spares = now_ms_ < spare_followers_due_ms_;
  if (!skips_spares) spare_followers_due_ms_ = now_ms_ + options_.spare_follower_ms;
  std::erase_if(lazy_, [&](Slot* slot) {
    raft::Core& core = slot->group->core();
    const raft::LogIndex last = core.GetStatus().last;
    if (slot->group->FlushLazy() == raft::Refusal::kNone) Touch(*slot);
    if (skips_spares && core.config().piggybacks_commit && core.GetStatus().last > last) {
      core.SkipSpareFollowers(last);
      // In case the quorum does not answer.
      if (slot->announce_due_ms == 0) PostponeAnnouncement(*slot);
    }
    slot->lazy = slot->group->HoldsLazy();
    return !slot->lazy;
  });
}

void Host::ScheduleAnnouncement(Slot& slot) {
  const raft::Core& core = slot.group->core();
  if (!core.config().piggybacks_commit || !slot.group->Leads()) return;
  const raft::LogIndex committed = core.GetStatus().committed;
  if (std::exchange(slot.committed, committed) != committed) PostponeAnnouncement(slot);
}

void Host::PostponeAnnouncement(Slot& slot) {
  if (slot.announce_due_ms == 0) unannounced_.push_back(&slot);
  slot.announce_due_ms = now_ms_ + options_.announce_ms;
}

void Host::AnnounceCommits() {
  std::erase_if(unannounced_, [this](Slot* slot) {
    if (now_ms_ < slot->announce_due_ms && !stopping_) return false;
    slot->announce_due_ms = 0;
    slot->group->core().AnnounceCommit();
    Touch(*slot);
    return true;
  });
}

void Host::PumpGroups() {
  // A full submission that the journal refused goes first: a segment has room for one group more
  // than submission_bytes_, not for two.
  if (submission_.records().bytes().size() >= submission_bytes_) HandOver();
  if (refused_) return;
  // Pumping a group may touch it or another again, by a proposal of a machine; those are bounded by
  // the groups' limits, so this ends.
  while (!dirty_.empty() && !failed_) {
    Slot& slot = *dirty_.back();
    dirty_.pop_back();
    slot.dirty = false;
    PumpOne(slot);
    if (submission_.records().bytes().size() >= submission_bytes_) {
      HandOver();
      if (refused_) return;
    }
  }
}

void Host::PumpOne(Slot& slot) {
  HostedGroup& group = *slot.group;
  if (group.Pump(now_)) MarkWritten(slot);
  if (!group.halted().empty()) {
    return Fail({Status::Kind::kCorrupt, NameOf(group.id()) + ": " + group.halted()});
  }
  if (options_.is_standalone) group.ReleaseAppliedCommands();
  Measure(slot);
  ScheduleAnnouncement(slot);
  if (!slot.ticking && !group.Quiet() && (!stopping_ || group.Leads())) {
    if (ticking_.empty()) next_tick_ms_ = std::max(next_tick_ms_, now_ms_ + options_.tick_ms);
    slot.ticking = true;
    ticking_.push_back(&slot);
  }
}

void Host::Measure(Slot& slot) {
  const std::uint64_t log_bytes = slot.group->LogBytes();
  const std::uint64_t young_bytes = slot.group->machine().YoungBytes();
  log_bytes_.Add(static_cast<std::int64_t>(log_bytes - std::exchange(slot.log_bytes, log_bytes)));
  young_bytes_.Add(
      static_cast<std::int64_t>(young_bytes - std::exchange(slot.young_bytes, young_bytes)));
}

void Host::HandOver() {
  if (refused_ || failed_ || submission_.Empty()) return;
  submission_.ticket = submitted_.Next();
  const bool lazy = submission_.lazy;
  if (!journal_.TrySubmit(*this, submission_)) {
    refused_ = true;
    return;
  }
  ++submitted_;
  if (!lazy) {
    awaited_ = submitted_;
    write_timer_.RecordSubmission(submitted_, now_ms_);
  }
  for (Slot* const slot : written_) {
    slot->in_submission = false;
    slot->group->Submitted(submitted_);
    slot->known_by = std::min(slot->known_by, submitted_);
    if (slot->awaiting || !slot->group->AwaitsDisk()) continue;
    slot->awaiting = true;
    awaiting_.push_back(slot);
  }
  written_.clear();
}

// A state takes a group's place between two rounds of checkpoints: the rows of one that is under
// way belong to the old state. And not before the journal knows all that came before it, or a crash
// would leave tables with a state of a group or a term that the journal has never heard of.
bool Host::MayInstall() const {
  const HostedGroup* const next = installs_.Waiting();
  return next != nullptr && !stopping_ && !checkpoints_.Running() && next->MayRestore() &&
         slots_.at(next->id()).known_by <= reported_;
}

void Host::RunInstalls() {
  // What has not begun is as if it had never come; the next start hears of it again.
  if (stopping_ && !installs_.Busy()) installs_.GiveUp();
  if (MayInstall()) installs_.Begin();
  if (!installs_.Running()) return;
  HostedGroup* moved = nullptr;
  const Status status = installs_.Continue(now_ms_, moved);
  if (moved != nullptr) {
    Slot& slot = slots_.at(moved->id());
    MarkWritten(slot);
    Touch(slot);
  }
  if (!status.ok()) Fail(status);
}

void Host::RunRemovals() {
  const std::optional<raft::GroupId> next = removals_.Waiting();
  if (next && !stopping_ && slots_.at(*next).known_by <= reported_) removals_.Begin();
  if (const Status status = removals_.Continue(now_ms_); !status.ok()) Fail(status);
}

void Host::BeginStop() {
  if (stopping_) return;
  stopping_ = in_office_ = true;
  stop_by_ms_ = now_ms_ + options_.hand_over_ms;
  Wake();
}

void Host::LeaveOffices() {
  if (!in_office_ || !lazy_.empty()) return;
  in_office_ = false;
  if (now_ms_ >= stop_by_ms_) return;
  for (auto& [id, slot] : slots_) {
    if (!slot.group->HandOverOffice()) continue;
    in_office_ = true;
    Touch(slot);
  }
}

bool Host::Stopped() const {
  if (!stopping_ || checkpoints_.Running() || installs_.Busy() || removals_.Busy()) return false;
  if (seeding_task_.Busy() && !failed_) return false;
  return failed_ || JournalStuck() || (last_round_ && submission_.Empty());
}

// Everything submitted is durable, reported and applied.
bool Host::Settled() const {
  return !in_office_ && dirty_.empty() && lazy_.empty() && submission_.Empty() &&
         awaiting_.empty() && reported_ >= awaited_;
}

bool Host::JournalStuck() const {
  const journal::State state = journal_.GetState();
  return state == journal::State::kFailed || state == journal::State::kFull;
}

raft::Refusal Host::Propose(raft::GroupId id, std::span<const SharedBytes> commands, Tag first_tag,
                            Urgency urgency) {
  if (stopping_) return raft::Refusal::kNotLeader;
  const auto found = slots_.find(id);
  if (found == slots_.end()) return raft::Refusal::kWrongGroup;
  Slot& slot = found->second;
  std::size_t bytes = 0;
  for (const SharedBytes& command : commands) bytes += command.size();
  if (StallWrite(slot, bytes > kSmallProposalBytes)) {
    proposal_waits_ = true;
    return raft::Refusal::kQueueFull;
  }
  const raft::Refusal refusal = slot.group->Propose(commands, first_tag, urgency, now_);
  if (refusal == raft::Refusal::kQueueFull) proposal_waits_ = true;
  Touch(slot);
  if (!slot.lazy && slot.group->HoldsLazy()) {
    if (lazy_.empty()) lazy_due_ms_ = now_ms_ + options_.lazy_ms;
    slot.lazy = true;
    lazy_.push_back(&slot);
  }
  return refusal;
}

raft::Refusal Host::Read(raft::GroupId group, raft::ReadId read) {
  const auto slot = slots_.find(group);
  if (slot == slots_.end()) return raft::Refusal::kWrongGroup;
  Touch(slot->second);
  return slot->second.group->Read(read);
}

void Host::PeerDown(raft::ReplicaId replica, raft::GroupId group) {
  const auto slot = slots_.find(group);
  if (slot == slots_.end()) return;
  slot->second.group->core().PeerDown(replica);
  Touch(slot->second);
}

void Host::Touch(raft::GroupId group) {
  const auto slot = slots_.find(group);
  if (slot != slots_.end()) Touch(slot->second);
}

void Host::Step(raft::Message message) {
  const auto slot = slots_.find(message.group);
  if (slot == slots_.end()) return;
  if (stopping_ && !slot->second.group->Leads()) return;
  if (is_seeding() && seeding_->seed.group == message.group) return;
  if (message.type == raft::MessageType::kSnapshot && Needs(message)) return;
  // As if it were lost: heartbeats continue, and the leader sends the entries again.
  if (!message.entries.empty() && StallWrite(slot->second, false)) return;
  Touch(slot->second);
  // A refusal is counted by the core and needs no answer.
  static_cast<void>(slot->second.group->Step(std::move(message)));
}

bool Host::Needs(const raft::Message& snapshot) const {
  const auto slot = slots_.find(snapshot.group);
  if (slot == slots_.end() || !snapshot.snapshot) return false;
  const raft::Core& core = slot->second.group->core();
  const raft::Status status = core.GetStatus();
  const raft::SnapshotMeta& meta = *snapshot.snapshot;
  if (snapshot.term < status.term) return false;
  if (slot->second.group->Mends()) return meta.index >= status.applied;
  return meta.index > status.committed && core.TermAt(meta.index) != meta.term;
}

raft::Refusal Host::Install(raft::Message message, std::unique_ptr<table::Import>& rows) {
  const auto found = slots_.find(message.group);
  if (found == slots_.end()) return raft::Refusal::kWrongGroup;
  HostedGroup& group = *found->second.group;
  if (stopping_ || installs_.Has(group)) return raft::Refusal::kQueueFull;
  if (group.Mends() && !Needs(message)) return raft::Refusal::kQueueFull;
  Touch(found->second);
  const std::shared_ptr<const raft::SnapshotMeta> meta = message.snapshot;
  const raft::Refusal refusal = group.Step(std::move(message));
  // Where the log has all that is in the snapshot, the core keeps it and needs no state, unless the
  // machine's own is wrong.
  const bool needed = refusal == raft::Refusal::kNone && !group.AppliedMeta();
  if (needed && group.Mends()) group.Replace(*meta);
  if (needed) installs_.Add(group, std::move(rows));
  return refusal;
}

bool Host::SetSelf(raft::GroupId id, raft::ReplicaId self) {
  Slot& slot = slots_.at(id);
  if (installs_.Has(*slot.group) || !slot.group->SetSelf(self)) return false;
  Touch(slot);
  return true;
}

bool Host::Clear(raft::GroupId id, raft::ReplicaId self) {
  Slot& slot = slots_.at(id);
  // The rows of a round that is under way belong to the old one.
  const bool may =
      !stopping_ && !checkpoints_.Running() && !installs_.Has(*slot.group) && !removals_.Has(id);
  if (!may || !slot.group->BeginAnew(self)) return false;
  slot.group->machine().LoadAside(engine_, ShardOf(id), table::ShardState())();
  slot.known_by = journal::Ticket(UINT64_MAX);
  removals_.Add(id);
  MarkWritten(slot);
  Touch(slot);
  return true;
}

bool Host::Mend(raft::GroupId id) {
  HostedGroup* const group = Find(id);
  if (group == nullptr || !group->AppliedMeta()) return false;
  group->Mend();
  return true;
}

bool Host::Mends(raft::GroupId id) const {
  const auto slot = slots_.find(id);
  return slot != slots_.end() && slot->second.group->Mends();
}

bool Host::Installing(raft::GroupId id) const {
  if (is_seeding() && seeding_->seed.group == id) return true;
  const auto slot = slots_.find(id);
  return slot != slots_.end() && installs_.Has(*slot->second.group);
}

HostedGroup* Host::Find(raft::GroupId id) {
  const auto slot = slots_.find(id);
  return slot == slots_.end() ? nullptr : slot->second.group.get();
}

raft::Core* Host::Core(raft::GroupId id) {
  const auto slot = slots_.find(id);
  if (slot == slots_.end()) return nullptr;
  Touch(slot->second);
  return &slot->second.group->core();
}

void Host::Touch(Slot& slot) {
  if (std::exchange(slot.dirty, true)) return;
  dirty_.push_back(&slot);
}

void Host::MarkWritten(Slot& slot) {
  if (std::exchange(slot.in_submission, true)) return;
  written_.push_back(&slot);
}

void Host::Fail(const Status& status) {
  failed_ = true;
  options_.on_fatal(status);
}

}  // namespace tern::group
