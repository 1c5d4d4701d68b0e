#include "tests/model/memory_store.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/session/subscribe/replay_limits.h"
#include "storage/base/check.h"

namespace tern::replica {

namespace {

using mqtt::QoS;
using mqtt::Reason;
using session::DropReason;

constexpr std::int64_t kNever = INT64_MAX;
constexpr std::int64_t kRetainedSweepMs = 60'000;
constexpr std::int64_t kProbeMs = 3000;
// Retained messages that a new subscription puts into the queue at once.
constexpr std::uint32_t kReplayPage = 64;

}  // namespace

MemoryStore::MemoryStore(const Environment& environment)
    : environment_(environment),
      retained_({environment.settings.retain_max_messages, environment.settings.retain_max_bytes}) {
}

MemoryStore::~MemoryStore() = default;

// ---- Who is connected -------------------------------------------------------------------------

MemoryStore::Client& MemoryStore::FindOrMake(const SharedText& id) {
  auto found = clients_.find(id.view());
  if (found == clients_.end()) found = clients_.emplace(id).first;
  // The set looks at the identifier, which is const; all else may change.
  return const_cast<Client&>(*found);
}

void MemoryStore::Claim(session::ClaimRequest request) {
  Client* client = &FindOrMake(request.client_id);
  if (!client->owner) {
    Grant(*client, std::move(request));
    return;
  }
  if (const auto older_claim = waiting_.find(client); older_claim != waiting_.end()) {
    // Of several that wait the newest wins; the others are taken over before they began.
    const net::ConnectionHandle older = older_claim->second.connection;
    owners_.erase(older);
    environment_.events.OnTakenOver(older);
  } else {
    environment_.events.OnTakenOver(client->owner);
  }
  owners_[request.connection] = client;
  waiting_.insert_or_assign(client, std::move(request));
}

void MemoryStore::Grant(Client& client, session::ClaimRequest request) {
  ClearDeadline(client);
  // Somebody else's session is not resumed: its queue and subscriptions are not for this user.
  const bool ends_session = request.clean_start || (client.session != nullptr &&
                                                    client.session->user_name != request.user_name);
  if (client.will != nullptr) {
    // A will that was still to come: a clean start ends the session and publishes it, a resume in
    // time cancels it [MQTT-3.1.3-9].
    if (ends_session || client.session == nullptr) {
      PublishWill(client);
    } else {
      client.will.reset();
    }
  }
  if (ends_session && client.session != nullptr) EndSession(client);
  session::ClaimAnswer answer;
  answer.session_present = client.session != nullptr;
  if (client.session == nullptr && request.expiry_s > 0) {
    client.session = std::make_unique<DurableSession>();
    client.session->user_name = request.user_name;
    store_counters_.sessions.Add(1);
  }
  answer.durable = client.session != nullptr;
  if (answer.durable) answer.unreleased = client.session->received.ids();
  client.owner = request.connection;
  if (request.will) {
    client.will = std::make_unique<ScheduledWill>(ScheduledWill{std::move(*request.will)});
  }
  owners_[request.connection] = &client;
  environment_.events.OnClaimed(request.connection, answer);
  if (client.session == nullptr) return;

  client.session->expiry_s = request.expiry_s;
  client.session->window = request.window;
  client.session->expires_at_ms = kNever;
  client.session->queue.Rewind();
  if (client.session->queue.is_stuck()) client.session->probed_until_ms = now_ms_ + kProbeMs;
  SetMembersConnected(client, true);
  Feed(client);
}

void MemoryStore::End(const session::EndRequest& request) {
  if (const auto found = owners_.find(request.connection); found != owners_.end()) {
    Client* client = found->second;
    const auto claim = waiting_.find(client);
    if (client->owner == request.connection) {
      owners_.erase(request.connection);
      EndOwner(*client, request);
    } else if (claim != waiting_.end() && claim->second.connection == request.connection) {
      owners_.erase(request.connection);
      waiting_.erase(claim);
    }
  }
  environment_.events.OnEnded(request.connection);
}

void MemoryStore::EndOwner(Client& client, const session::EndRequest& request) {
  client.owner = {};
  if (client.session != nullptr) {
    DurableSession& session = *client.session;
    if (request.expiry_s) session.expiry_s = *request.expiry_s;
    session.queue.EndConnection(request.sent_up_to);
    session.probed_until_ms = kNever;
    environment_.counters.Drop(DropReason::kOffline, std::exchange(session.held, {}).size());
    session.holds_live = false;
    if (session.expiry_s != mqtt::kSessionNeverExpires) {
      session.expires_at_ms = now_ms_ + std::int64_t{session.expiry_s} * 1000;
    }
    SetMembersConnected(client, false);
  }
  if (client.will != nullptr && !request.publish_will) client.will.reset();
  if (client.will != nullptr) {
    // After the delay or with the end of the session, whichever comes first (section 3.1.3.2.2).
    const std::uint32_t kept_s = client.session != nullptr ? client.session->expiry_s : 0;
    const std::uint32_t delay_s = std::min(client.will->will.delay_s, kept_s);
    client.will->at_ms = now_ms_ + std::int64_t{delay_s} * 1000;
    if (delay_s == 0) PublishWill(client);
  }
  if (client.session != nullptr && client.session->expiry_s == 0) EndSession(client);

  if (auto claim = waiting_.extract(&client)) {
    Grant(client, std::move(claim.mapped()));
    return;
  }
  SetDeadline(client);
  EraseIfIdle(client);
}

void MemoryStore::EndSession(Client& client) {
  DurableSession& session = *client.session;
  const bool connected = static_cast<bool>(client.owner);
  TERN_CHECK(!connected, "a session ends only after its connection");
  // Taken out first, so that what goes on to other members of a group does not come back.
  for (auto& [text, subscription] : session.subscriptions) RemoveSubscription(subscription);
  store_counters_.subscriptions.Add(-static_cast<std::int64_t>(session.subscriptions.size()));
  store_counters_.sessions.Add(-1);
  store_counters_.queued.Add(-static_cast<std::int64_t>(session.queue.size()));
  const auto ended = std::move(client.session);
  for (const QueueEntry& entry : ended->queue.entries()) {
    if (!entry.message) continue;
    if (!entry.group) {
      environment_.counters.Drop(DropReason::kSessionEnded);
      continue;
    }
    session::Publication publication(entry.message->view(), entry.message->shared_payload(), {},
                                     environment_.frames);
    environment_.publisher.PublishToGroup(publication, *entry.group);
  }
}

void MemoryStore::EraseIfIdle(Client& client) {
  if (client.owner || client.session != nullptr || client.will != nullptr) return;
  ClearDeadline(client);
  clients_.erase(clients_.find(client.id.view()));
}

MemoryStore::Client* MemoryStore::OwnerOf(net::ConnectionHandle connection) {
  const auto found = owners_.find(connection);
  return found != owners_.end() && found->second->owner == connection ? found->second : nullptr;
}

MemoryStore::Client* MemoryStore::DurableOwnerOf(net::ConnectionHandle connection) {
  Client* client = OwnerOf(connection);
  return client != nullptr && client->session != nullptr ? client : nullptr;
}

// ---- Time ---------------------------------------------------------------------------------------

void MemoryStore::Advance(std::int64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  for (const Client& client : clients_) {
    DurableSession* session = client.session.get();
    if (session != nullptr && session->probed_until_ms <= now_ms_) {
      session->probed_until_ms = kNever;
      Feed(const_cast<Client&>(client));
    }
    if (session == nullptr || session->held.empty() || session->held_until_ms > now_ms_) continue;
    ReleaseHeld(const_cast<Client&>(client));
  }
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms_) {
    Client& client = *deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    if (client.will != nullptr && client.will->at_ms <= now_ms_) PublishWill(client);
    if (client.session != nullptr && client.session->expires_at_ms <= now_ms_) {
      if (client.will != nullptr) PublishWill(client);
      EndSession(client);
      store_counters_.sessions_expired.Add();
    }
    SetDeadline(client);
    EraseIfIdle(client);
  }
  if (now_ms_ - retained_sweep_ms_ >= kRetainedSweepMs) {
    retained_sweep_ms_ = now_ms_;
    retained_.Expire(now_ms_);
    store_counters_.retained.Set(static_cast<std::int64_t>(retained_.messages()));
    store_counters_.retained_bytes.Set(static_cast<std::int64_t>(retained_.bytes()));
  }
}

std::optional<std::int64_t> MemoryStore::NextDeadline() const {
  std::int64_t next = deadlines_.empty() ? kNever : deadlines_.begin()->first;
  for (const Client& client : clients_) {
    if (client.session == nullptr) continue;
    next = std::min(next, client.session->probed_until_ms);
    if (!client.session->held.empty()) next = std::min(next, client.session->held_until_ms);
  }
  return next == kNever ? std::nullopt : std::optional(next);
}

std::int64_t MemoryStore::DeadlineOf(const Client& client) {
  if (client.owner) return kNever;
  const std::int64_t will = client.will != nullptr ? client.will->at_ms : kNever;
  const std::int64_t session = client.session != nullptr ? client.session->expires_at_ms : kNever;
  return std::min(will, session);
}

void MemoryStore::SetDeadline(Client& client) {
  if (const std::int64_t at = DeadlineOf(client); at != kNever) deadlines_.emplace(at, &client);
}

void MemoryStore::ClearDeadline(Client& client) {
  deadlines_.erase({DeadlineOf(client), &client});
}

// ---- What the store publishes itself -----------------------------------------------------------

void MemoryStore::PublishWill(Client& client) {
  const auto scheduled = std::move(client.will);
  const session::Will& will = scheduled->will;
  if (!MayPublish(will)) {
    environment_.counters.Drop(DropReason::kNotAuthorized);
    return;
  }
  store_counters_.wills_published.Add();
  PublishMessage(client, will.message->view(), will.message->shared_payload(), {});
}

bool MemoryStore::MayPublish(const session::Will& will) const {
  if (gate_ == nullptr || will.owner == nullptr) return true;
  return gate_->StillKnows(*will.owner) &&
         gate_->Authorize(*will.owner, auth::Action::kPublish, will.message->view().topic);
}

void MemoryStore::PublishMessage(const Client& publisher, const mqtt::MessageView& message,
                                 const SharedBytes& shared_payload, const session::Origin& origin) {
  if (message.retain && environment_.settings.retain_available) {
    SetRetained(message, shared_payload, {});
  }
  mqtt::MessageView live = message;
  live.publisher = {};
  session::Publication publication(live, shared_payload, origin, environment_.frames);
  const Client* const outer = std::exchange(publisher_, &publisher);
  environment_.publisher.Publish(publication, {});
  publisher_ = outer;
}

// ---- Subscriptions -----------------------------------------------------------------------------

void MemoryStore::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  Client* client = DurableOwnerOf(connection);
  if (client == nullptr) return;
  std::vector<Reason> codes;
  codes.reserve(subscriptions.size());
  for (session::Subscription& asked : subscriptions) {
    codes.push_back(AddSubscription(*client, std::move(asked)));
  }
  environment_.events.OnSubscribed(connection, codes);
  FillFromReplay(*client);
}

Reason MemoryStore::AddSubscription(Client& client, session::Subscription&& asked) {
  DurableSession& session = *client.session;
  const auto granted = static_cast<Reason>(asked.options.qos);
  const auto found = session.subscriptions.find(asked.text);
  const bool existed = found != session.subscriptions.end();
  if (existed) {
    // Replaced in place: no message is missed or repeated by it [MQTT-3.8.4-3].
    found->second.asked.options = asked.options;
  } else {
    if (session.subscriptions.size() >= environment_.settings.max_subscriptions) {
      return Reason::kQuotaExceeded;
    }
    const auto change = asked.shared()
                            ? routing::Change::Shared(asked.share_name, asked.filter, kSelf, 1, 1)
                            : routing::Change::Add(asked.filter, kSelf);
    const auto placed = environment_.index.Apply(change);
    if (placed.status != routing::ChangeStatus::kDone) return Reason::kQuotaExceeded;
    StoredSubscription& stored = session.subscriptions[asked.text];
    stored.asked = asked;
    stored.slot = placed.slot;
    const Subscriber entry{&client, &stored};
    if (asked.shared()) {
      const auto counts = members_.Add(placed.slot, placed.birth, entry, true,
                                       [](Subscriber& moved, std::uint32_t position) {
                                         moved.subscription->position = position;
                                       });
      environment_.index.Apply(routing::Change::Shared(asked.share_name, asked.filter, kSelf,
                                                       counts.connected, counts.total));
    } else {
      stored.position = subscribers_.Add(placed.slot, placed.birth, entry).position;
    }
    store_counters_.subscriptions.Add(1);
  }
  const auto handling = asked.options.retain_handling;
  if (handling != session::RetainHandling::kDoNotSend && !asked.shared() &&
      environment_.settings.retain_available) {
    session.holds_live = true;
  }
  const bool wants_retained = handling == session::RetainHandling::kSend ||
                              (handling == session::RetainHandling::kSendIfNew && !existed);
  if (wants_retained && !asked.shared() && environment_.settings.retain_available) {
    session.CancelReplay(asked.filter);
    session.replays.push_back({asked.filter, asked.options, {}});
  }
  return granted;
}

void MemoryStore::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  Client* client = DurableOwnerOf(connection);
  if (client == nullptr) return;
  ReleaseHeld(*client);
  std::vector<Reason> codes;
  codes.reserve(filters.size());
  for (const std::string& filter : filters) {
    const auto found = client->session->subscriptions.find(filter);
    if (found == client->session->subscriptions.end()) {
      codes.push_back(Reason::kNoSubscriptionExisted);
      continue;
    }
    RemoveSubscription(found->second);
    client->session->CancelReplay(filter);
    client->session->subscriptions.erase(found);
    store_counters_.subscriptions.Add(-1);
    codes.push_back(Reason::kSuccess);
  }
  environment_.events.OnUnsubscribed(connection, codes);
}

void MemoryStore::RemoveSubscription(StoredSubscription& subscription) {
  const auto moved = [](Subscriber& entry, std::uint32_t position) {
    entry.subscription->position = position;
  };
  const session::Subscription& asked = subscription.asked;
  if (asked.shared()) {
    const auto counts = members_.Remove(subscription.slot, subscription.position, moved);
    environment_.index.Apply(routing::Change::Shared(asked.share_name, asked.filter, kSelf,
                                                     counts.connected, counts.total));
  } else if (subscribers_.Remove(subscription.slot, subscription.position, moved)) {
    environment_.index.Apply(routing::Change::Remove(asked.filter, kSelf));
  }
}

void MemoryStore::SetMembersConnected(Client& client, bool connected) {
  for (auto& [text, subscription] : client.session->subscriptions) {
    const session::Subscription& asked = subscription.asked;
    if (!asked.shared()) continue;
    const auto counts = members_.SetConnected(
        subscription.slot, subscription.position, connected,
        [](Subscriber& moved, std::uint32_t position) { moved.subscription->position = position; });
    environment_.index.Apply(routing::Change::Shared(asked.share_name, asked.filter, kSelf,
                                                     counts.connected, counts.total));
  }
}

// ---- Messages ----------------------------------------------------------------------------------

void MemoryStore::Publish(routing::Destination shard, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload, const session::Origin& origin,
                          std::span<const session::SlotPick> slots,
                          std::span<const std::string> /*skipped*/, routing::Stamp stamp,
                          session::Ticket ticket) {
  TERN_CHECK(shard == kSelf, "a message reaches the shard that it is for");
  session::Publication publication(message, shared_payload, origin, environment_.frames);
  Deliver(publication, slots, stamp);
  if (ticket.number != 0) environment_.events.OnPublished(ticket, true);
}

void MemoryStore::Deliver(session::Publication& publication,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp) {
  copies_.clear();
  ++mark_;
  for (const session::SlotPick& pick : slots) {
    if (pick.shared()) continue;
    for (const Subscriber& subscriber : subscribers_.Find(pick.slot, stamp)) {
      Collect(publication, subscriber);
    }
  }
  for (Copy& copy : copies_) DeliverCopy(publication, std::move(copy), {});
  for (const session::SlotPick& pick : slots) {
    if (pick.shared()) DeliverToMember(publication, pick, stamp);
  }
}

void MemoryStore::Collect(const session::Publication& publication, const Subscriber& subscriber) {
  Client& client = *subscriber.client;
  const session::SubscriptionOptions& options = subscriber.subscription->asked.options;
  const bool own = publisher_ != nullptr ? publisher_ == &client
                                         : publication.origin().connection == client.owner;
  if (options.no_local && own) return;
  DurableSession& session = *client.session;
  if (session.merge_mark != mark_) {
    session.merge_mark = mark_;
    session.merge_place = static_cast<std::uint32_t>(copies_.size());
    copies_.push_back({&client, QoS::k0, false, {}});
  }
  Copy& copy = copies_[session.merge_place];
  copy.qos = std::max(copy.qos, options.qos);
  copy.retain_as_published |= options.retain_as_published;
  if (options.identifier != 0) copy.identifiers.push_back(options.identifier);
}

void MemoryStore::DeliverToMember(session::Publication& publication, session::SlotPick pick,
                                  routing::Stamp stamp) {
  const bool connected = (pick.member & session::SlotPick::kOffline) == 0;
  const std::uint32_t ordinal = pick.member & ~session::SlotPick::kOffline;
  const Subscriber* member = members_.Pick(pick.slot, stamp, ordinal, connected);
  if (member == nullptr) {
    environment_.publisher.PublishToGroup(publication, pick.slot);
    return;
  }
  const session::SubscriptionOptions& options = member->subscription->asked.options;
  Copy copy{member->client, options.qos, options.retain_as_published, {}};
  if (options.identifier != 0) copy.identifiers.push_back(options.identifier);
  DeliverCopy(publication, std::move(copy), {pick.slot, false});
}

void MemoryStore::DeliverCopy(session::Publication& publication, Copy copy,
                              const CopyOrigin& from) {
  Client& client = *copy.client;
  const mqtt::MessageView& message = publication.message();
  const QoS qos = std::min(message.qos, copy.qos);
  const bool retain = message.retain && copy.retain_as_published;
  if (qos == QoS::k0 && !from.replay) {
    if (!client.owner) {
      environment_.counters.Drop(DropReason::kOffline);
      return;
    }
    session::Delivery delivery;
    delivery.retain = retain;
    delivery.expiry_s = message.expiry_s;
    delivery.subscription_identifiers = copy.identifiers;
    delivery.message = publication.stored();
    DurableSession& session = *client.session;
    if (!session.holds_live) return environment_.events.OnDelivery(client.owner, delivery);
    if (session.held.empty()) session.held_until_ms = now_ms_ + session::kHeldMsMax;
    session.held.emplace_back(delivery, copy.identifiers);
    std::size_t bytes = 0;
    for (const auto& held : session.held) bytes += held.first.message->cost();
    if (session.held.size() > session::kHeldMessagesMax || bytes > session::kHeldBytesMax) {
      ReleaseHeld(client);
    }
    return;
  }
  if (!from.replay) ReleaseHeld(client);
  QueueEntry entry;
  entry.message = publication.stored();
  entry.subscription_identifiers = std::move(copy.identifiers);
  entry.qos = qos;
  entry.retain = retain;
  entry.group = from.group;
  if (message.expiry_s != mqtt::kNoExpiry) {
    entry.expires_at_ms = now_ms_ + std::int64_t{message.expiry_s} * 1000;
  }
  const auto pushed = client.session->queue.Push(std::move(entry), Limits());
  const std::uint64_t lost = pushed.dropped + (pushed.queued ? 0 : 1);
  if (lost > 0) environment_.counters.Drop(DropReason::kQueueFull, lost);
  store_counters_.queued.Add((pushed.queued ? 1 : 0) - static_cast<std::int64_t>(pushed.dropped));
  if (client.owner) Feed(client);
}

void MemoryStore::Feed(Client& client) {
  DurableSession& session = *client.session;
  std::uint64_t expired = 0;
  const std::uint32_t window = session.probed_until_ms == kNever ? session.window : 1;
  while (const auto step = session.queue.Next(now_ms_, window, expired)) {
    const QueueEntry& entry = *step->entry;
    if (step->release) {
      environment_.events.OnRelease(client.owner, entry.sequence);
      continue;
    }
    session::Delivery delivery;
    delivery.sequence = entry.sequence;
    delivery.qos = entry.qos;
    delivery.duplicate = step->duplicate && entry.qos != mqtt::QoS::k0;  // [MQTT-3.3.1-2]
    delivery.retain = entry.retain;
    if (entry.expires_at_ms != kNever) {
      // What was sent in time keeps its place even when its time is over: at least one second.
      const std::int64_t left_ms = std::max<std::int64_t>(entry.expires_at_ms - now_ms_, 1);
      delivery.expiry_s = static_cast<std::uint32_t>((left_ms + 999) / 1000);
    }
    delivery.subscription_identifiers = entry.subscription_identifiers;
    delivery.message = entry.message;
    environment_.events.OnDelivery(client.owner, delivery);
  }
  if (expired > 0) {
    environment_.counters.Drop(DropReason::kExpired, expired);
    store_counters_.queued.Add(-static_cast<std::int64_t>(expired));
  }
  FillFromReplay(client);
}

void MemoryStore::FillFromReplay(Client& client) {
  if (filling_) return;
  filling_ = true;
  DurableSession& session = *client.session;
  // A page at a time, while the client takes what there is: a slow one costs one page.
  while (!session.replays.empty() && session.queue.is_all_sent() && client.owner) {
    StoredReplay& replay = session.replays.front();
    const session::SubscriptionOptions options = replay.options;
    RetainedStore::Page page = retained_.Scan(replay.filter, replay.cursor, kReplayPage, now_ms_);
    if (page.next) {
      replay.cursor = std::move(*page.next);
    } else {
      session.replays.pop_front();
    }
    for (const session::MessageRef& message : page.messages) {
      mqtt::MessageView view = message->view();
      const auto updates_it = [&view](const auto& held) {
        return held.first.message->view().retain && held.first.message->view().topic == view.topic;
      };
      if (std::ranges::any_of(session.held, updates_it)) continue;
      session::Publication publication(view, message->shared_payload(), {}, environment_.frames);
      view.retain = true;
      Copy copy{&client, options.qos, true, {}};
      if (options.identifier != 0) copy.identifiers.push_back(options.identifier);
      DeliverCopy(publication, std::move(copy), {std::nullopt, true});
    }
  }
  filling_ = false;
  if (session.replays.empty() && session.queue.is_all_sent()) ReleaseHeld(client);
}

void MemoryStore::ReleaseHeld(Client& client) {
  client.session->holds_live = false;
  for (auto& [delivery, identifiers] : std::exchange(client.session->held, {})) {
    delivery.subscription_identifiers = identifiers;
    environment_.events.OnDelivery(client.owner, delivery);
  }
}

QueueLimits MemoryStore::Limits() const {
  const config::Mqtt& settings = environment_.settings;
  return {settings.max_queued_messages, settings.max_queued_bytes, settings.queue_full};
}

void MemoryStore::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  Client* client = DurableOwnerOf(connection);
  if (client == nullptr) return;
  if (client->session->queue.Finish(sequence)) store_counters_.queued.Add(-1);
  Feed(*client);
}

void MemoryStore::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  Client* client = DurableOwnerOf(connection);
  if (client == nullptr || !client->session->queue.Receive(sequence)) return;
  environment_.events.OnRelease(connection, sequence);
}

void MemoryStore::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                              const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  Client* client = DurableOwnerOf(origin.connection);
  if (client == nullptr) return;
  if (client->session->received.Insert(packet_id)) {
    PublishMessage(*client, message, shared_payload, origin);
  }
  environment_.events.OnPublished(ticket, true);
}

void MemoryStore::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  Client* client = DurableOwnerOf(connection);
  if (client == nullptr) return;
  const bool known = client->session->received.Erase(packet_id);
  environment_.events.OnQos2Released(connection, packet_id,
                                     known ? Reason::kSuccess : Reason::kPacketIdentifierNotFound);
}

// ---- Retained messages -------------------------------------------------------------------------

void MemoryStore::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  const Reason reason = retained_.Show(message, shared_payload, now_ms_);
  static_cast<void>(retained_.TakeUnlogged());  // This store has no log.
  if (reason != Reason::kSuccess && ticket.number == 0) {
    environment_.counters.Drop(DropReason::kQuota);
  }
  store_counters_.retained.Set(static_cast<std::int64_t>(retained_.messages()));
  store_counters_.retained_bytes.Set(static_cast<std::int64_t>(retained_.bytes()));
  if (ticket.number != 0) environment_.events.OnRetainedSet(ticket, reason);
}

void MemoryStore::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                               std::string_view filter, std::string_view cursor,
                               std::uint32_t count, const session::RetainedFloor& /*floor*/) {
  const RetainedStore::Page page = retained_.Scan(filter, cursor, count, now_ms_);
  environment_.events.OnRetainedPage(connection, scan, page.messages, page.next);
}

}  // namespace tern::replica
