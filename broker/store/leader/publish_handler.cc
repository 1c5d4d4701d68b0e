#include "broker/store/leader/publish_handler.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/session/reserved_ids.h"
#include "broker/session/route/merge_copies.h"
#include "broker/tenancy/names.h"

namespace tern::replica {

using mqtt::QoS;
using session::DropReason;

namespace {

// So that the entry of a message has room in the log whatever the number of its targets.
constexpr std::size_t kEntryTargetBytes = std::size_t{256} << 10;
// Of one target: session, flags, counts.
constexpr std::size_t kTargetBytes = 15;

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

void PublishHandler::Publish(const request::Publish& request, const Source& source) {
  session::Publication publication(request.message->view(), request.message->shared_payload(),
                                   request.origin, context_.node.frames);
  publication.UseStored(request.message);
  const session::Ticket& ticket = request.ticket;
  const std::uint32_t waiter =
      ticket.number == 0 ? Waiters::kNobody : context_.waiters.Begin(ticket);
  Begin(waiter, source);
  const bool is_from_outbox = request.number.source != SourceId(0);
  CommitPacer* const pacer = context_.node.options.pacer;
  if (!is_from_outbox && pacer != nullptr && pacer->ShouldDelay(ticket))
    urgency_ = group::Urgency::kLazy;
  if (CanUseSlots(request)) {
    Deliver(publication, request.slots, request.stamp);
  } else if (request.recipients != nullptr) {
    MatchAndDeliver(publication, *request.recipients, is_from_outbox);
  } else {
    MatchAndDeliver(publication, {}, is_from_outbox);
  }
  End();
  context_.CountArrival(waiter);
}

// A request that was matched during this leadership has not been with an earlier leader.
bool PublishHandler::CanUseSlots(const request::Publish& request) const {
  if (request.to != session::DestinationOf(context_.shard, session::SectionName::kSelf) ||
      request.slots.empty() || request.stamp < complete_since_) {
    return false;
  }
  if (request.recipients == nullptr) return true;
  return request.number.source == SourceId(0) &&
         std::ranges::all_of(request.slots, [&](const session::SlotPick& pick) {
           return !pick.shared() ||
                  context_.lists.Pick(pick.slot, request.stamp, 0, true) != nullptr;
         });
}

void PublishHandler::MatchAndDeliver(session::Publication& publication,
                                     const Recipients& recipients, bool is_from_outbox) {
  SubscriberLists& lists = context_.lists;
  EarlierPicks& earlier = context_.earlier_picks;
  std::vector<routing::Slot> groups;
  for (const std::string& name : recipients.groups) {
    std::string text = "$share/" + name;
    const routing::Slot group = lists.SlotOf(text);
    if (std::ranges::count(earlier.NamesOf(source_), name) != 0) {
      if (!is_from_outbox) continue;
      // The first request's entry may still be held or uncommitted, and be lost with this
      // leadership. So the response waits for an entry behind it (G1).
      const OrderKey key = MakeOrderKey(OrderBy::kTopic, publication.message().topic);
      context_.waiters.Await(waiter_);
      body_writer_.Propose(
          AcknowledgeEntry{}, 0, {&key, 1},
          BarrierProposal{[this, waiter = waiter_] { context_.CountArrival(waiter); }});
    } else if (lists.HasMembers(group)) {
      groups.push_back(group);
    } else {
      LeaveOver(publication, std::move(text));
    }
  }
  std::vector<routing::Slot> skipped = earlier.Of(source_, lists);
  for (const std::string& name : recipients.skipped) {
    skipped.push_back(lists.SlotOf("$share/" + name));
  }
  if (is_from_outbox) {
    for (const std::string& name : recipients.groups) earlier.Add(source_, "$share/" + name);
  }
  const session::Publisher::Outcome outcome =
      context_.publisher.PublishShare(publication,
                                      {routing::Destination::Kind::kShard, recipients.plain, groups,
                                       recipients.every_group, skipped},
                                      {});
  if (!outcome.matched && publication.origin().is_unconfirmed) {
    context_.publisher.Drop(DropReason::kNoSubscriber, publication);
    context_.waiters.SetUnmatched(waiter_);
  }
  // What is left over, if nobody was matched.
  if (!targets_.empty()) Deliver(publication, {}, {});
}

void PublishHandler::Deliver(session::Publication& publication,
                             std::span<const session::SlotPick> slots, routing::Stamp stamp) {
  ++depth_;
  dropped_copies_ = 0;
  copies_.clear();
  ++mark_;
  const session::RetainedVersion& version = publication.origin().version;
  session::FloorTable& floors = context_.lists.floors();
  const bool has_floors = publication.message().retain && floors.Concerns(version);
  const auto is_on_publishers_node = [&, &nodes = context_.node.nodes](const LedClient& client) {
    return client.open &&
           nodes.GetNode(client.owner) == nodes.GetNode(publication.origin().connection);
  };
  const bool is_statistic = IsStatistic(publication);
  for (const session::SlotPick& pick : slots) {
    if (pick.shared()) continue;
    for (const auto& subscriber : context_.lists.Find(pick.slot, stamp)) {
      if (is_statistic && !is_on_publishers_node(subscriber.session->client)) continue;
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
  // One proposal, members of groups that were picked anew included: the shard takes each number of
  // an outbox once.
  if (--depth_ == 0) Propose(publication);
}

auth::Names PublishHandler::NamePublisher(const session::Origin& /*origin*/) {
  const SessionRecord* const record = context_.state->sessions().FindClient(publisher_);
  return {record != nullptr ? std::string_view(record->user_name) : std::string_view(), publisher_};
}

void PublishHandler::LeaveOver(const session::Publication& publication, std::string group) {
  const QoS qos = publication.message().qos;
  if (qos == QoS::k0) return context_.counters.Drop(DropReason::kSessionEnded);
  const std::string& kept = left_over_.emplace_back(std::move(group));
  targets_.push_back({SessionId(0), qos, false, kept, {}});
}

// A will has no connection, and its client may have another one by now, or none.
bool PublishHandler::IsOf(const session::Publication& publication, const LedClient& client) const {
  if (!publisher_.empty()) return client.id.view() == publisher_;
  const net::ConnectionHandle connection = publication.origin().connection;
  return connection && connection == client.owner;
}

void PublishHandler::Collect(const session::Publication& publication,
                             const SubscriberLists::Subscriber& subscriber) {
  LedSession& session = *subscriber.session;
  const session::SubscriptionOptions& options = subscriber.options;
  if (options.no_local && IsOf(publication, session.client)) return;  // [MQTT-3.8.3-3]
  const bool per_identifier = context_.settings.copy_per_subscription_id;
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

void PublishHandler::DeliverToMember(session::Publication& publication, session::SlotPick pick,
                                     routing::Stamp stamp) {
  const bool connected = (pick.member & session::SlotPick::kOffline) == 0;
  const std::uint32_t ordinal = pick.member & ~session::SlotPick::kOffline;
  const std::string_view topic = publication.message().topic;
  const auto pick_reader = [&](session::Readers readers) {
    return context_.lists.PickReader(pick.slot, stamp, ordinal, connected, topic, readers);
  };
  const auto* member = pick_reader(session::Readers::kActive);
  if (member == nullptr) {
    // A message that no member may read is dropped, and counted, like any other at its delivery.
    member = context_.lists.Pick(pick.slot, stamp, ordinal, connected);
    if (member != nullptr && context_.publisher.HasReader(pick.slot, topic)) {
      return LeaveOver(publication, *member->group);
    }
    if (const auto* locked_out = pick_reader(session::Readers::kLockedOutToo)) member = locked_out;
  }
  if (member == nullptr) {
    auto outcome =
        context_.publisher.PublishToGroup(publication, pick.slot, context_.TicketOf(waiter_));
    for (; outcome.awaited > 0; --outcome.awaited) context_.waiters.Await(waiter_);
    return;
  }
  const session::SubscriptionOptions& options = member->subscriber.options;
  Copy copy{
      member->subscriber.session, options.qos, options.retain_as_published, *member->group, {}};
  if (options.identifier != 0) copy.identifiers.push_back(options.identifier);
  DeliverCopy(publication, std::move(copy));
}

bool PublishHandler::MustQueueQos0(const LedSession& session) const {
  if (session.queues_qos0) return true;
  if (!context_.settings.queue_qos0) return false;
  LedClient& client = session.client;
  if (session::IsReservedClientId(client.id.view())) return false;  // A bridge has its own setting.
  return !client.open || dispatcher_.HasUnsent(session);
}

void PublishHandler::DeliverCopy(session::Publication& publication, Copy&& copy) {
  LedClient& client = copy.session->client;
  const mqtt::MessageView& message = publication.message();
  QoS qos = std::min(message.qos, copy.qos);
  const bool is_deletion = qos == QoS::k0 && IsDeletionForOfflineBridge(message, *copy.session);
  const bool queued_qos0 = is_deletion || (qos == QoS::k0 && MustQueueQos0(*copy.session) &&
                                           (client.open || !IsStatistic(publication)));
  if (queued_qos0) [[unlikely]] {
    // Nothing slows a publisher of QoS 0 down, so what waits for the log needs a bound.
    if (message.qos == QoS::k0 &&
        (proposals_.is_backlogged() || body_writer_.IsBacklogged(message.payload.size()))) {
      return DropCopy(client, DropReason::kHandoffFull, publication);
    }
    if (message.qos == QoS::k0 && context_.node.is_disk_full) {
      return DropCopy(client, DropReason::kDiskFull, publication);
    }
    if (is_deletion || copy.session->queues_qos0) qos = QoS::k1;
  }
  if ((qos != QoS::k0 || queued_qos0) && context_.node.full_tenants.ForbidsCopy(message)) {
    return DropCopy(client, DropReason::kTenantFull, publication);
  }
  const bool retain = message.retain && copy.retain_as_published;
  LiveTopics* const live = copy.session->feed.live.get();
  if (live != nullptr && message.retain) live->Add(message.topic, context_.now_ms);
  LiveHold& hold = dispatcher_.live_hold();
  if (qos != QoS::k0 || queued_qos0) {
    if (context_.settings.queue_qos0) ++copy.session->enqueues_in_log;
    if (copy.session->feed.holds_live) hold.Release(*copy.session);
    const bool is_charged = context_.node.shared.ledger.has_tenants() &&
                            context_.node.format >= life::kChargesTenants &&
                            tenancy::HasPrefix(message.topic) &&
                            !tenancy::HasPrefix(client.id.view());
    targets_.push_back(
        {copy.session->id, qos, retain, copy.group, std::move(copy.identifiers), is_charged});
    return;
  }
  if (!client.open) return DropCopy(client, DropReason::kOffline, publication);
  session::Delivery delivery;
  delivery.retain = retain;
  delivery.expiry_s = message.expiry_s;
  delivery.subscription_identifiers = copy.identifiers;
  delivery.message = publication.stored();
  hold.Deliver(*copy.session, delivery);
}

void PublishHandler::DropCopy(const LedClient& client, DropReason reason,
                              const session::Publication& publication) {
  context_.counters.Drop(reason);
  // A broadcast to a sleeping fleet would only churn the history.
  constexpr std::uint32_t kRecordedDropsMax = 32;
  if (++dropped_copies_ <= kRecordedDropsMax) {
    context_.RecordDrop(client.id.view(), reason, publication.message().topic);
  }
  if (!context_.tracer.on()) [[likely]]
    return;
  context_.tracer.Tell(
      session::TraceStep::kDropped, client.id, publication.message(),
      {.publisher = publication.origin().client_hash, .reason = session::ToString(reason)});
}

void PublishHandler::Propose(session::Publication& publication) {
  if (targets_.empty()) return;
  EnqueueEntry& entry = entry_;
  entry.targets.clear();
  entry.message = publication.message();
  entry.body = 0;
  if (body_writer_.ShouldShare(entry.message.payload.size(), targets_.size())) {
    entry.body = body_writer_.Add(publication.shared_payload());
    entry.message.payload = {};
  }
  // Each entry of a numbered message has a number of its own.
  entry.source = source_;
  entry.source.number *= kEntriesOfMessageMax;
  if (targets_.size() == 1) entry.targets.swap(targets_);
  std::size_t bytes = 0;
  for (EnqueueEntry::Target& target : targets_) {
    bytes += kTargetBytes + target.group.size() + 4 * target.identifiers.size();
    entry.targets.push_back(std::move(target));
    if (bytes < kEntryTargetBytes) continue;
    ProposePart(entry, publication);
    entry.targets.clear();
    if (source_.number != 0) ++entry.source.number;
    bytes = 0;
  }
  if (!entry.targets.empty()) ProposePart(entry, publication);
  targets_.clear();
  if (!left_over_.empty()) left_over_.clear();
}

void PublishHandler::ProposePart(const EnqueueEntry& entry, session::Publication& publication) {
  EnqueueProposal proposal;
  proposal.counted = context_.settings.queue_qos0;
  proposal.waiter = waiter_;
  // The publisher's window bounds these; nothing bounds QoS 0.
  if (waiter_ != Waiters::kNobody && entry.body == 0 &&
      entry.message.payload.size() <= mqtt::kInlinePayloadMax) {
    proposal.message = publication.stored();
  }
  proposal.first = entry.targets.front().session;
  for (std::size_t i = 1; i < entry.targets.size(); ++i) {
    proposal.more.push_back(entry.targets[i].session);
  }
  if (context_.tracer.on()) [[unlikely]] {
    proposal.traced = std::make_unique<const EnqueueProposal::Traced>(
        EnqueueProposal::Traced{publication.stored(), publication.origin().client_hash});
  }
  context_.waiters.Await(waiter_);
  if (entry.body == 0 && !body_writer_.is_holding()) [[likely]] {
    return proposals_.Add(entry, std::move(proposal), urgency_);
  }
  // G4 needs the order of a topic only. Users expect that of a publisher too, where it is known.
  const std::uint32_t publisher = publication.origin().client_hash;
  const std::array<OrderKey, 2> keys = {MakeOrderKey(OrderBy::kTopic, entry.message.topic),
                                        OrderKey(OrderBy::kPublisher, publisher)};
  body_writer_.Propose(entry, entry.body, std::span(keys).first(publisher == 0 ? 1 : 2),
                       std::move(proposal));
}

}  // namespace tern::replica
