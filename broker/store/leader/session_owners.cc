#include "broker/store/leader/session_owners.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/store/state/will_owner.h"
#include "broker/streams/subscription.h"
#include "storage/base/check.h"

namespace tern::replica {

namespace {

// Outbox items that may precede the connected event of a client that gets its CONNACK. Without
// this backpressure, clients that reconnect in a loop would outrun the outbox (G9).
constexpr std::uint64_t kPresenceBacklogMax = 256;

// The records of a large shard are all cache misses. Those of a few records overlap if they are
// requested together. Returns the end of the prefetched ones. Flattened, because g++ drops a
// call that only prefetches.
template <typename Iterator>
[[gnu::flatten]] Iterator PrefetchRecords(Iterator first, Iterator end) {
  constexpr int kRecordsAhead = 32;
  constexpr std::size_t kCacheLineBytes = 64;
  Iterator last = first;
  for (int count = 0; count < kRecordsAhead && last != end; ++count, ++last) {
    __builtin_prefetch(last->first.data());
    for (std::size_t offset = 0; offset < sizeof(SessionRecord); offset += kCacheLineBytes) {
      __builtin_prefetch(reinterpret_cast<const char*>(last->second.get()) + offset);
    }
  }
  for (; first != last; ++first) first->second->subscriptions.PrefetchFirst();
  return last;
}

// Null if there are none.
auto ListStreamSubscriptions(const Shard& shard, const SessionRecord& record) {
  std::shared_ptr<std::vector<session::StreamSubscription>> list;
  const auto& all = record.subscriptions;
  for (auto each = all.UpperBound("$"); each != all.end(); ++each) {
    const auto [text, kept] = *each;
    if (!text.starts_with('$')) break;
    if (!streams::MayNameStream(text)) continue;
    if (list == nullptr) list = std::make_shared<std::vector<session::StreamSubscription>>();
    list->push_back(
        {std::string(text), kept.options, shard.streams().FindPositions(record.id, text)});
  }
  return list;
}

// The session of an anonymous client is nobody's.
bool BelongsToOtherUser(const LedClient& client, std::uint64_t user) {
  const std::uint64_t next =
      client.waiting != nullptr ? HashUserName(client.waiting->user_name) : 0;
  return (client.user != 0 && client.user != user) || (next != 0 && next != user);
}

}  // namespace

std::uint64_t SessionOwners::GetWallTimeMs() const {
  if (!has_presence_) return 0;
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  return static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(now.count(), 1, static_cast<std::int64_t>(kWallTimeMsMax)));
}

void SessionOwners::Claim(session::ClaimRequest request) {
  LedClient& client = clients_.FindOrAdd(request.client_id);
  if (request.protects_sessions && BelongsToOtherUser(client, HashUserName(request.user_name))) {
    return context_.events.OnClaimed(request.connection, {.belongs_to_other_user = true});
  }
  const bool needs_connection = request.must_take_over && !client.owner;
  const bool needs_session = request.must_find_session && client.session == nullptr;
  if (needs_connection || needs_session) {
    context_.events.OnClaimed(
        request.connection, {.needs_connection = needs_connection, .needs_session = needs_session});
    return EraseIfIdle(client);
  }
  if (!client.owner) {
    Begin(client, std::move(request));
    return;
  }
  const net::ConnectionHandle holder =
      client.waiting != nullptr ? client.waiting->connection : client.owner;
  if (request.bridge && !request.clean_start && holder.reactor() != request.connection.reactor()) {
    return RefuseBridge(client, request.connection);
  }
  if (client.waiting != nullptr) {
    // Of several that wait the newest wins; the others are taken over before they began.
    const net::ConnectionHandle older = client.waiting->connection;
    context_.owners.Clear(older);
    context_.events.OnTakenOver(older);
  } else {
    context_.events.OnTakenOver(client.owner);
  }
  context_.owners.Set(request.connection, client);
  client.waiting = std::make_unique<session::ClaimRequest>(std::move(request));
}

void SessionOwners::RefuseBridge(const LedClient& client, net::ConnectionHandle connection) {
  const SessionRecord* record = context_.state->sessions().FindClient(client.id);
  const bool known = client.open && record != nullptr && record->bridge != nullptr;
  session::ClaimAnswer answer;
  answer.runner_definition = known ? record->bridge->claim().definition : 0;
  context_.events.OnClaimed(connection, answer);
}

void SessionOwners::LogReplacedSession(const LedClient& client, std::string_view new_user) {
  const SessionRecord* record = context_.state->sessions().FindClient(client.id);
  if (record == nullptr || !record->durable || record->user_name == new_user) return;
  // Messages of shared groups go to other members.
  const auto lost = std::ranges::count_if(record->queue.messages(), [](const QueuedMessage& each) {
    return !each.received && !each.grouped;
  });
  context_.limit_log.RecordReplacedSession(client.id.view(), record->user_name, new_user, lost,
                                           context_.now_ms);
}

void SessionOwners::Begin(LedClient& client, session::ClaimRequest request) {
  const std::uint64_t user = HashUserName(request.user_name);
  if (std::exchange(client.user, user) != user) LogReplacedSession(client, request.user_name);
  client.owner = request.connection;
  context_.owners.Set(request.connection, client);
  client.recorded = request.expiry_s > 0 || request.will || request.presence ||
                    client.session != nullptr || client.in_log > 0 ||
                    context_.state->sessions().FindClient(client.id) != nullptr ||
                    FindPendingWill(client);
  if (client.recorded) {
    ProposeOpen(client, request);
    return;
  }
  client.open = true;
  context_.events.OnClaimed(request.connection, {});
}

void SessionOwners::ProposeOpen(LedClient& client, const session::ClaimRequest& request) {
  OpenEntry open;
  open.client_id = client.id.view();
  open.connection = ConnectionId(request.connection.raw());
  open.clean_start = request.clean_start;
  open.expiry_s = request.expiry_s;
  open.window = static_cast<std::uint16_t>(request.window);  // without kWindowGrows
  open.user_name = request.user_name;
  open.incarnation = context_.node.nodes.Of(request.connection);
  open.bridge = request.bridge;
  open.presence = request.presence;
  has_presence_ = has_presence_ || request.presence.has_value();
  if (!request.bridge) open.wall_time_ms = GetWallTimeMs();
  std::vector<std::uint8_t> identity;
  if (request.identity != nullptr) identity = EncodeOwner(*request.identity);
  open.identity = identity;
  std::vector<std::uint8_t> owner;
  if (request.will) {
    if (request.will->owner != nullptr) owner = EncodeOwner(*request.will->owner);
    open.will = WillFields{request.will->delay_s, request.will->message->view(), owner};
  }
  ++client.in_log;
  ++context_.claims_in_log;
  proposals_.Add(open, OpenProposal{&client, request.connection, request.window});
}

void SessionOwners::OnApplied(const OpenProposal& proposal, const Applied& applied) {
  --context_.claims_in_log;
  LedClient& client = *proposal.client;
  if (applied.durable && client.session == nullptr) BeginSession(client, applied.session);
  if (client.owner != proposal.connection) return;  // It has ended meanwhile.
  client.recorded = applied.session != SessionId(0);
  Opened opened{proposal.connection, {applied.session_present, applied.durable}, proposal.window};
  if (const SessionRecord* record = context_.state->sessions().FindSession(applied.session)) {
    for (const auto& entry : record->received) opened.answer.unreleased.push_back(entry.first);
    if (record->bridge != nullptr) {
      client.session->queues_qos0 = record->bridge->claim().queue.keep_qos0;
      for (const auto& [text, kept] : record->subscriptions) {
        opened.answer.filters.push_back({std::string(text), kept.options.qos});
      }
    } else {
      opened.answer.streams = ListStreamSubscriptions(*context_.state, *record);
    }
  }
  const ShardOutbox& outbox = context_.state->outbox();
  if (has_presence_ && outbox.items().size() > kPresenceBacklogMax) {
    const SessionRecord* record = context_.state->sessions().FindClient(client.id);
    if (record != nullptr && record->presence != nullptr) {
      behind_events_.emplace_back(outbox.last_number() - kPresenceBacklogMax, std::move(opened));
      context_.store_counters.claims_behind_events.Add(1);
      return;
    }
  }
  GrantAfterWill(client, opened);
}

void SessionOwners::GrantAfterWill(LedClient& client, const Opened& opened) {
  const auto will = FindPendingWill(client);
  if (!will) return Grant(client, opened);
  const bool first = behind_wills_.insert_or_assign(*will, opened).second;
  if (first) context_.store_counters.claims_behind_wills.Add(1);
}

std::optional<std::uint64_t> SessionOwners::FindPendingWill(const LedClient& client) {
  wills_.Follow(context_.state->outbox());
  return wills_.Of(client.id.view());
}

void SessionOwners::Grant(LedClient& client, const Opened& opened) {
  client.open = true;
  context_.events.OnClaimed(opened.connection, opened.answer);
  if (client.session == nullptr) return;
  context_.lists.SetConnected(*client.session, true);
  dispatcher_.Open(*client.session, opened.window);
}

void SessionOwners::Flush() {
  const ShardOutbox& outbox = context_.state->outbox();
  wills_.Follow(outbox);
  while (!behind_events_.empty() && behind_events_.front().first <= outbox.trimmed_up_to()) {
    const Opened opened = std::move(behind_events_.front().second);
    behind_events_.pop_front();
    context_.store_counters.claims_behind_events.Add(-1);
    LedClient* const client = context_.owners.Find(opened.connection);
    if (client != nullptr && client->owner == opened.connection) GrantAfterWill(*client, opened);
  }
  while (!behind_wills_.empty() && behind_wills_.begin()->first <= outbox.trimmed_up_to()) {
    const Opened opened = behind_wills_.extract(behind_wills_.begin()).mapped();
    context_.store_counters.claims_behind_wills.Add(-1);
    LedClient* const client = context_.owners.Find(opened.connection);
    if (client != nullptr && client->owner == opened.connection) Grant(*client, opened);
  }
}

void SessionOwners::End(LedClient& client, const session::EndRequest& request) {
  const net::ConnectionHandle connection = request.connection;
  const bool is_waiting = client.waiting != nullptr && client.waiting->connection == connection;
  if (is_waiting) DropWaiting(client);
  if (is_waiting || client.owner != connection) {
    context_.events.OnEnded(connection);
    return;
  }
  // It was never accepted [MQTT-3.1.2-8]. With a will for each try that gives up, a fleet would
  // keep the outbox as long as it is.
  const bool gave_up = !client.open && FindPendingWill(client);
  if (request.reason == session::DisconnectReason::kServerShutdown) {
    context_.RecordDisconnect(client.id.view(), request.reason);
  } else if (client.session != nullptr) {
    context_.stuck_sessions.NoteConnectionEnd(*context_.state, *client.session, context_.now_ms);
  }
  Disconnect(client);
  if (client.recorded) {
    CloseEntry close;
    close.client_id = client.id.view();
    close.connection = ConnectionId(connection.raw());
    close.incarnation = context_.node.nodes.Of(connection);
    close.publish_will = request.publish_will && !gave_up;
    close.expiry_s = request.expiry_s;
    close.sent_up_to = request.sent_up_to;
    close.wall_time_ms = GetWallTimeMs();
    close.reason = request.reason;
    ++client.in_log;
    proposals_.Add(close, CloseProposal{&client, connection});
  } else {
    context_.events.OnEnded(connection);
  }
  GoOn(client);
}

void SessionOwners::Disconnect(LedClient& client) {
  context_.owners.Clear(client.owner);
  client.owner = {};
  if (!std::exchange(client.open, false) || client.session == nullptr) return;
  dispatcher_.Close(*client.session);
  context_.lists.SetConnected(*client.session, false);
}

// Nobody owns the client identifier any more.
void SessionOwners::GoOn(LedClient& client) {
  if (client.waiting != nullptr &&
      context_.lost_nodes.contains(NodeOf(client.waiting->connection))) {
    DropWaiting(client);
  }
  if (client.waiting == nullptr) return EraseIfIdle(client);
  const auto waiting = std::exchange(client.waiting, nullptr);
  Begin(client, std::move(*waiting));
}

void SessionOwners::Resume(const request::Resume& request) {
  const SessionRecord* record = context_.state->sessions().FindClient(request.client_id);
  const bool recorded = record != nullptr &&
                        record->connection == ConnectionId(request.connection.raw()) &&
                        record->incarnation == context_.node.nodes.Of(request.connection);
  LedClient& client = clients_.FindOrAdd(request.client_id);
  // Its claim was granted without the log, and somebody's whom the log knows since; or its session
  // has ended.
  const bool replaced = client.owner || (record != nullptr && record->connected() && !recorded) ||
                        (request.durable && (!recorded || client.session == nullptr));
  if (replaced) {
    context_.events.OnTakenOver(request.connection);
    return EraseIfIdle(client);
  }
  client.owner = request.connection;
  client.open = true;
  client.recorded = recorded;
  client.user = recorded ? HashUserName(record->user_name) : request.user;
  context_.owners.Set(request.connection, client);
  if (client.session == nullptr) return;
  context_.lists.SetConnected(*client.session, true);
  dispatcher_.Resume(*client.session, request);
}

void SessionOwners::DropWaiting(LedClient& client) {
  context_.owners.Clear(client.waiting->connection);
  client.waiting.reset();
}

void SessionOwners::LoseIncarnation(Incarnation incarnation) {
  body_writer_.CancelHeld(SourceOf(incarnation));
  proposals_.Add(LoseConnectionsEntry{incarnation, kItemsPerEntryMax, GetWallTimeMs()},
                 LoseProposal{incarnation});
}

void SessionOwners::LoseConnectionsOf(LedClient& client, NodeNumber node) {
  if (client.waiting != nullptr && NodeOf(client.waiting->connection) == node) DropWaiting(client);
  if (!client.owner || NodeOf(client.owner) != node) return;
  context_.RecordDisconnect(client.id.view(), session::DisconnectReason::kNodeLost);
  Disconnect(client);
  GoOn(client);
}

bool SessionOwners::CloseUnresumed(Slice& slice) {
  const auto& all = context_.state->sessions().all();
  const auto first = checked_ ? all.upper_bound(*checked_) : all.begin();
  auto next = first;
  for (; next != all.end() && !slice.spent(); ++next) {
    const auto& [client_id, record] = *next;
    slice.Spend(1);
    if (!record->connected()) continue;
    const auto connection = net::ConnectionHandle::FromRaw(record->connection.raw());
    const LedClient* const known = clients_.Find(client_id);
    if (known != nullptr && (known->owner == connection || known->in_log > 0)) continue;
    if (record->incarnation != context_.node.nodes.Of(connection)) continue;  // Lost as a whole.
    CloseEntry close;
    close.client_id = client_id;
    close.connection = record->connection;
    close.incarnation = record->incarnation;
    close.publish_will = true;
    close.unseen = true;
    close.wall_time_ms = GetWallTimeMs();
    close.reason = session::DisconnectReason::kConnectionLost;
    proposals_.Add(close, OtherProposal{});
  }
  if (next != first) checked_ = std::prev(next)->first;
  return next == all.end();
}

void SessionOwners::OnEnded(const Applied& applied) {
  for (const EndedSession& ended : applied.ended) {
    LedSession* session = Find(ended.session);
    if (session == nullptr) continue;
    LedClient& client = session->client;
    EndSession(client);
    EraseIfIdle(client);
  }
}

LedSession& SessionOwners::BeginSession(LedClient& client, SessionId id) {
  client.session = std::make_unique<LedSession>(client, id);
  clients_.AddSession(*client.session);
  context_.store_counters.sessions.Add(1);
  return *client.session;
}

void SessionOwners::EndSession(LedClient& client) {
  LedSession& session = *client.session;
  context_.store_counters.subscriptions.Add(
      -static_cast<std::int64_t>(session.subscriptions.size()));
  context_.lists.RemoveAll(session);
  context_.store_counters.sessions.Add(-1);
  dispatcher_.Forget(session);
  clients_.EraseSession(session.id);
  client.session.reset();
}

void SessionOwners::LeaveLog(LedClient& client) {
  TERN_CHECK(client.in_log > 0, "an entry is applied once");
  --client.in_log;
  EraseIfIdle(client);
}

void SessionOwners::EraseIfIdle(LedClient& client) {
  if (client.idle()) clients_.Erase(client);
}

bool SessionOwners::Restore(Slice& slice) {
  const auto& all = context_.state->sessions().all();
  if (!restored_) clients_.Reserve(all.size());
  const auto first = restored_ ? all.upper_bound(*restored_) : all.begin();
  auto next = first;
  for (auto prefetched = first; next != all.end() && !slice.spent(); ++next) {
    if (next == prefetched) prefetched = PrefetchRecords(next, all.end());
    const auto& [client_id, record] = *next;
    slice.Spend(1 + record->subscriptions.size());
    has_presence_ = has_presence_ || record->presence != nullptr;
    if (!record->durable) continue;
    LedSession& session = BeginSession(clients_.FindOrAdd(SharedText(client_id)), record->id);
    session.client.user = HashUserName(record->user_name);
    session.queues_qos0 = record->bridge != nullptr && record->bridge->claim().queue.keep_qos0;
    RestoreSubscriptions(session, *record);
    dispatcher_.Count(session, record->queue.messages().size());
  }
  if (next != first) restored_ = std::prev(next)->first;
  return next == all.end();
}

void SessionOwners::RestoreSubscriptions(LedSession& session, const SessionRecord& record) {
  for (const auto& [text, kept] : record.subscriptions) {
    const bool placed = context_.lists.Add(session, text, kept.options, false, /*in_log=*/0);
    TERN_CHECK(placed, "the index has room for what it had room for before");
  }
  context_.store_counters.subscriptions.Add(static_cast<std::int64_t>(record.subscriptions.size()));
}

bool SessionOwners::Abandon(Slice& slice) {
  while (!clients_.empty()) {
    if (slice.spent()) return false;
    const std::unique_ptr<LedClient> taken = clients_.TakeAny();
    LedClient& client = *taken;
    slice.Spend(client.session == nullptr ? 1 : 1 + client.session->subscriptions.size());
    if (client.owner) context_.owners.Clear(client.owner);
    if (client.waiting != nullptr) context_.owners.Clear(client.waiting->connection);
    if (client.session != nullptr) EndSession(client);
  }
  restored_.reset();
  checked_.reset();
  wills_ = {};
  context_.store_counters.claims_behind_wills.Add(-std::ssize(behind_wills_));
  behind_wills_.clear();
  context_.store_counters.claims_behind_events.Add(-std::ssize(behind_events_));
  behind_events_.clear();
  has_presence_ = false;
  return true;
}

}  // namespace tern::replica
