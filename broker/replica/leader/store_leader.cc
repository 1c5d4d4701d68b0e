#include "broker/replica/leader/store_leader.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

namespace {

// Retained messages that have expired leave the memory of readers this often.
constexpr std::int64_t kSweepMs = 60'000;
// The same where they take room from other sets, which cannot remove them.
constexpr std::int64_t kSharedSweepMs = 1000;
// One slice of one shard this often: so much it costs at most, however many there are.
constexpr std::int64_t kCompareMs = 300;
// Chunks that wait for a checkpoint are looked at this often.
constexpr std::int64_t kChunkRetryMs = 10;

ShardLimits LimitsOf(const config::Mqtt& settings, std::uint32_t sections) {
  const SessionLimits configured = GetUnloggedLimits(settings);
  return {configured.queue, configured.subscriptions, sections};
}

}  // namespace

StoreLeader::StoreLeader(const LeaderEnvironment& environment)
    : parts_(environment, Self(environment.section)),
      outbox_(parts_, publishing_, retaining_),
      shards_(MakeShards()),
      publishing_(parts_, shards_),
      retaining_(parts_, shards_),
      reader_(parts_, shards_, retaining_),
      sessions_(parts_, shards_, environment.slice_items),
      bodies_(parts_, shards_),
      slice_items_(environment.slice_items) {}

StoreLeader::~StoreLeader() = default;

ShardLeaders StoreLeader::MakeShards() {
  TERN_CHECK(parts_.section < parts_.shards, "a section has a shard");
  ShardLeaders shards;
  WorkerTarget& target = *this;
  for (std::uint32_t number = parts_.section; number < parts_.shards; number += parts_.sections) {
    shards.push_back(std::make_unique<ShardLeader>(parts_, target, outbox_, number));
  }
  return shards;
}

std::unique_ptr<ShardMachine> StoreLeader::MakeMachine(std::uint32_t shard,
                                                       std::uint32_t founding_sets) {
  return std::make_unique<ShardMachine>(LimitsOf(parts_.settings, founding_sets),
                                        *shards_[shard / parts_.sections]);
}

void StoreLeader::ShareHistory(std::span<const std::unique_ptr<StoreLeader>> leaders) {
  BodyId highest = 0;
  for (const auto& leader : leaders) highest = std::max(highest, leader->parts_.last_body_id);
  for (const auto& leader : leaders) {
    WorkerParts& parts = leader->parts_;
    // Shards that later share a set must not have different bodies under one ID.
    parts.last_body_id = highest + parts.section;
    parts.body_id_step = parts.sections;
    // A logged pick would name a set. The member's shard remembers it anyway (G2).
    parts.logs_picks = false;
    for (const auto& other : leaders) {
      if (other == leader) continue;
      for (const auto& shard : other->shards_) parts.earlier_picks.Add(shard->shard());
    }
  }
}

// ---- Office -----------------------------------------------------------------------------------

void StoreLeader::BecomeCluster() {
  parts_.lives.BecomeCluster();
  parts_.format = directory::kOldestWrittenFormat;
  may_lead_ = false;
}

void StoreLeader::SetFormat(directory::FormatVersion format) {
  if (std::exchange(parts_.format, format) != format) RefreshAccess();
}

void StoreLeader::BeginUpgrade() {
  ShardLeader& shard = *shards_.front();
  const std::uint32_t sealed = shard.shard().sealed_attempt();
  parts_.is_upgrading = sealed < required_seal_;
  if (!parts_.is_upgrading) return;
  if (sealed == 0 && required_seal_ > ShardUpgrade::kProvisionalSeal) {
    shard.proposals().Add(SealEntry{ShardUpgrade::kProvisionalSeal}, OtherProposal{});
  }
  upgrade_.emplace(shard.shard(), parts_.section, parts_.shards);
  for (const std::uint32_t other : upgrade_->awaited())
    parts_.others->ReadPicks(other, parts_.section);
  MaybeFinishUpgrade();
}

void StoreLeader::ReadPicks(const session::Ticket& ticket, std::uint32_t asker) {
  if (leads())
    parts_.observer->OnPicksRead(ticket, ListTakenPicks(shards_.front()->shard(), asker));
}

void StoreLeader::TakePicks(std::uint32_t shard, std::span<const TakenPick> picks) {
  if (!upgrade_) return;
  upgrade_->TakeResponse(shard, picks);
  MarkActive();
  MaybeFinishUpgrade();
}

void StoreLeader::MaybeFinishUpgrade() {
  if (!upgrade_->awaited().empty()) return;
  ShardLeader& shard = *shards_.front();
  for (const PickEntry& entry : upgrade_->ListMissingPicks(shard.shard().outbox())) {
    shard.proposals().Add(entry, OtherProposal{});
  }
  upgrade_.reset();
  shard.proposals().Add(SealEntry{required_seal_},
                        BarrierProposal{[this] { parts_.is_upgrading = false; }});
}

void StoreLeader::ShareRetainedBudget(RetainedBudget& budget) {
  const ShardLayout layout = parts_.layout();
  if (layout.CountRetainedSets() == 1 || !layout.SetHoldsRetained(parts_.section)) return;
  budget.Configure(layout, {parts_.settings.retain_max_messages, parts_.settings.retain_max_bytes});
  parts_.retained.ShareBudget(budget, parts_.section);
}

void StoreLeader::SetMayLead(bool may_lead) {
  if (may_lead_ == may_lead) return;
  may_lead_ = may_lead;
  ElectionChanged();
}

bool StoreLeader::Elected() const {
  return may_lead_ && std::ranges::all_of(shards_, &ShardLeader::elected);
}

void StoreLeader::ElectionChanged() {
  TERN_CHECK(!WorkerPool::IsForked(), "leadership changes on the store thread");
  MarkActive();
  const bool holds = stage_ == Stage::kRestoring || stage_ == Stage::kInOffice;
  if (Elected() == holds) return;
  if (holds) LeaveOffice();
  ChangeOffice();
}

void StoreLeader::ChangeOffice() {
  // Nobody waits for the heartbeats of a node that is alone.
  Slice slice(parts_.lives.clustered() ? slice_items_ : SIZE_MAX);
  if (stage_ == Stage::kAbandoning) {
    const auto abandon = [&slice](const auto& shard) { return shard->Abandon(slice); };
    if (!std::ranges::all_of(shards_, abandon) || !parts_.retained.Clear(slice)) return;
    stage_ = Stage::kOut;
    retaining_.Count();
  }
  if (!Elected()) return;
  stage_ = Stage::kRestoring;
  const auto restore = [&slice](const auto& shard) { return shard->Restore(slice); };
  if (!std::ranges::all_of(shards_, restore)) return;
  stage_ = Stage::kInOffice;
  parts_.retained.SetLed(true);
  retaining_.Count();
  sessions_.BecomeLeader();
  // What the last office knew is forgotten if this node has been declared down since (G3).
  parts_.knows_routes = !parts_.lives.clustered();
  for (const auto& shard : shards_) shard->TakeOffice();
  BeginUpgrade();
  parts_.observer->OnLeadership(true);
}

void StoreLeader::LeaveOffice() {
  const bool led = std::exchange(stage_, Stage::kAbandoning) == Stage::kInOffice;
  if (led) parts_.observer->OnLeadership(false);
  for (const auto& shard : shards_) shard->LeaveOffice();
  parts_.waiters = Waiters();
  parts_.bodies = LeaderBodies();
  ++parts_.office;
  upgrade_.reset();
  parts_.earlier_picks.Forget();
  parts_.retained.SetLed(false);
  parts_.retained.Forget();
  parts_.store_counters.retained_deferred.Set(0);
  reader_.queue().Clear();
  retaining_.StepDown();
  sessions_.StepDown();
}

void StoreLeader::Resume(const ResumeRequest& request) {
  if (!leads()) return;
  sessions_.GetShard(request.client_id).claims().Resume(request);
}

void StoreLeader::Resumed(NodeNumber node) {
  if (!leads()) return;
  parts_.observer->OnResumed(node);
  for (const auto& shard : shards_) shard->message_clock().RequestEntry();
}

void StoreLeader::NoteRemoteLeader() {
  for (const auto& shard : shards_) shard->message_clock().ExpectClockEntry();
}

// ---- Turns ------------------------------------------------------------------------------------

void StoreLeader::Advance(std::int64_t now_ms) {
  parts_.now_ms = std::max(parts_.now_ms, now_ms);
  for (const auto& shard : shards_) shard->Advance();
  parts_.lists.floors().Expire(static_cast<std::uint64_t>(parts_.now_ms));
  if (parts_.now_ms - swept_ms_ < (parts_.retained.shares_budget() ? kSharedSweepMs : kSweepMs))
    return;
  swept_ms_ = parts_.now_ms;
  parts_.retained.Expire(parts_.now_ms);
  retaining_.Count();
}

std::optional<std::int64_t> StoreLeader::NextDeadline() const {
  std::int64_t next = retaining_.NextDeadline().value_or(INT64_MAX);
  if (parts_.bodies.pending_bytes > 0) next = std::min(next, parts_.now_ms + kChunkRetryMs);
  for (const auto& shard : shards_) next = std::min(next, shard->NextDeadline());
  return next == INT64_MAX ? std::nullopt : std::optional(next);
}

void StoreLeader::Flush() {
  parts_.needs_flush = false;
  if (stage_ == Stage::kRestoring || stage_ == Stage::kAbandoning) ChangeOffice();
  if (!leads()) return;
  sessions_.Flush();
  reader_.Flush();
  retaining_.Flush();
  // First all outboxes: what they send becomes entries of any shard.
  FlushOutboxes();
  if (compares_) CompareNextSlice();
  bodies_.ProposeChunks();
  // Feeding may begin the replay of a large retained value.
  do {
    FlushShards();
  } while (bodies_.ProposeChunks());
}

void StoreLeader::FlushOutboxes() {
  for (const auto& shard : shards_) shard->FlushOutbox();
}

bool StoreLeader::CanRunOnWorker() const {
  return (leads() || is_out()) && !parts_.tracer.on() &&
         std::ranges::none_of(shards_, &ShardLeader::has_returning_entries);
}

void StoreLeader::FlushShards() {
  for (const auto& shard : shards_) shard->Flush();
  parts_.bodies.finished_reads.clear();
}

void StoreLeader::CompareNextSlice() {
  constexpr std::uint32_t kSetsAtFullRate = 8;
  const std::int64_t interval_ms = kCompareMs * std::max(parts_.sections / kSetsAtFullRate, 1U);
  if (parts_.now_ms < compared_ms_ + interval_ms) return;
  compared_ms_ = parts_.now_ms;
  for (std::size_t tried = 0; tried < shards_.size(); ++tried) {
    compared_ = (compared_ + 1) % shards_.size();
    if (shards_[compared_]->Compare()) return;
  }
}

void StoreLeader::LetGo() {
  std::uint64_t bytes = bodies_.EvictBodies(parts_.queue_memory_limit() / 2);
  for (const auto& shard : shards_) bytes += shard->shard().totals().queued_bytes;
  // Each shard may keep an equal part; what others do not need of theirs is for all.
  const std::uint64_t part = parts_.queue_memory_limit() / shards_.size();
  for (const auto& shard : shards_) {
    if (bytes <= parts_.queue_memory_limit()) break;
    const std::uint64_t& here = shard->shard().totals().queued_bytes;
    const std::uint64_t before = here;
    shard->LetGo(std::max(part, before - std::min(before, bytes - parts_.queue_memory_limit())));
    bytes -= before - here;
  }
  parts_.store_counters.queue_memory.Set(static_cast<std::int64_t>(bytes));
}

std::uint64_t StoreLeader::CountBacklogBytes() const {
  auto bytes = static_cast<std::uint64_t>(parts_.store_counters.queue_memory.Value());
  constexpr std::uint64_t kPackedEntryBytes = 3;
  for (const auto& shard : shards_) {
    const ShardTotals& totals = shard->shard().totals();
    bytes +=
        (totals.queued - totals.packed) * sizeof(QueuedMessage) + totals.packed * kPackedEntryBytes;
  }
  return bytes;
}

// ---- Clients ----------------------------------------------------------------------------------

net::ConnectionHandle StoreLeader::ConnectionOf(std::string_view client_id) const {
  return sessions_.GetShard(client_id).claims().ConnectionOf(client_id);
}

const SessionRecord* StoreLeader::FindSession(std::string_view client_id) const {
  const SessionRecord* record =
      sessions_.GetShard(client_id).shard().sessions().FindClient(client_id);
  return record != nullptr && record->durable ? record : nullptr;
}

void StoreLeader::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  LedSession* session = sessions_.FindSession(connection);
  if (session != nullptr) session->client.shard.feeder().Finished(*session, sequence);
}

void StoreLeader::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  LedSession* session = sessions_.FindSession(connection);
  if (session != nullptr) session->client.shard.feeder().Received(*session, sequence);
}

// ---- Messages ---------------------------------------------------------------------------------

void StoreLeader::Publish(routing::Destination shard, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload, const session::Origin& origin,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp,
                          session::Ticket ticket) {
  TERN_CHECK(shard == Self(parts_.section), "a message reaches the worker that it is for");
  PublishMatched(message, shared_payload, origin, slots, stamp, ticket, {});
}

void StoreLeader::PublishMatched(const mqtt::MessageView& message,
                                 const SharedBytes& shared_payload, const session::Origin& origin,
                                 std::span<const session::SlotPick> slots, routing::Stamp stamp,
                                 session::Ticket ticket, const Source& source) {
  if (source.number != 0) parts_.needs_flush = true;  // The other set may flush after this one.
  session::Publication publication(message, shared_payload, origin, parts_.frames);
  const std::uint32_t waiter =
      ticket.number == 0 ? Waiters::kNobody : parts_.waiters.Begin({ticket, nullptr, 0});
  publishing_.Begin(waiter, source);
  if (source.number == 0) publishing_.Pace(ticket);
  publishing_.Deliver(publication, slots, stamp);
  publishing_.End();
  parts_.CloseWaiter(waiter);
}

void StoreLeader::PublishUnmatched(const mqtt::MessageView& message,
                                   const SharedBytes& shared_payload, const session::Origin& origin,
                                   const Unmatched& unmatched, session::Ticket ticket,
                                   RequestNumber number) {
  if (!leads()) return;  // The next leader is asked again.
  session::Publication publication(message, shared_payload, origin, parts_.frames);
  const std::uint32_t waiter =
      ticket.number == 0 ? Waiters::kNobody : parts_.waiters.Begin({ticket, nullptr, 0});
  const Source source = SourceOf(ticket, number);
  publishing_.Begin(waiter, source);
  publishing_.Pace(ticket);
  std::vector<routing::Slot> slots;
  for (const std::string_view name : unmatched.groups) {
    std::string text = "$share/" + std::string(name);
    const routing::Slot group = parts_.lists.SlotOf(ParseSubscription(text));
    if (parts_.lists.HasMembers(group)) {
      slots.push_back(group);
    } else if (std::ranges::count(parts_.earlier_picks.NamesOf(source), name) == 0) {
      publishing_.LeaveOver(publication, std::move(text));
    }
  }
  std::vector<routing::Slot> had = parts_.earlier_picks.Of(source, parts_.lists);
  for (const std::string_view name : unmatched.had) {
    had.push_back(parts_.lists.SlotOf(ParseSubscription("$share/" + std::string(name))));
  }
  if (number.source != SourceId(0)) {
    for (const std::string_view name : unmatched.groups) {
      parts_.earlier_picks.Add(source, "$share/" + std::string(name));
    }
  }
  const session::Publisher::Share share{routing::Destination::Kind::kShard, unmatched.plain, slots,
                                        unmatched.every_group, had};
  parts_.publisher.PublishShare(publication, share, {});
  // What is left over, if nobody was matched.
  if (!unmatched.groups.empty()) publishing_.Deliver(publication, {}, {});
  publishing_.End();
  parts_.CloseWaiter(waiter);
}

Source StoreLeader::SourceOf(const session::Ticket& ticket, RequestNumber number) const {
  if (number.number == 0) return {};
  const SourceId id = number.source != SourceId(0)
                          ? number.source
                          : replica::SourceOf(parts_.lives.Of(ticket.connection));
  return {id, number.number, number.oldest};
}

std::optional<SessionImport> StoreLeader::ImportFor(net::ConnectionHandle connection) {
  const LedSession* session = sessions_.FindSession(connection);
  if (session == nullptr) return std::nullopt;
  ShardLeader& shard = session->client.shard;
  const SessionRecord* record = shard.shard().sessions().FindSession(session->id);
  if (record == nullptr) return std::nullopt;
  return SessionImport(shard.proposals(), shard.body_writer(), *session, *record, parts_.settings);
}

void StoreLeader::DropGroupMessages(std::string_view client_id) {
  constexpr std::size_t kItemsPerEntry = 4096;
  const SessionRecord* record = FindSession(client_id);
  if (record == nullptr) return;
  Proposals& proposals = sessions_.GetShard(client_id).proposals();
  AcknowledgeEntry entry;
  for (const QueuedMessage& queued : record->queue.messages()) {
    if (!queued.grouped || queued.received) continue;
    parts_.counters.Drop(session::DropReason::kSessionEnded);
    entry.items.push_back({record->id, queued.sequence, AcknowledgeEntry::What::kFinished});
    if (entry.items.size() < kItemsPerEntry) continue;
    proposals.Add(std::exchange(entry, {}), OtherProposal{});
  }
  if (!entry.items.empty()) proposals.Add(entry, OtherProposal{});
}

std::optional<BridgeQueueEditor> StoreLeader::EditBridgeQueue(std::string_view client_id) {
  if (!sessions_.is_open()) return std::nullopt;
  const SessionRecord* record = FindSession(client_id);
  if (record == nullptr || record->bridge == nullptr) return std::nullopt;
  return BridgeQueueEditor(parts_, *sessions_.GetShard(client_id).claims().Find(record->id),
                           *record);
}

void StoreLeader::Deliver(session::Publication& publication,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp) {
  publishing_.Deliver(publication, slots, stamp);
}

void StoreLeader::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                              const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  LedSession* session = sessions_.FindSession(origin.connection);
  if (session == nullptr) return;
  session->client.shard.TakeQos2(*session, origin, packet_id, message, shared_payload, ticket);
}

void StoreLeader::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  LedSession* session = sessions_.FindSession(connection);
  if (session != nullptr) session->client.shard.ReleaseQos2(*session, packet_id);
}

// ---- Retained messages ------------------------------------------------------------------------

void StoreLeader::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  retaining_.Set(message, shared_payload, ticket, {});
}

void StoreLeader::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                         session::Ticket ticket, RequestNumber number) {
  parts_.needs_flush = true;  // As in PublishMatched().
  retaining_.Set(message, shared_payload, ticket, SourceOf(ticket, number));
}

void StoreLeader::TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                           const std::optional<std::string>& next) {
  MarkActive();
  shards_[Feeder::ShardOf(scan) / parts_.sections]->feeder().TakePage(scan, messages, next);
}

void StoreLeader::RetainApplied(const RetainProposal& proposal, const Applied& applied,
                                const ShardLeader& shard) {
  retaining_.OnApplied(proposal, applied, shard);
}

}  // namespace tern::replica
