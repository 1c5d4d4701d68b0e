#include "broker/replica/leader/publishing.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/replica/leader/placement.h"
#include "broker/session/merge_copies.h"
#include "broker/session/reserved_ids.h"

namespace tern::replica {

using mqtt::QoS;
using session::DropReason;

namespace {

// So that the entry of a message has room in the log whatever the number of its targets.
constexpr std::size_t kEntryTargetBytes = std::size_t{256} << 10;
// Of one target: session, flags, counts.
constexpr std::size_t kTargetBytes = 15;

bool IsConnectedTo(const LedClient& client, NodeNumber node) {
  return client.open && NodeOf(client.owner) == node;
}

bool IsStatistic(const session::Publication& publication) {
  const net::ConnectionHandle connection = publication.origin().connection;
  return connection == StatisticsOf(NodeOf(connection));
}

// A bridge replays retained values when it reconnects, but a replay cannot show a deletion.
bool IsDeletionForOfflineBridge(const mqtt::MessageView& message, const LedSession& session) {
  return message.retain && message.payload.empty() &&
         (!session.feed.open || session.feed.window == 0) &&
         session.client.id.view().starts_with(session::kBridgeSessionPrefix);
}

}  // namespace

void Publishing::Deliver(session::Publication& publication,
                         std::span<const session::SlotPick> slots, routing::Stamp stamp) {
  ++depth_;
  copies_.clear();
  ++mark_;
  const session::RetainedVersion& version = publication.origin().version;
  session::FloorTable& floors = worker_.lists.floors();
  const bool has_floors = publication.message().retain && floors.Concerns(version);
  const NodeNumber node = NodeOf(publication.origin().connection);
  const bool is_statistic = IsStatistic(publication);
  for (const session::SlotPick& pick : slots) {
    if (pick.shared()) continue;
    for (const auto& subscriber : worker_.lists.Find(pick.slot, stamp)) {
      if (is_statistic && !IsConnectedTo(subscriber.session->client, node)) continue;
      if (has_floors && !floors.Admit({subscriber.session, pick.slot}, version)) continue;
      Collect(publication, subscriber);
    }
  }
  if (std::exchange(has_second_copies_, false)) {
    session::MergeEqualCopies(copies_, [](const Copy& copy) {
      return std::pair(copy.session->merge_place, copy.only_identifier);
    });
  }
  for (Copy& copy : copies_) DeliverCopy(publication, std::move(copy));
  for (const session::SlotPick& pick : slots) {
    if (pick.shared()) DeliverToMember(publication, pick, stamp);
  }
  // One proposal for each shard, members of groups that were picked anew included: a shard takes
  // each number of an outbox once.
  if (--depth_ == 0) Propose(publication);
}

void Publishing::LeaveOver(const session::Publication& publication, std::string group) {
  const QoS qos = publication.message().qos;
  if (qos == QoS::k0) return worker_.counters.Drop(DropReason::kSessionEnded);
  ShardLeader& shard = *shards_[ShardOf(group, static_cast<std::uint32_t>(shards_.size()))];
  const std::string& kept = left_over_.emplace_back(std::move(group));
  TargetsIn(shard).push_back({SessionId(0), qos, false, kept, {}});
}

std::vector<EnqueueEntry::Target>& Publishing::TargetsIn(ShardLeader& shard) {
  ShardTargets& of_shard = targets_[shard.number()];
  if (of_shard.targets.empty()) touched_.push_back(shard.number());
  of_shard.shard = &shard;
  return of_shard.targets;
}

// A will has no connection, and its client may have another one by now, or none.
bool Publishing::IsOf(const session::Publication& publication, const LedClient& client) const {
  if (!publisher_.empty()) return client.id.view() == publisher_;
  const net::ConnectionHandle connection = publication.origin().connection;
  return connection && connection == client.owner;
}

void Publishing::Collect(const session::Publication& publication,
                         const SubscriberLists::Subscriber& subscriber) {
  LedSession& session = *subscriber.session;
  const session::SubscriptionOptions& options = subscriber.options;
  if (options.no_local && IsOf(publication, session.client)) return;  // [MQTT-3.8.3-3]
  const bool per_identifier = worker_.settings.copy_per_subscription_id;
  const std::uint32_t only_identifier = per_identifier ? options.identifier : 0;
  const bool is_first = std::exchange(session.merge_mark, mark_) != mark_;
  const bool is_new = is_first || copies_[session.merge_place].only_identifier != only_identifier;
  if (is_first) session.merge_place = static_cast<std::uint32_t>(copies_.size());
  if (is_new) copies_.push_back({&session, QoS::k0, false, {}, {}, only_identifier});
  has_second_copies_ |= is_new && !is_first;
  Copy& copy = is_new ? copies_.back() : copies_[session.merge_place];
  copy.qos = std::max(copy.qos, options.qos);
  copy.retain_as_published |= options.retain_as_published;
  if (options.identifier != 0 && (is_new || !per_identifier)) {
    copy.identifiers.push_back(options.identifier);
  }
}

void Publishing::DeliverToMember(session::Publication& publication, session::SlotPick pick,
                                 routing::Stamp stamp) {
  const bool connected = (pick.member & session::SlotPick::kOffline) == 0;
  const std::uint32_t ordinal = pick.member & ~session::SlotPick::kOffline;
  const std::string_view topic = publication.message().topic;
  const auto pick_reader = [&](session::Readers readers) {
    return worker_.lists.PickReader(pick.slot, stamp, ordinal, connected, topic, readers);
  };
  const auto* member = pick_reader(session::Readers::kActive);
  if (member == nullptr) {
    // A message that no member may read is dropped, and counted, like any other at its delivery.
    member = worker_.lists.Pick(pick.slot, stamp, ordinal, connected);
    if (member != nullptr && worker_.publisher.HasReader(pick.slot, topic)) {
      return LeaveOver(publication, *member->group);
    }
    if (const auto* locked_out = pick_reader(session::Readers::kLockedOutToo)) member = locked_out;
  }
  if (member == nullptr) {
    auto outcome =
        worker_.publisher.PublishToGroup(publication, pick.slot, worker_.TicketOf(waiter_));
    for (; outcome.awaited > 0; --outcome.awaited) worker_.waiters.Await(waiter_);
    return;
  }
  const session::SubscriptionOptions& options = member->subscriber.options;
  Copy copy{
      member->subscriber.session, options.qos, options.retain_as_published, *member->group, {}};
  if (options.identifier != 0) copy.identifiers.push_back(options.identifier);
  DeliverCopy(publication, std::move(copy));
}

bool Publishing::MustQueueQos0(const LedSession& session) const {
  if (session.queues_qos0) return true;
  if (!worker_.settings.queue_qos0) return false;
  LedClient& client = session.client;
  if (session::IsReservedClientId(client.id.view())) return false;  // A bridge has its own setting.
  return !client.open || client.shard.feeder().HasUnsent(session);
}

void Publishing::DeliverCopy(session::Publication& publication, Copy&& copy) {
  LedClient& client = copy.session->client;
  const mqtt::MessageView& message = publication.message();
  QoS qos = std::min(message.qos, copy.qos);
  const bool is_deletion = qos == QoS::k0 && IsDeletionForOfflineBridge(message, *copy.session);
  const bool queued_qos0 = is_deletion || (qos == QoS::k0 && MustQueueQos0(*copy.session) &&
                                           (client.open || !IsStatistic(publication)));
  if (queued_qos0) [[unlikely]] {
    // Nothing slows a publisher of QoS 0 down, so what waits for the log needs a bound.
    if (message.qos == QoS::k0 &&
        (client.shard.proposals().is_backlogged() ||
         client.shard.body_writer().IsBacklogged(message.payload.size()))) {
      return worker_.counters.Drop(DropReason::kHandoffFull);
    }
    if (message.qos == QoS::k0 && worker_.disk_full) {
      return worker_.counters.Drop(DropReason::kDiskFull);
    }
    if (is_deletion || copy.session->queues_qos0) qos = QoS::k1;
  }
  const bool retain = message.retain && copy.retain_as_published;
  LiveTopics* const live = copy.session->feed.live.get();
  if (live != nullptr && message.retain) live->Add(message.topic, worker_.now_ms);
  LiveHold& hold = client.shard.feeder().live_hold();
  if (qos != QoS::k0 || queued_qos0) {
    if (worker_.settings.queue_qos0) ++copy.session->enqueues_in_log;
    if (copy.session->feed.holds_live) hold.Release(*copy.session);
    TargetsIn(client.shard)
        .push_back({copy.session->id, qos, retain, copy.group, std::move(copy.identifiers)});
    return;
  }
  if (!client.open) {
    worker_.counters.Drop(DropReason::kOffline);
    if (worker_.tracer.on()) [[unlikely]] {
      worker_.tracer.Tell(session::TraceStep::kDropped, client.id, message,
                          {.publisher = publication.origin().client_hash,
                           .reason = session::ToString(DropReason::kOffline)});
    }
    return;
  }
  session::Delivery delivery;
  delivery.retain = retain;
  delivery.expiry_s = message.expiry_s;
  delivery.subscription_identifiers = copy.identifiers;
  delivery.message = publication.stored();
  hold.Deliver(*copy.session, delivery);
}

void Publishing::Propose(session::Publication& publication) {
  for (const std::uint32_t number : touched_) {
    ShardTargets& of_shard = targets_[number];
    EnqueueEntry& entry = entry_;
    entry.targets.clear();
    entry.message = publication.message();
    entry.body = 0;
    BodyWriter& body_writer = of_shard.shard->body_writer();
    if (body_writer.ShouldShare(entry.message.payload.size(), of_shard.targets.size())) {
      entry.body = body_writer.Add(publication.shared_payload());
      entry.message.payload = {};
    }
    // Each entry of an outbox's message has a number of its own in its shard.
    entry.source = source_;
    entry.source.number *= kEntriesOfMessageMax;
    std::size_t bytes = 0;
    for (EnqueueEntry::Target& target : of_shard.targets) {
      bytes += kTargetBytes + target.group.size() + 4 * target.identifiers.size();
      entry.targets.push_back(std::move(target));
      if (bytes < kEntryTargetBytes) continue;
      ProposePart(*of_shard.shard, entry, publication);
      entry.targets.clear();
      if (source_.number != 0) ++entry.source.number;
      bytes = 0;
    }
    if (!entry.targets.empty()) ProposePart(*of_shard.shard, entry, publication);
    of_shard.targets.clear();
  }
  touched_.clear();
  left_over_.clear();
}

void Publishing::ProposePart(ShardLeader& shard, const EnqueueEntry& entry,
                             session::Publication& publication) {
  EnqueueProposal proposal;
  proposal.counted = worker_.settings.queue_qos0;
  proposal.waiter = waiter_;
  proposal.first = entry.targets.front().session;
  for (std::size_t i = 1; i < entry.targets.size(); ++i) {
    proposal.more.push_back(entry.targets[i].session);
  }
  if (worker_.tracer.on()) [[unlikely]] {
    proposal.traced = std::make_unique<const EnqueueProposal::Traced>(
        EnqueueProposal::Traced{publication.stored(), publication.origin().client_hash});
  }
  worker_.waiters.Await(waiter_);
  BodyWriter& body_writer = shard.body_writer();
  if (entry.body == 0 && !body_writer.is_holding()) [[likely]] {
    return shard.proposals().Add(entry, std::move(proposal), urgency_);
  }
  // G4 needs the order of a topic only. Users expect that of a publisher too, where it is known.
  const std::uint32_t publisher = publication.origin().client_hash;
  const std::array<OrderKey, 2> keys = {MakeOrderKey(OrderBy::kTopic, entry.message.topic),
                                        OrderKey(OrderBy::kPublisher, publisher)};
  body_writer.Propose(entry, entry.body, std::span(keys).first(publisher == 0 ? 1 : 2),
                      std::move(proposal));
}

}  // namespace tern::replica
