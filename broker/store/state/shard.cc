#include "broker/store/state/shard.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/frame_builder.h"

namespace tern::replica {

namespace {

using mqtt::Reason;

}  // namespace

void Applied::Clear() {
  codes.clear();
  sequences.clear();
  ended.clear();
  lost.clear();
  overflows.clear();
  freed.clear();
  outcome = Outcome::kDone;
  session = {};
  session_present = durable = fresh = frees_disk = false;
  previous = {};
  outbox_number = queued = queue_full = session_ended = expired = 0;
  dealt_with = 0;
  begun_resident = 0;
  retained_sequence = 0;
  retained = nullptr;
  floors_evicted = 0;
  hash.reset();
}

Shard::Shard(const ShardLimits& limits)
    : limits_(limits),
      sessions_(young_, {[this](const SessionRecord& record, KeptWill will) {
                           PublishWill(record, std::move(will));
                         },
                         [this](SessionRecord& record) { SessionEnded(record); },
                         [this](const PresenceEvent& event) {
                           outbox_.Push({.message = MakePresenceMessage(event)});
                         }}),
      retained_(young_),
      outbox_(young_) {}

Status Shard::Apply(std::span<const std::uint8_t> entry, Applied& applied) {
  applied.Clear();
  std::uint64_t time_ms = 0;
  EntryDecoder::Fields fields;
  if (Status status = decoder_.Decode(entry, time_ms, fields); !status.ok()) return status;
  now_ms_ = std::max(now_ms_, time_ms);
  floors_.Expire(now_ms_);
  applied_ = &applied;
  std::visit([this](const auto* of_kind) { Do(*of_kind); }, fields);
  young_.bodies.TakeFreed(applied.freed);
  applied_ = nullptr;
  return {};
}

Status Shard::Apply(const SharedBytes& batch, std::span<const std::uint8_t> entry, Applied& applied,
                    const session::MessageRef* message) {
  entry_ = &batch;
  message_ = message;
  Status status = Apply(entry, applied);
  entry_ = nullptr;
  message_ = nullptr;
  return status;
}

// ---- Connections and time ---------------------------------------------------------------------

void Shard::Do(const OpenEntry& open) {
  const SessionRecords::Opened opened = sessions_.Open(open, now_ms_);
  applied_->session = opened.session;
  applied_->session_present = opened.present;
  applied_->durable = opened.durable;
  applied_->previous = opened.previous;
}

void Shard::Do(const CloseEntry& close) {
  if (!sessions_.Close(close, now_ms_)) applied_->outcome = Applied::Outcome::kStale;
}

void Shard::Do(const PassTimeEntry& pass) {
  applied_->dealt_with = sessions_.PassTime(now_ms_, pass.at_most);
  applied_->dealt_with += retained_.Expire(message_ms(), pass.at_most);
}

void Shard::Do(const ClockEntry& clock) {
  clock_ = LoggedClock{now_ms_, clock.wall_ms, std::max(downtime_ms(), clock.downtime_ms)};
}

void Shard::Do(const LoseConnectionsEntry& lose) {
  applied_->lost = sessions_.Lose(lose, now_ms_);
  taken_.erase(SourceOf(lose.incarnation));
  retained_sequence_.ForgetSource(SourceOf(lose.incarnation));
  applied_->dealt_with = static_cast<std::uint32_t>(applied_->lost.size());
}

std::vector<Incarnation> Shard::Lives() const {
  std::vector<Incarnation> lives = sessions_.Incarnations();
  for (const auto& [source, taken] : taken_) {
    const Incarnation life = LifeOf(source);
    if (life != Incarnation(0) && std::ranges::count(lives, life) == 0) lives.push_back(life);
  }
  return lives;
}

void Shard::SessionEnded(SessionRecord& record) {
  streams_.ErasePositions(record.id);
  const auto is_grouped = [](const QueuedMessage& queued) { return queued.grouped; };
  if (clock_ && std::ranges::any_of(record.queue.messages(), is_grouped)) {
    applied_->expired += record.queue.RemoveExpired(message_ms(), 0);
  }
  std::uint64_t lost = 0;
  for (const QueuedMessage& queued : record.queue.messages()) {
    if (queued.received) continue;
    const std::uint64_t expires_at_ms = clock_ ? queued.expires_at_ms : kNeverMs;
    if (!queued.grouped) {
      ++lost;
    } else if (queued.away()) {
      outbox_.Push({.from = {record.id, queued.sequence},
                    .body = queued.body,
                    .expires_at_ms = expires_at_ms});
    } else {
      outbox_.Push({.message = queued.message,
                    .group = std::string(queued.group()),
                    .body = queued.body,
                    .expires_at_ms = expires_at_ms});
    }
  }
  applied_->session_ended += lost;
  applied_->ended.push_back({record.id, record.client_id, lost});
}

// ---- Subscriptions ----------------------------------------------------------------------------

void Shard::Do(const SubscribeEntry& subscribe) {
  SessionRecord* record = Session(subscribe.session);
  if (record == nullptr) return;
  const std::uint32_t limit =
      logged_limits_ ? logged_limits_->subscriptions : limits_.subscriptions;
  std::vector<std::string> with_floor;
  for (const SubscribeEntry::Item& item : subscribe.items) {
    KeptSubscription* const found = record->subscriptions.Find(item.filter);
    const bool existed = found != nullptr;
    if (!existed && record->subscriptions.size() >= limit) {
      applied_->codes.push_back(Reason::kQuotaExceeded);
      applied_->outcome = Applied::Outcome::kRefused;
      continue;
    }
    if (existed) {
      found->options = item.options;
      found->row.Change();
    } else {
      record->subscriptions.Insert(item.filter, KeptSubscription{item.options, {}});
      ++young_.totals.subscriptions;
      young_.totals.filter_bytes += item.filter.size();
      young_.tenants.AddSubscriptions(record->queue.tenant(), 1);
      young_.tenants.AddText(record->client_id, tenancy::WeighFilter(item.filter));
    }
    sessions_.Touch(*record, Part::kSubscriptions);
    young_.Add(item.filter.size());
    BeginReplay(*record, item, existed);
    applied_->codes.push_back(static_cast<Reason>(item.options.qos));
    if (!subscribe.floor.empty() && !existed && item.replay &&
        item.options.retain_handling != session::RetainHandling::kDoNotSend) {
      with_floor.emplace_back(item.filter);
    }
  }
  if (with_floor.empty()) return;
  applied_->floors_evicted =
      floors_.Add(record->id, subscribe.floor, std::move(with_floor), now_ms_);
}

// Retained messages for a subscription, if it asks for them.
void Shard::BeginReplay(SessionRecord& record, const SubscribeEntry::Item& item, bool existed) {
  const session::RetainHandling handling = item.options.retain_handling;
  const bool wanted = handling == session::RetainHandling::kSend ||
                      (handling == session::RetainHandling::kSendIfNew && !existed);
  if (!wanted || !item.replay) return;
  if (existed) sessions_.CancelReplay(record, item.filter);
  KeptReplay replay;
  replay.number = ++record.last_replay;
  replay.filter = item.filter;
  replay.options = item.options;
  record.replays.push_back(std::move(replay));
  sessions_.Touch(record, Part::kRow);
  sessions_.Touch(record, Part::kReplays);
}

void Shard::Do(const UnsubscribeEntry& unsubscribe) {
  SessionRecord* record = Session(unsubscribe.session);
  if (record == nullptr) return;
  for (const std::string_view filter : unsubscribe.filters) {
    const KeptSubscription* const found = record->subscriptions.Find(filter);
    const bool existed = found != nullptr;
    if (existed) {
      if (found->row.in_tables()) {
        young_.Delete(table::Table::kSubscriptions,
                      table::SubscriptionKey(table::SessionNumber(record->id.raw()), filter));
      }
      record->subscriptions.Erase(filter);
      streams_.ErasePositions(record->id, filter);
      --young_.totals.subscriptions;
      young_.totals.filter_bytes -= filter.size();
      young_.tenants.AddSubscriptions(record->queue.tenant(), -1);
      young_.tenants.AddText(record->client_id, -tenancy::WeighFilter(filter));
    }
    sessions_.CancelReplay(*record, filter);
    applied_->codes.push_back(existed ? Reason::kSuccess : Reason::kNoSubscriptionExisted);
  }
}

// ---- Queues -----------------------------------------------------------------------------------

void Shard::Do(const EnqueueEntry& enqueue) {
  if (!CheckBody(enqueue.body)) return;
  const Source& source = enqueue.source;
  Taken* const taken = source.number == 0 ? nullptr : &taken_[source.id];
  const bool fresh =
      taken == nullptr || Take(taken->enqueued, taken->deferred_enqueues, source.number);
  if (!fresh && source.oldest == 0) return;
  session::MessageRef message;
  for (const EnqueueEntry::Target& target : enqueue.targets) {
    // Who is matched again has it since then. A member of a group was picked again because no shard
    // remembers that one has been.
    const bool wanted =
        source.oldest == 0 || target.group.empty() ? fresh : Picks(*taken, source, target.group);
    if (!wanted) {
      applied_->sequences.push_back(Applied::kHadBefore);
      continue;
    }
    applied_->outcome = Applied::Outcome::kDone;
    if (!message) message = Keep(enqueue.message);
    Enqueue(enqueue, target, message);
  }
}

bool Shard::Picks(Taken& taken, const Source& source, std::string_view group) const {
  std::uint64_t over = 0;  // up to here no message comes again
  while (!taken.picked.empty()) {
    const Taken::Picked& first = taken.picked.front();
    if (!first.group.empty() && first.number >= source.oldest) break;
    over = std::max(over, first.number);
    taken.picked.pop_front();
  }
  const std::uint64_t number = source.number / kEntriesOfMessageMax;
  if (limits_.sections > 1 || sealed_attempt_ != 0) {
    over = std::max(over, source.oldest - 1);
    if (over > 0) taken.picked.push_front({over, {}});
    if (number <= over) return false;
  }
  const bool before = std::ranges::any_of(taken.picked, [&](const Taken::Picked& picked) {
    return picked.number == number && picked.group == group;
  });
  if (!before) taken.picked.push_back({number, std::string(group)});
  return !before;
}

void Shard::Enqueue(const EnqueueEntry& enqueue, const EnqueueEntry::Target& target,
                    const session::MessageRef& message) {
  SessionRecord* record = sessions_.FindSession(target.session);
  if (record == nullptr) {
    // It ended between the match and now.
    applied_->sequences.push_back(0);
    if (target.group.empty()) {
      ++applied_->session_ended;
    } else {
      outbox_.Push({.message = message, .group = std::string(target.group), .body = enqueue.body});
    }
    return;
  }
  QueuedMessage queued;
  queued.message = message;
  queued.body = enqueue.body;
  queued.expires_at_ms = SecondsAfter(message_ms(), enqueue.message.expiry_s, mqtt::kNoExpiry);
  queued.qos = target.qos;
  queued.retain = target.retain;
  queued.grouped = !target.group.empty();
  if (target.is_charged) [[unlikely]] {
    queued.SetPayer(young_.tenants.FindOrAdd(tenancy::SplitTopic(enqueue.message.topic).tenant));
  }
  if (queued.grouped || !target.identifiers.empty()) {
    queued.details = std::make_unique<QueuedMessage::Details>(
        QueuedMessage::Details{std::string(target.group), target.identifiers});
  }
  Push(*record, std::move(queued));
}

void Shard::Do(const ReplayEntry& replay) {
  if (!std::ranges::all_of(replay.bodies, [this](BodyId body) { return CheckBody(body); })) return;
  SessionRecord* record = Session(replay.session);
  if (record == nullptr) return;
  const auto found =
      std::find_if(record->replays.begin(), record->replays.end(),
                   [&replay](const KeptReplay& kept) { return kept.number == replay.replay; });
  if (found == record->replays.end() || replay.page != found->pages + 1) {
    applied_->outcome = Applied::Outcome::kStale;
    return;
  }
  const session::SubscriptionOptions options = found->options;
  if (replay.done) {
    sessions_.EndReplay(*record, found->number);
  } else {
    found->pages = replay.page;
    found->cursor = replay.cursor;
    found->row.Change();
    sessions_.Touch(*record, Part::kReplays);
  }
  for (std::size_t i = 0; i < replay.messages.size(); ++i) {
    const mqtt::MessageView& message = replay.messages[i];
    QueuedMessage queued;
    if (!replay.bodies.empty()) queued.body = replay.bodies[i];
    queued.message = Keep(message);
    queued.expires_at_ms = SecondsAfter(message_ms(), message.expiry_s, mqtt::kNoExpiry);
    queued.qos = std::min(message.qos, options.qos);
    queued.retain = true;
    if (options.identifier != 0) {
      queued.details = std::make_unique<QueuedMessage::Details>(
          QueuedMessage::Details{{}, {options.identifier}});
    }
    Push(*record, std::move(queued));
  }
}

QueueLimits Shard::GetQueueLimits(const SessionRecord& record) const {
  if (record.bridge != nullptr) return record.bridge->limits();
  return logged_limits_ ? logged_limits_->queue : limits_.queue;
}

void Shard::Push(SessionRecord& record, QueuedMessage&& message) {
  BridgeRecord* const bridge = record.bridge.get();
  SessionQueue::Pushed pushed =
      record.queue.Push(std::move(message), GetQueueLimits(record), record.in_flight_max(),
                        clock_ ? std::optional(message_ms()) : std::nullopt);
  applied_->expired += pushed.expired;
  sessions_.Touch(record, Part::kQueue);
  if (bridge != nullptr && pushed.sequence != 0 &&
      bridge->RecordQueued(record.queue.messages().begin()->sequence, pushed.sequence, now_ms_)) {
    sessions_.Touch(record, Part::kRow);
  }
  applied_->sequences.push_back(pushed.sequence);
  applied_->queued += pushed.sequence != 0 ? 1 : 0;
  const std::uint64_t dropped = pushed.dropped + (pushed.sequence != 0 ? 0 : 1);
  if (dropped == 0 && pushed.expired == 0) return;
  applied_->queue_full += dropped;
  applied_->overflows.push_back(
      {record.id, dropped, pushed.expired, std::move(pushed.last_dropped)});
  // The count is stored and hashed. A LimitsEntry proves that every replica does the same.
  if (logged_limits_) record.queue.CountDropped(dropped);
}

void Shard::Do(const AcknowledgeEntry& acknowledge) {
  bool any = false;
  for (const AcknowledgeEntry::Item& item : acknowledge.items) {
    SessionRecord* record = sessions_.FindSession(item.session);
    if (record == nullptr) continue;
    if (!Acknowledge(*record, item)) continue;
    sessions_.Touch(*record,
                    item.what == AcknowledgeEntry::What::kResized ? Part::kRow : Part::kQueue);
    any = true;
  }
  if (!any) applied_->outcome = Applied::Outcome::kStale;
}

bool Shard::Acknowledge(SessionRecord& record, const AcknowledgeEntry::Item& item) {
  SessionQueue& queue = record.queue;
  switch (item.what) {
    case AcknowledgeEntry::What::kFinished:
      return queue.Finish(item.sequence);
    case AcknowledgeEntry::What::kReceived:
      return queue.Receive(item.sequence);
    case AcknowledgeEntry::What::kExpired:
      if (!queue.Expire(item.sequence, message_ms())) return false;
      ++applied_->expired;
      return true;
    case AcknowledgeEntry::What::kResized:
      if (record.connected()) record.window = static_cast<std::uint16_t>(item.sequence);
      return record.connected();
  }
  return false;
}

// ---- QoS 2 of publishers ----------------------------------------------------------------------

void Shard::Do(const TakeQos2Entry& take) {
  SessionRecord* record = Session(take.session);
  if (record == nullptr || !CheckBody(take.body)) return;
  // Packet identifiers mostly rise.
  const std::size_t known = record->received.size();
  const auto received = record->received.try_emplace(record->received.end(), take.packet_id);
  const bool fresh = record->received.size() > known;
  if (fresh) {
    received->second.outbox_number = outbox_.Push({.message = Keep(take.message),
                                                   .client_id = record->client_id,
                                                   .connection = record->connection,
                                                   .incarnation = record->incarnation,
                                                   .body = take.body});
    sessions_.Touch(*record, Part::kReceived);
  }
  applied_->fresh = fresh;
  applied_->outbox_number = received->second.outbox_number;
}

void Shard::Do(const ReleaseQos2Entry& release) {
  SessionRecord* record = Session(release.session);
  if (record == nullptr) return;
  applied_->codes.assign(release.count, Reason::kPacketIdentifierNotFound);
  const auto first = record->received.lower_bound(release.packet_id);
  auto at = first;
  for (; at != record->received.end() && at->first - release.packet_id < release.count; ++at) {
    applied_->codes[at->first - release.packet_id] = Reason::kSuccess;
    if (!at->second.row.in_tables()) continue;
    young_.Delete(table::Table::kReceived,
                  table::ReceivedKey(table::SessionNumber(record->id.raw()), at->first));
  }
  record->received.erase(first, at);
}

// ---- Retained messages and the outbox ---------------------------------------------------------

void Shard::Do(const RetainEntry& retain) {
  if (!CheckBody(retain.body)) return;
  const Bodies::Body* body = young_.bodies.Find(retain.body);
  if (body != nullptr && !body->head.resident) {
    applied_->outcome = Applied::Outcome::kStale;
    return;
  }
  if (const Source& source = retain.source; source.number != 0) {
    Taken& taken = taken_[source.id];
    if (!Take(taken.retained, taken.deferred_retains, source.number)) {
      applied_->retained_sequence = retained_sequence_.Find(source);
      applied_->retained = retained_.Find(retain.message.topic);
      return;
    }
  }
  if (retain.versioned) applied_->retained_sequence = retained_sequence_.Assign(retain.source);
  applied_->retained = retained_.Set(
      body != nullptr ? AttachPayload(retain.message, body->payload) : Keep(retain.message),
      message_ms(), retain.body);
}

void Shard::Do(const TrimOutboxEntry& trim) {
  outbox_.Trim(trim.up_to);
}

void Shard::Do(const PickEntry& pick) {
  if (!outbox_.Pick(pick.number, pick.items)) applied_->outcome = Applied::Outcome::kStale;
}

void Shard::Do(const SealEntry& seal) {
  sealed_attempt_ = std::max(sealed_attempt_, seal.attempt);
}

void Shard::PublishWill(const SessionRecord& record, KeptWill will) {
  outbox_.Push({.message = std::move(will.message),
                .client_id = record.client_id,
                .owner = std::move(will.owner)});
}

// ---- Streams ----------------------------------------------------------------------------------

void Shard::Do(const AppendEntry& append) {
  if (!CheckBody(append.body)) return;
  if (const Source& source = append.source; source.number != 0) {
    Taken& taken = taken_[source.id];
    if (!Take(taken.enqueued, taken.deferred_enqueues, source.number)) return;
  }
  mqtt::MessageView message = append.message;
  if (const Bodies::Body* const body = young_.bodies.Find(append.body)) {
    message.payload = body->payload.bytes();
  }
  if (!streams_.Append(append, message, now_ms_, message_ms())) {
    applied_->outcome = Applied::Outcome::kStale;
  }
}

void Shard::Do(const TrimStreamEntry& trim) {
  streams_.Apply(trim);
  applied_->frees_disk = trim.is_purge;
}

void Shard::Do(const DropStreamEntry& drop) {
  streams_.Apply(drop);
  applied_->frees_disk = true;
}

void Shard::Do(const PositionsEntry& positions) {
  const SessionRecord* const record = Session(positions.session);
  if (record != nullptr && record->subscriptions.contains(positions.subscription)) {
    streams_.Apply(positions);
  }
}

// ---- Bodies -----------------------------------------------------------------------------------

void Shard::Do(const ChunkEntry& chunk) {
  if (!young_.bodies.AppendChunk(chunk, ShareBytes(chunk.bytes))) {
    applied_->outcome = Applied::Outcome::kStale;
  } else if (chunk.resident && chunk.offset == 0 && chunk.bytes.size() < chunk.size) {
    applied_->begun_resident = chunk.body;
  }
}

void Shard::Do(const UnpinEntry& unpin) {
  for (const BodyId body : unpin.bodies) young_.bodies.Unpin(body);
}

void Shard::Do(const DeferEntry& defer) {
  Taken& taken = taken_[defer.source.id];
  auto& deferred = defer.retain ? taken.deferred_retains : taken.deferred_enqueues;
  if (defer.prunes) {
    const std::uint64_t oldest = defer.source.oldest * (defer.retain ? 1 : kEntriesOfMessageMax);
    deferred.erase(deferred.begin(), deferred.lower_bound(oldest));
  }
  if (Take(defer.retain ? taken.retained : taken.enqueued, deferred, defer.source.number)) {
    deferred.insert(defer.source.number);
  }
}

bool Shard::CheckBody(BodyId body) {
  if (body == 0 || young_.bodies.IsReady(body)) return true;
  applied_->outcome = Applied::Outcome::kStale;
  return false;
}

// ---- Parts of entries -------------------------------------------------------------------------

bool Shard::Take(std::uint64_t& last, std::set<std::uint64_t>& deferred, std::uint64_t number) {
  if (number > last) {
    last = number;
    return true;
  }
  if (deferred.erase(number) != 0) return true;
  applied_->outcome = Applied::Outcome::kStale;
  return false;
}

session::MessageRef Shard::Keep(const mqtt::MessageView& message) const {
  if (entry_ == nullptr || message.payload.size() <= mqtt::kInlinePayloadMax) {
    return message_ != nullptr ? *message_ : session::MessageRef(message);
  }
  return session::MessageRef(message, ShareBytes(message.payload));
}

SharedBytes Shard::ShareBytes(std::span<const std::uint8_t> bytes) const {
  if (entry_ == nullptr) return SharedBytes::Copy(bytes);
  return entry_->Slice(static_cast<std::size_t>(bytes.data() - entry_->bytes().data()),
                       bytes.size());
}

SessionRecord* Shard::Session(SessionId id) {
  SessionRecord* record = sessions_.FindSession(id);
  if (record == nullptr) applied_->outcome = Applied::Outcome::kStale;
  return record;
}

}  // namespace tern::replica
