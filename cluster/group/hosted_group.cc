#include "cluster/group/hosted_group.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/prefetch.h"

namespace tern::group {
namespace {

constexpr std::size_t kPrefetchedBytesMax = 4096;

raft::Recovered RecoverWith(const JournalLog& log, raft::LogIndex applied) {
  raft::Recovered recovered = log.Recover();
  recovered.applied = std::max(recovered.applied, applied);
  return recovered;
}

}  // namespace

HostedGroup::HostedGroup(const raft::Config& config, JournalLog log,
                         std::unique_ptr<Machine> machine, raft::LogIndex applied,
                         Transport& transport)
    : log_(std::move(log)),
      machine_(std::move(machine)),
      transport_(transport),
      core_(std::in_place, config, log_, RecoverWith(log_, applied)) {}

bool HostedGroup::Rests() const {
  return !Leads() && !in_office_ && !awaits_disk_ && !restore_;
}

bool HostedGroup::SetSelf(raft::ReplicaId self) {
  if (!Rests()) return false;
  log_.CountAnew();
  MakeCore(self, core_->GetStatus().applied);
  return true;
}

bool HostedGroup::BeginAnew(raft::ReplicaId self) {
  if (!Rests()) return false;
  log_.BeginAnew();
  MakeCore(self, raft::LogIndex(0));
  return true;
}

void HostedGroup::MakeCore(raft::ReplicaId self, raft::LogIndex applied) {
  raft::Config config = core_->config();
  config.self = self;
  core_.emplace(config, log_, RecoverWith(log_, applied));
  handed_ = raft::StoreNumber(0);
  waiting_.clear();
  office_ = {};
}

raft::Refusal HostedGroup::Propose(std::span<const SharedBytes> commands, Tag first_tag,
                                   Urgency urgency, Clock::time_point now) {
  if (urgency == Urgency::kLazy) return Hold(commands, first_tag);
  if (const raft::Refusal refusal = FlushLazy(); refusal != raft::Refusal::kNone) return refusal;
  const raft::ProposeResult result = core_->Propose(commands);
  if (result.refusal != raft::Refusal::kNone) return result.refusal;
  Tag tag = first_tag;
  for (raft::LogIndex index = result.first; index <= result.last; ++index, ++tag) {
    proposed_.push_back({index, result.term, tag, {}});
  }
  proposed_.back().at = now;
  return raft::Refusal::kNone;
}

raft::Refusal HostedGroup::Hold(std::span<const SharedBytes> commands, Tag first_tag) {
  if (!in_office_) return raft::Refusal::kNotLeader;
  const raft::Limits& limits = core_->config().limits;
  std::size_t bytes = 0;
  for (const SharedBytes& command : commands) {
    if (command.size() > limits.proposal_bytes) return raft::Refusal::kTooLarge;
    bytes += command.size() + raft::Entry::kOverheadBytes;
  }
  if (bytes > limits.proposed_bytes) return raft::Refusal::kTooLarge;
  if (lazy_.bytes + bytes > std::min(kLazyBytesMax, limits.proposed_bytes / 4)) {
    if (const raft::Refusal refusal = FlushLazy(); refusal != raft::Refusal::kNone) return refusal;
  }
  lazy_.bytes += bytes;
  Tag tag = first_tag;
  for (const SharedBytes& command : commands) {
    lazy_.commands.push_back(command);
    lazy_.tags.push_back(tag);
    ++tag;
  }
  return raft::Refusal::kNone;
}

raft::Refusal HostedGroup::FlushLazy() {
  if (!HoldsLazy()) return raft::Refusal::kNone;
  const raft::ProposeResult result = core_->Propose(lazy_.commands);
  if (result.refusal != raft::Refusal::kNone) return result.refusal;
  raft::LogIndex index = result.first;
  for (const Tag tag : lazy_.tags) {
    proposed_.push_back({index, result.term, tag, {}});
    ++index;
  }
  lazy_.commands.clear();
  lazy_.tags.clear();
  lazy_.bytes = 0;
  return raft::Refusal::kNone;
}

bool HostedGroup::Pump(Clock::time_point now) {
  now_ = now;
  bool written = false;
  while (halted_.empty() && core_->HasReady()) {
    raft::Ready ready = core_->TakeReady();
    if (ready.restore) restore_ = Restore{*ready.restore, ready.store.number, false, {}};
    written = Store(ready) || written;
    Send(ready);
    Apply(ready.apply);
    for (const raft::ConfirmedRead& read : ready.reads) machine_->Confirmed(read.id, read.index);
    if (ready.office) SeeOffice(*ready.office);
    if (ready.halt) halted_ = raft::Name(*ready.halt);
  }
  const raft::Status status = core_->GetStatus();
  gauges_.unapplied.Set(static_cast<std::int64_t>(status.last.Since(status.applied)));
  return written;
}

bool HostedGroup::Store(raft::Ready& ready) {
  if (ready.store.Empty()) return false;
  if (restore_ && !restore_->in_tables) {
    HoldBack(std::move(ready.store));
    return false;
  }
  Write(ready.store);
  return true;
}

void HostedGroup::Write(const raft::StoreBatch& batch) {
  log_.Write(batch);
  if (batch.number == raft::StoreNumber(0)) return;
  handed_ = batch.number;
  awaits_disk_ = true;
}

// What has no number is the commit index alone, and of that only the last one matters.
void HostedGroup::HoldBack(raft::StoreBatch batch) {
  if (batch.number == raft::StoreNumber(0)) {
    restore_->held.back().hard_state = batch.hard_state;
  } else {
    restore_->held.push_back(std::move(batch));
  }
}

void HostedGroup::TablesRestored() {
  restore_->in_tables = true;
  for (const raft::StoreBatch& batch : std::exchange(restore_->held, {})) Write(batch);
}

void HostedGroup::MachineRestored() {
  core_->Applied(restore_->meta.index);
  restore_.reset();
}

// The log has its place already, so there is nothing to hold back.
void HostedGroup::Replace(const raft::SnapshotMeta& meta) {
  TERN_CHECK(Mends() && !restore_, "only a state that is wrong is replaced under its log");
  restore_ = Restore{meta, raft::StoreNumber(0), true, {}};
}

std::optional<raft::Message> HostedGroup::OfferTo(raft::ReplicaId replica,
                                                  raft::LogIndex from) const {
  const auto meta = log_.Snapshot();
  if (!Leads() || Mends() || !meta || meta->index < from) return std::nullopt;
  raft::Message offer;
  offer.type = raft::MessageType::kSnapshot;
  offer.group = id();
  offer.from = core_->config().self;
  offer.to = replica;
  offer.boot = core_->config().boot;
  offer.term = core_->GetStatus().term;
  offer.snapshot = std::make_shared<const raft::SnapshotMeta>(*meta);
  return offer;
}

void HostedGroup::Send(raft::Ready& ready) {
  for (raft::Message& message : ready.send) transport_.Send(std::move(message));
  for (raft::Message& message : ready.send_durable) {
    if (ready.store_number <= log_.Durable()) {
      transport_.Send(std::move(message));
    } else {
      waiting_.push_back({ready.store_number, std::move(message)});
    }
  }
}

void HostedGroup::Apply(std::span<const raft::Entry> entries) {
  if (entries.empty()) return;
  for (const raft::Entry& entry : entries) {
    // It has left the cache while it was replicated.
    Prefetch(entry.data.bytes().data(), std::min(entry.data.size(), kPrefetchedBytesMax));
    if (entry.kind == raft::EntryKind::kCommand) ApplyCommand(entry);
    const bool opens_term = entry.kind == raft::EntryKind::kNoop && entry.term == office_.term;
    if (opens_term && office_.role == raft::Role::kLeader && !in_office_) {
      in_office_ = true;
      gauges_.leads.Set(1);
      machine_->LeadershipGained(office_.term);
    }
  }
  core_->Applied(entries.back().index);
}

// What stands at the place of a proposal with another term took its place.
void HostedGroup::ApplyCommand(const raft::Entry& entry) {
  Tag tag;
  while (!proposed_.empty() && proposed_.front().index <= entry.index) {
    const Proposed proposed = proposed_.front();
    proposed_.pop_front();
    if (proposed.index == entry.index && proposed.term == entry.term) {
      tag = proposed.tag;
      if (proposed.at != Clock::time_point()) {
        gauges_.commit_seconds.Observe(std::chrono::duration<double>(now_ - proposed.at).count());
      }
    } else {
      machine_->Dropped(proposed.tag);
    }
  }
  machine_->Apply(entry, tag);
}

void HostedGroup::SeeOffice(const raft::Ready::Office& office) {
  const bool stays = office.role == raft::Role::kLeader && office.term == office_.term;
  office_ = office;
  gauges_.term.Set(static_cast<std::int64_t>(office.term.raw()));
  if (stays) return;
  DropProposals();
  gauges_.leads.Set(0);
  if (std::exchange(in_office_, false)) machine_->LeadershipLost();
}

// Those of the term that begins here stay: they were made after it.
void HostedGroup::DropProposals() {
  std::deque<Proposed> stay;
  std::vector<Tag> dropped;
  for (const Proposed& proposed : proposed_) {
    if (proposed.term == office_.term && office_.role == raft::Role::kLeader) {
      stay.push_back(proposed);
    } else {
      dropped.push_back(proposed.tag);
    }
  }
  proposed_ = std::move(stay);
  const Lazy lazy = std::exchange(lazy_, Lazy());
  dropped.insert(dropped.end(), lazy.tags.begin(), lazy.tags.end());
  for (const Tag tag : dropped) machine_->Dropped(tag);
}

bool HostedGroup::ReportDurable(journal::Ticket ticket) {
  if (!log_.ReportDurable(ticket)) return false;
  while (!waiting_.empty() && waiting_.front().number <= log_.Durable()) {
    transport_.Send(std::move(waiting_.front().message));
    waiting_.pop_front();
  }
  awaits_disk_ = log_.Durable() < handed_;
  core_->Durable(log_.Durable());
  return true;
}

bool HostedGroup::HasNews() const {
  return core_->GetStatus().applied > Checkpointed();
}

// The place behind which somebody may still want entries that the checkpoint covers.
raft::LogIndex HostedGroup::NeededAfter(raft::LogIndex checkpoint) const {
  const raft::Membership& members = core_->LatestMembership();
  if (members.voters.size() + members.learners.size() <= 1) return checkpoint;
  if (!Leads()) {
    // Whoever leads next begins with what it has: what came since the checkpoint before is enough
    // for members that are up.
    const auto before = log_.Snapshot();
    return before ? std::min(before->index, checkpoint) : raft::LogIndex(0);
  }
  raft::LogIndex least = checkpoint;
  for (const raft::Progress& member : core_->tracker().members()) {
    const bool waits = member.state() == raft::ProgressState::kSnapshot;
    least = std::min(least, waits ? member.pending_snapshot() : member.match());
  }
  return least;
}

void HostedGroup::Compact(const raft::SnapshotMeta& meta, std::size_t keep_bytes) {
  log_.Compact(meta, log_.LeastWithin(NeededAfter(meta.index), meta.index, keep_bytes));
}

bool HostedGroup::CompactAgain(std::size_t keep_bytes) {
  const auto meta = log_.Snapshot();
  if (!meta || log_.First() > meta->index) return false;
  const raft::LogIndex first = log_.First();
  Compact(*meta, keep_bytes);
  return log_.First() > first;
}

bool HostedGroup::HandOverOffice() {
  if (!Leads()) return false;
  const raft::Progress* best = nullptr;
  for (const raft::Progress& member : core_->tracker().members()) {
    const raft::ReplicaId id = member.id();
    if (id == core_->config().self || !core_->LatestMembership().IsVoter(id)) continue;
    if (best == nullptr || member.match() > best->match()) best = &member;
  }
  // A refusal (a transfer is under way) means that it is being done.
  if (best != nullptr) static_cast<void>(core_->Transfer(best->id()));
  return best != nullptr;
}

void HostedGroup::Checkpoint(table::Batch& batch, const raft::SnapshotMeta& meta) {
  machine_->Checkpoint(batch);
  const SharedBytes members = raft::EncodeMembership(meta.membership);
  batch.SetState(
      {meta.index.raw(), meta.term.raw(), {members.bytes().begin(), members.bytes().end()}});
}

}  // namespace tern::group
