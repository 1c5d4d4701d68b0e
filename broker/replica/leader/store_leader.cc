#include "broker/replica/leader/store_leader.h"

#include <algorithm>
#include <utility>

#include "broker/replica/leader/floor_selection.h"
#include "broker/replica/leader/placement.h"
#include "storage/base/check.h"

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
      shards_(MakeShards()),
      publishing_(parts_, shards_),
      retaining_(parts_, shards_),
      slice_items_(environment.slice_items) {}

StoreLeader::~StoreLeader() = default;

std::vector<std::unique_ptr<ShardLeader>> StoreLeader::MakeShards() {
  TERN_CHECK(parts_.section < parts_.shards, "a section has a shard");
  std::vector<std::unique_ptr<ShardLeader>> shards;
  WorkerTarget& target = *this;
  for (std::uint32_t number = parts_.section; number < parts_.shards; number += parts_.sections) {
    shards.push_back(std::make_unique<ShardLeader>(parts_, target, number));
  }
  return shards;
}

std::unique_ptr<ShardMachine> StoreLeader::MakeMachine(std::uint32_t shard) {
  return std::make_unique<ShardMachine>(LimitsOf(parts_.settings, parts_.sections),
                                        *shards_[shard / parts_.sections]);
}

void StoreLeader::AdoptShard(ShardMachine& machine, const StoreLeader& previous) {
  TERN_CHECK(shards_.size() == 1 && !may_lead_ && previous.is_out(), "nobody leads the shard here");
  parts_.office = previous.parts_.office + 1;  // Answers to the old tickets may still come.
  parts_.now_ms = previous.parts_.now_ms;
  parts_.last_body_id = previous.parts_.last_body_id;
  reads_.ContinueNumbersOf(previous.reads_);
  shards_.front()->Succeed(previous.shard_leader(parts_.section));
  machine.SetLeader(*shards_.front());
}

void StoreLeader::Retire() {
  parts_.chunk_pacer.Update(0, 0, parts_.now_ms);
  parts_.store_counters.queue_memory.Set(0);
  parts_.store_counters.bodies.Set(0);
  parts_.store_counters.body_pending_bytes.Set(0);
}

ShardLeader& StoreLeader::ShardOfClient(std::string_view client_id) const {
  return *shards_[ShardOf(client_id, parts_.shards) / parts_.sections];
}

// ---- Office -----------------------------------------------------------------------------------

void StoreLeader::BecomeCluster() {
  parts_.lives.BecomeCluster();
  parts_.tells_oldest = false;
  parts_.replicates_limits = false;
  parts_.writes_format8 = false;
  parts_.writes_bodies = false;
  parts_.orders_retained = false;
  may_lead_ = false;
}

void StoreLeader::ReplicateLimits(bool supported) {
  if (std::exchange(parts_.replicates_limits, supported) == supported || !leads()) return;
  for (const auto& shard : shards_) shard->MaybeProposeLimits();
}

void StoreLeader::ShareRetainedBudget(RetainedBudget& budget) {
  const ShardLayout layout = parts_.layout();
  if (layout.CountRetainedSets() == 1 || !layout.SetHoldsRetained(parts_.section)) return;
  budget.Configure(layout, {parts_.settings.retain_max_messages, parts_.settings.retain_max_bytes});
  parts_.retained.ShareBudget(budget, parts_.section);
}

void StoreLeader::Observe(Observer observer) {
  observer_ = std::move(observer);
  parts_.lists.Observe(observer_.route_changed);
  parts_.lists.ObserveSubscribes(observer_.route_subscribed);
  parts_.lists.ObserveRemovals(observer_.route_leaving);
  parts_.await_routes = observer_.await_routes;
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
  doors_open_ = !parts_.lives.clustered();
  // What the last office knew is forgotten if this node has been declared down since (G3).
  parts_.knows_routes = !parts_.lives.clustered();
  for (const auto& shard : shards_) shard->TakeOffice();
  if (observer_.office) observer_.office(true);
}

void StoreLeader::LeaveOffice() {
  const bool led = std::exchange(stage_, Stage::kAbandoning) == Stage::kInOffice;
  if (led && observer_.office) observer_.office(false);
  for (const auto& shard : shards_) shard->LeaveOffice();
  parts_.waiters = Waiters();
  parts_.bodies = LeaderBodies();
  ++parts_.office;
  parts_.earlier_picks.Forget();
  parts_.retained.SetLed(false);
  parts_.retained.Forget();
  parts_.store_counters.retained_deferred.Set(0);
  reads_.Clear();
  retaining_.StepDown();
  parts_.claims_in_log = 0;
  queued_claims_.DropIf([](net::ConnectionHandle) { return true; });
  last_early_claim_.reset();
  closes_unresumed_ = false;
  parts_.lost_nodes.Clear();
  early_subscribes_.clear();
  early_unsubscribes_.clear();
}

void StoreLeader::OpenDoors() {
  if (!leads() || doors_open_) return;
  doors_open_ = true;
  last_early_claim_ = queued_claims_.last();
  TakeEarlyRequests();
}

void StoreLeader::LoseNode(NodeNumber node, Incarnation incarnation) {
  if (!leads()) return;
  for (const auto& shard : shards_) shard->Lose(incarnation);
  const auto is_lost = [node](net::ConnectionHandle connection) {
    return NodeOf(connection) == node;
  };
  queued_claims_.DropIf(is_lost);
  std::erase_if(early_subscribes_, [&](const auto& early) { return is_lost(early.first); });
  std::erase_if(early_unsubscribes_, [&](const auto& early) { return is_lost(early.first); });
  parts_.lost_nodes.Add(node);
  EndStaleConnections();
}

void StoreLeader::EndStaleConnections() {
  Slice slice(slice_items_);
  parts_.lost_nodes.EndConnections(parts_.owners, slice);
  if (!closes_unresumed_) return;
  closes_unresumed_ = !std::ranges::all_of(
      shards_, [&slice](const auto& shard) { return shard->claims().CloseUnresumed(slice); });
}

void StoreLeader::Resume(const ResumeRequest& request) {
  if (!leads()) return;
  ShardOfClient(request.client_id).claims().Resume(request);
}

void StoreLeader::Resumed(NodeNumber node) {
  if (leads() && observer_.resumed) observer_.resumed(node);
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
  std::optional<std::int64_t> next = retaining_.NextDeadline();
  if (parts_.bodies.pending_bytes > 0) {
    next = std::min(next.value_or(INT64_MAX), parts_.now_ms + kChunkRetryMs);
  }
  for (const auto& shard : shards_) {
    for (const auto due : {shard->NextDeadline(), shard->feeder().live_hold().NextDeadline(),
                           shard->body_writer().NextDeadline()}) {
      if (due && (!next || *due < *next)) next = due;
    }
  }
  return next;
}

void StoreLeader::Flush() {
  parts_.needs_flush = false;
  if (stage_ == Stage::kRestoring || stage_ == Stage::kAbandoning) ChangeOffice();
  if (!leads()) return;
  if (HasStaleConnections()) EndStaleConnections();
  if (doors_open_) TakeEarlyRequests();
  claims_in_turn_ = 0;
  AnswerUnloggedWrites();
  reads_.Request(parts_.host, parts_.section);
  retaining_.Flush();
  // First all outboxes: what they send becomes entries of any shard.
  for (const auto& shard : shards_) shard->FlushOutbox();
  if (parts_.compares) CompareNextSlice();
  ProposeChunks();
  // Feeding may begin the replay of a large retained value.
  do {
    for (const auto& shard : shards_) shard->Flush();
    parts_.bodies.finished_reads.clear();
  } while (ProposeChunks());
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
  std::uint64_t bytes = EvictBodies(parts_.queue_memory_limit() / 2);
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
  for (const auto& shard : shards_) bytes += shard->shard().totals().queued * sizeof(QueuedMessage);
  return bytes;
}

// What is in the log is applied in one turn if it is committed at once, on every replica.
bool StoreLeader::TakesClaim() const {
  return leads() && doors_open_ && !HasStaleConnections() &&
         std::max(claims_in_turn_, parts_.claims_in_log) < slice_items_;
}

void StoreLeader::TakeClaim(session::ClaimRequest request) {
  ++claims_in_turn_;
  ShardLeader& shard = ShardOfClient(request.client_id);
  shard.claims().Claim(std::move(request));
}

void StoreLeader::TakeEarlyRequests() {
  while (!queued_claims_.empty() && TakesClaim()) TakeClaim(queued_claims_.Pop());
  for (auto& [connection, subscriptions] : std::exchange(early_subscribes_, {})) {
    Subscribe(connection, std::move(subscriptions));
  }
  for (auto& [connection, filters] : std::exchange(early_unsubscribes_, {})) {
    Unsubscribe(connection, std::move(filters));
  }
  // A claim that the leader before has logged and not granted comes again. Its connection is not
  // resumed, and has not ended either: its will must stay (G6).
  if (!last_early_claim_ || !queued_claims_.IsThrough(*last_early_claim_)) return;
  last_early_claim_.reset();
  closes_unresumed_ = true;
  EndStaleConnections();
}

// ---- Clients ----------------------------------------------------------------------------------

LedClient* StoreLeader::OwnerOf(net::ConnectionHandle connection) const {
  LedClient* client = parts_.owners.Find(connection);
  return client != nullptr && client->open && client->owner == connection ? client : nullptr;
}

LedSession* StoreLeader::SessionOf(net::ConnectionHandle connection) const {
  LedClient* client = OwnerOf(connection);
  return client != nullptr ? client->session.get() : nullptr;
}

net::ConnectionHandle StoreLeader::ConnectionOf(std::string_view client_id) const {
  return ShardOfClient(client_id).claims().ConnectionOf(client_id);
}

const SessionRecord* StoreLeader::FindSession(std::string_view client_id) const {
  const SessionRecord* record = ShardOfClient(client_id).shard().sessions().FindClient(client_id);
  return record != nullptr && record->durable ? record : nullptr;
}

void StoreLeader::Claim(session::ClaimRequest request) {
  if (queued_claims_.empty() && TakesClaim()) return TakeClaim(std::move(request));
  queued_claims_.Push(std::move(request));
}

void StoreLeader::End(const session::EndRequest& request) {
  const net::ConnectionHandle connection = request.connection;
  LedClient* client = parts_.owners.Find(connection);
  if (client != nullptr) {
    client->shard.claims().End(*client, request);
    return;
  }
  queued_claims_.Drop(connection);
  parts_.events.OnEnded(connection);
}

void StoreLeader::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  if (!doors_open_) {
    early_subscribes_.emplace_back(connection, std::move(subscriptions));
    return;
  }
  LedSession* session = SessionOf(connection);
  if (session == nullptr) return;
  // In a cluster the client's node has read the floor (FloorReader).
  if (!parts_.lives.clustered() && NeedsRetainedFloor()) {
    const std::vector<std::string> filters = ListReplayedFilters(subscriptions);
    if (!filters.empty()) AttachFloor(CollectFloor(filters), subscriptions);
  }
  session->client.shard.subscribing().Subscribe(*session, std::move(subscriptions));
}

void StoreLeader::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  if (!doors_open_) {
    early_unsubscribes_.emplace_back(connection, std::move(filters));
    return;
  }
  LedSession* session = SessionOf(connection);
  if (session == nullptr) return;
  session->client.shard.subscribing().Unsubscribe(*session, std::move(filters));
}

void StoreLeader::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  LedSession* session = SessionOf(connection);
  if (session != nullptr) session->client.shard.feeder().Finished(*session, sequence);
}

void StoreLeader::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  LedSession* session = SessionOf(connection);
  if (session != nullptr) session->client.shard.feeder().Received(*session, sequence);
}

// ---- Messages ---------------------------------------------------------------------------------

void StoreLeader::Publish(routing::Destination shard, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload, const session::Origin& origin,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp,
                          session::Ticket ticket) {
  TERN_CHECK(shard == Self(parts_.section), "a message reaches the worker that it is for");
  session::Publication publication(message, shared_payload, origin, parts_.frames);
  const std::uint32_t waiter =
      ticket.number == 0 ? Waiters::kNobody : parts_.waiters.Begin({ticket, nullptr, 0});
  publishing_.Begin(waiter, {});
  publishing_.Pace(ticket);
  publishing_.Deliver(publication, slots, stamp);
  publishing_.End();
  Close(waiter);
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
  publishing_.Deliver(publication, {}, {});  // what is left over, if nobody was matched
  publishing_.End();
  Close(waiter);
}

Source StoreLeader::SourceOf(const session::Ticket& ticket, RequestNumber number) const {
  if (number.number == 0) return {};
  const SourceId id = number.source != SourceId(0)
                          ? number.source
                          : replica::SourceOf(parts_.lives.Of(ticket.connection));
  return {id, number.number, number.oldest};
}

std::optional<SessionImport> StoreLeader::ImportFor(net::ConnectionHandle connection) {
  const LedSession* session = SessionOf(connection);
  if (session == nullptr) return std::nullopt;
  ShardLeader& shard = session->client.shard;
  const SessionRecord* record = shard.shard().sessions().FindSession(session->id);
  if (record == nullptr) return std::nullopt;
  return SessionImport(shard.proposals(), *session, *record, parts_.settings);
}

std::optional<BridgeQueueEditor> StoreLeader::EditBridgeQueue(std::string_view client_id) {
  if (!leads() || !doors_open_) return std::nullopt;
  const SessionRecord* record = FindSession(client_id);
  if (record == nullptr || record->bridge == nullptr) return std::nullopt;
  return BridgeQueueEditor(parts_, *ShardOfClient(client_id).claims().Find(record->id), *record);
}

void StoreLeader::Deliver(session::Publication& publication,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp) {
  publishing_.Deliver(publication, slots, stamp);
}

std::vector<routing::Slot> StoreLeader::Had(const Source& source,
                                            std::span<const ShardOutbox::Item::Pick> picks) {
  std::vector<routing::Slot> had = parts_.earlier_picks.Of(source, parts_.lists);
  for (const ShardOutbox::Item::Pick& pick : picks) {
    had.push_back(parts_.lists.SlotOf(ParseSubscription("$share/" + pick.group)));
  }
  return had;
}

std::vector<ShardOutbox::Item::Pick> StoreLeader::PickFor(
    const Source& source, const session::Publication& publication,
    const session::Subscription* group, std::span<const ShardOutbox::Item::Pick> before,
    bool again) {
  if (parts_.others == nullptr && !parts_.logs_ephemeral_picks) return {};
  std::optional<routing::Slot> only;
  if (group != nullptr) only = parts_.lists.SlotOf(*group);
  std::vector<session::Publisher::Elsewhere> chosen;
  parts_.publisher.PickElsewhere(publication, Had(source, before), only, again,
                                 parts_.logs_ephemeral_picks, chosen);
  std::vector<ShardOutbox::Item::Pick> picks;
  for (const session::Publisher::Elsewhere& pick : chosen) {
    using Kind = routing::Destination::Kind;
    const routing::Destination to = pick.destination;
    std::string name = to.kind() == Kind::kShard ? parts_.others->GroupName(pick.group)
                                                 : observer_.get_group_name(pick.group);
    if (name.empty()) continue;
    if (to.kind() == Kind::kShard) {
      picks.push_back({std::move(name), session::SectionOf(to)});
      continue;
    }
    const NodeNumber node(to.kind() == Kind::kNode ? to.number() : to.number() / kReactorsPerNode);
    const Incarnation incarnation = parts_.lives.Of(StoreOf(node));
    if (incarnation.raw() != 0) picks.push_back({std::move(name), node.raw(), incarnation});
  }
  return picks;
}

void StoreLeader::PublishFor(std::uint32_t waiter, const Source& source,
                             session::Publication& publication, std::string_view client_id,
                             const session::Subscription* group,
                             std::span<const ShardOutbox::Item::Pick> picks) {
  publishing_.Begin(waiter, source, client_id);
  const std::vector<routing::Slot> had = Had(source, picks);
  const session::Ticket ticket = parts_.TicketOf(waiter);
  session::Publisher::Outcome outcome;
  if (group == nullptr) {
    const bool known = observer_.is_new && !observer_.is_new(source);
    const session::Publisher::Reached reached{known, had, true, parts_.logs_ephemeral_picks};
    outcome = parts_.publisher.Publish(publication, ticket, &reached);
  } else if (had.empty()) {
    const session::Publisher::Reached reached{false, {}, true, parts_.logs_ephemeral_picks};
    outcome =
        parts_.publisher.PublishToGroup(publication, parts_.lists.SlotOf(*group), ticket, &reached);
  }
  for (const ShardOutbox::Item::Pick& pick : picks) {
    if (pick.node.raw() != 0) {
      if (PublishToEphemeralMember(pick, publication, source, ticket)) ++outcome.awaited;
      continue;
    }
    const std::string_view name = pick.group;
    parts_.others->PublishToGroups(pick.section, publication.message(),
                                   publication.shared_payload(), publication.origin(), {&name, 1},
                                   source, ticket);
    ++outcome.awaited;
  }
  for (; outcome.awaited > 0; --outcome.awaited) parts_.waiters.Await(waiter);
  publishing_.End();
  Close(waiter);
}

// Nobody knows whether a member of an ended node had the message, so no other member is picked.
bool StoreLeader::PublishToEphemeralMember(const ShardOutbox::Item::Pick& pick,
                                           session::Publication& publication, const Source& source,
                                           const session::Ticket& ticket) const {
  const NodeNumber node(pick.section);
  if (!observer_.publish_to_member || pick.section >= kNodesMax ||
      parts_.lives.Of(StoreOf(node)) != pick.node) {
    parts_.counters.Drop(session::DropReason::kSessionEnded);
    return false;
  }
  // The pick proves that all nodes support Source::oldest, even if this one's directory lags.
  const Source item{source.id, source.number, std::max<std::uint64_t>(source.oldest, 1)};
  observer_.publish_to_member(node, pick.group, publication, item, ticket);
  return true;
}

Source StoreLeader::ItemOf(const session::Ticket& ticket) const {
  const Waiter& waiter = parts_.waiters.Get(static_cast<std::uint32_t>(ticket.number));
  return waiter.outbox == nullptr ? Source() : waiter.outbox->SourceOf(waiter.item);
}

std::vector<std::string> StoreLeader::GroupsWithItem(const session::Ticket& ticket) const {
  const Waiter& waiter = parts_.waiters.Get(static_cast<std::uint32_t>(ticket.number));
  if (waiter.outbox == nullptr) return {};
  std::vector<std::string> groups =
      parts_.earlier_picks.NamesOf(waiter.outbox->SourceOf(waiter.item));
  for (const ShardOutbox::Item::Pick& pick : waiter.outbox->ItemOf(waiter.item).picks) {
    groups.push_back(pick.group);
  }
  return groups;
}

void StoreLeader::Reached(const session::Ticket& ticket) {
  const auto number = static_cast<std::uint32_t>(ticket.number);
  if (!leads() || ticket.number != parts_.TicketOf(number).number) return;
  MarkActive();
  Waiter waiter;
  if (parts_.waiters.Arrive(number, waiter)) Arrived(waiter);
}

void StoreLeader::Close(std::uint32_t waiter) {
  Waiter closed;
  if (parts_.waiters.Close(waiter, closed)) Arrived(closed);
}

void StoreLeader::Arrived(const Waiter& waiter) {
  if (waiter.outbox != nullptr) {
    waiter.outbox->OnArrived(waiter.item, waiter.version);
  } else {
    parts_.events.OnPublished(waiter.ticket, true);
  }
}

void StoreLeader::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                              const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  LedSession* session = SessionOf(origin.connection);
  if (session == nullptr) return;
  session->client.shard.TakeQos2(*session, origin, packet_id, message, shared_payload, ticket);
}

void StoreLeader::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  LedSession* session = SessionOf(connection);
  if (session != nullptr) session->client.shard.ReleaseQos2(*session, packet_id);
}

// ---- Retained messages ------------------------------------------------------------------------

void StoreLeader::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  retaining_.Set(message, shared_payload, ticket, {});
}

void StoreLeader::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                         session::Ticket ticket, RequestNumber number) {
  retaining_.Set(message, shared_payload, ticket, SourceOf(ticket, number));
}

void StoreLeader::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                               std::string_view filter, std::string_view cursor,
                               std::uint32_t count) {
  const auto answer = [this, connection, scan, filter = std::string(filter),
                       cursor = std::string(cursor), count, office = parts_.office] {
    // The values have left with the office, and the next one is asked again (G7).
    if (office != parts_.office) return;
    // The page may go to another node, in one frame.
    const RetainedView::Page page =
        parts_.retained.ScanBounded(filter, cursor, count, parts_.now_ms);
    parts_.events.OnRetainedPage(connection, scan, page.messages, page.next);
  };
  if (observer_.confirm) {
    observer_.confirm(answer);
  } else {
    answer();
  }
}

void StoreLeader::RetainFor(std::uint32_t waiter, const Source& source,
                            const mqtt::MessageView& message, const SharedBytes& shared_payload) {
  if (parts_.layout().SetOfRetained(message.topic) == parts_.section) {
    retaining_.SetFor(waiter, source, message, shared_payload);
  } else {
    parts_.waiters.Await(waiter);
    parts_.others->Retain(message, shared_payload, source, parts_.TicketOf(waiter));
  }
  Close(waiter);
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
