#include "broker/store/state/session_records.h"

#include <algorithm>

#include "storage/base/fields.h"

namespace tern::replica {

namespace {

// About what the rows of a record take that is changed.
constexpr std::uint64_t kRowBytes = 192;

std::string ReplayKey(const SessionRecord& record, const KeptReplay& replay) {
  return table::SessionPartKey(NumberOf(record), replay.number);
}

}  // namespace

std::uint64_t SessionRecord::DeadlineMs() const {
  if (connected()) return kNeverMs;
  return std::min(will != nullptr ? will_at_ms : kNeverMs, durable ? expires_at_ms : kNeverMs);
}

namespace {

void Add(StateHash& hash, const session::SubscriptionOptions& options) {
  hash.Add(static_cast<std::uint8_t>(options.qos));
  hash.Add(static_cast<std::uint8_t>(options.no_local));
  hash.Add(static_cast<std::uint8_t>(options.retain_as_published));
  hash.Add(static_cast<std::uint8_t>(options.retain_handling));
  hash.Add(options.identifier);
}

}  // namespace

void SessionRecord::AddTo(StateHash& hash) const {
  hash.Add(id.raw());
  hash.Add(client_id);
  hash.Add(user_name);
  hash.Add(connection.raw());
  hash.Add(incarnation.raw());
  hash.Add(static_cast<std::uint8_t>(durable));
  hash.Add(static_cast<std::uint8_t>(resumed));
  hash.Add(expiry_s);
  hash.Add(window);
  hash.Add(expires_at_ms);
  hash.Add(will_at_ms);
  hash.Add(static_cast<std::uint8_t>(will != nullptr));
  if (will != nullptr) {
    hash.Add(will->delay_s);
    hash.Add(will->owner);
    AddMessage(hash, will->message->view());
  }
  hash.Add(subscriptions.size());
  for (const auto& [text, subscription] : subscriptions) {
    hash.Add(text);
    Add(hash, subscription.options);
  }
  queue.AddTo(hash);
  hash.Add(received.size());
  for (const auto& [packet_id, message] : received) {
    hash.Add(packet_id);
    hash.Add(message.outbox_number);
  }
  hash.Add(last_replay);
  hash.Add(replays.size());
  for (const KeptReplay& replay : replays) {
    hash.Add(replay.number);
    hash.Add(replay.pages);
    hash.Add(replay.filter);
    hash.Add(replay.cursor);
    Add(hash, replay.options);
  }
  if (bridge != nullptr) bridge->AddTo(hash);
  if (identity != nullptr) hash.Add(*identity);
  if (presence != nullptr) {
    hash.Add(presence->address);
    hash.Add(static_cast<std::uint8_t>(presence->retain + 2 * presence->has_tenant));
  }
}

SessionRecords::Opened SessionRecords::Open(const OpenEntry& open, std::uint64_t now_ms) {
  const auto found = by_client_.find(open.client_id);
  SessionRecord* record = found != by_client_.end() ? found->second.get() : nullptr;
  Opened opened;
  if (record != nullptr && record->connected() && record->connection == open.connection &&
      record->incarnation == open.incarnation) {
    // The same claim again, which a leader before this one had proposed and not answered.
    opened.session = record->id;
    opened.durable = record->durable;
    opened.present = record->resumed;
    return opened;
  }
  if (record != nullptr) {
    if (record->connected()) {
      // Nobody has said how the older connection ended.
      opened.previous = record->connection;
      AnnounceDisconnect(*record, session::DisconnectReason::kTakenOver, open.wall_time_ms);
      EndUnseen(*record, now_ms);
    }
    ClearDeadline(*record);
    // Somebody else's session is not resumed: its queue and subscriptions are not for this user.
    const bool ends = open.clean_start || (record->durable && record->user_name != open.user_name);
    // What ends the session publishes a will that still waits; a resume in time cancels it
    // [MQTT-3.1.3-9].
    if (record->will != nullptr && (ends || !record->durable)) PublishWill(*record);
    TakeWill(*record);
    record->will_at_ms = kNeverMs;
    if (ends && record->durable) EndSession(*record);
  }
  opened.present = record != nullptr && record->durable;
  opened.durable = opened.present || open.expiry_s > 0;
  if (!opened.durable && !open.will && !open.presence) {
    if (record != nullptr) EraseIfIdle(*record);
    return opened;
  }
  if (record == nullptr) record = &Make(open.client_id);
  if (!opened.present) {
    Number(*record);
    record->user_name = open.user_name;
  }
  record->durable = opened.durable;
  record->resumed = opened.present;
  const bool has_identity = opened.durable && !open.identity.empty();
  record->identity = has_identity ? std::make_unique<std::string>(AsText(open.identity)) : nullptr;
  record->connection = open.connection;
  record->incarnation = open.incarnation;
  record->expiry_s = open.expiry_s;
  record->window = open.window;
  record->expires_at_ms = kNeverMs;
  if (!opened.present && opened.durable) CountSession(*record);
  Touch(*record, Part::kRow);
  if (open.bridge && opened.durable) {
    if (record->bridge == nullptr) record->bridge = std::make_unique<BridgeRecord>();
    record->bridge->SetClaim(*open.bridge);
  }
  if (open.will) {
    record->will = std::make_unique<KeptWill>(KeptWill{open.will->delay_s,
                                                       session::MessageRef(open.will->message),
                                                       std::string(AsText(open.will->owner))});
    young_.tenants.AddText(open.client_id, tenancy::WeighWill(open.will->message));
  }
  if (open.presence) {
    record->presence = std::make_unique<session::PresenceClaim>(*open.presence);
    handlers_.announce({open.client_id, open.user_name, *open.presence, {}, open.wall_time_ms});
  }
  connected_.emplace(record->incarnation, record->id);
  List(*record);
  opened.session = record->id;
  return opened;
}

bool SessionRecords::Close(const CloseEntry& close, std::uint64_t now_ms) {
  const auto found = by_client_.find(close.client_id);
  if (found == by_client_.end()) return false;
  SessionRecord& record = *found->second;
  if (record.connection != close.connection || record.incarnation != close.incarnation) {
    return false;
  }
  if (close.expiry_s) record.expiry_s = *close.expiry_s;
  if (close.unseen) {
    record.queue.EndUnknown(record.in_flight_max());
  } else {
    record.queue.EndConnection(close.sent_up_to);
  }
  AnnounceDisconnect(record, close.reason, close.wall_time_ms);
  EndConnection(record, close.publish_will, now_ms);
  SetDeadline(record);
  EraseIfIdle(record);
  return true;
}

void SessionRecords::Touch(SessionRecord& record, Part part) {
  if (record.changed == 0) {
    changed_.push_back(record.id);
    young_.Add(kRowBytes);
  }
  record.changed |= static_cast<std::uint8_t>(part);
  if (part == Part::kRow) record.row.Change();
}

template <typename Which>
void SessionRecords::EraseReplays(SessionRecord& record, const Which& which) {
  std::erase_if(record.replays, [&](const KeptReplay& replay) {
    if (!which(replay)) return false;
    if (replay.row.in_tables()) young_.Delete(table::Table::kReplays, ReplayKey(record, replay));
    return true;
  });
  if (record.replays.empty()) record.replays.shrink_to_fit();
}

void SessionRecords::CancelReplay(SessionRecord& record, std::string_view filter) {
  EraseReplays(record, [filter](const KeptReplay& replay) { return replay.filter == filter; });
}

void SessionRecords::EndReplay(SessionRecord& record, std::uint64_t number) {
  EraseReplays(record, [number](const KeptReplay& replay) { return replay.number == number; });
}

std::vector<SessionId> SessionRecords::Lose(const LoseConnectionsEntry& lose,
                                            std::uint64_t now_ms) {
  std::vector<SessionId> lost;
  while (lost.size() < lose.at_most) {
    const auto at = connected_.lower_bound({lose.incarnation, SessionId()});
    if (at == connected_.end() || at->first != lose.incarnation) break;
    SessionRecord& record = *by_id_.at(at->second);
    lost.push_back(record.id);
    AnnounceDisconnect(record, session::DisconnectReason::kNodeLost, lose.wall_time_ms);
    EndUnseen(record, now_ms);
    SetDeadline(record);
    EraseIfIdle(record);
  }
  return lost;
}

void SessionRecords::AnnounceDisconnect(SessionRecord& record, session::DisconnectReason reason,
                                        std::uint64_t wall_time_ms) {
  if (record.presence == nullptr) return;
  handlers_.announce({record.client_id, record.user_name, *record.presence, reason, wall_time_ms});
  record.presence.reset();
}

void SessionRecords::EndUnseen(SessionRecord& record, std::uint64_t now_ms) {
  record.queue.EndUnknown(record.in_flight_max());
  EndConnection(record, true, now_ms);
}

void SessionRecords::EndConnection(SessionRecord& record, bool publish_will, std::uint64_t now_ms) {
  Touch(record, Part::kRow);
  Touch(record, Part::kQueue);
  connected_.erase({record.incarnation, record.id});
  record.connection = {};
  record.incarnation = {};
  const std::uint32_t kept_s = record.durable ? record.expiry_s : 0;
  record.expires_at_ms = SecondsAfter(now_ms, kept_s, mqtt::kSessionNeverExpires);
  if (!publish_will) TakeWill(record);
  if (record.will != nullptr) {
    // After the delay or with the end of the session, whichever comes first (section 3.1.3.2.2).
    const std::uint32_t delay_s = std::min(record.will->delay_s, kept_s);
    record.will_at_ms = SecondsAfter(now_ms, delay_s, mqtt::kSessionNeverExpires);
    if (delay_s == 0) PublishWill(record);
  }
  if (record.durable && record.expiry_s == 0) EndSession(record);
  List(record);
}

std::uint32_t SessionRecords::PassTime(std::uint64_t now_ms, std::uint32_t at_most) {
  std::uint32_t dealt_with = 0;
  while (dealt_with < at_most && !deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    SessionRecord& record = *by_id_.at(deadlines_.begin()->second);
    deadlines_.erase(deadlines_.begin());
    ++dealt_with;
    const bool over = record.durable && record.expires_at_ms <= now_ms;
    if (record.will != nullptr && (over || record.will_at_ms <= now_ms)) PublishWill(record);
    if (over) EndSession(record);
    SetDeadline(record);
    EraseIfIdle(record);
  }
  return dealt_with;
}

SessionRecord* SessionRecords::Find(SessionId id) const {
  if (last_found_ != nullptr && last_found_->id == id) return last_found_;
  const auto found = by_id_.find(id);
  last_found_ = found != by_id_.end() ? found->second : nullptr;
  return last_found_;
}

SessionRecord* SessionRecords::FindSession(SessionId id) const {
  SessionRecord* record = Find(id);
  return record != nullptr && record->durable ? record : nullptr;
}

const SessionRecord* SessionRecords::FindClient(std::string_view client_id) const {
  const auto found = by_client_.find(client_id);
  return found != by_client_.end() ? found->second.get() : nullptr;
}

std::vector<Incarnation> SessionRecords::Incarnations() const {
  std::vector<Incarnation> all;
  for (auto at = connected_.begin(); at != connected_.end();) {
    all.push_back(at->first);
    at = connected_.lower_bound({at->first.Next(), SessionId()});
  }
  return all;
}

void SessionRecords::AddTo(StateHash& hash, std::string_view after, std::string_view last) const {
  const auto [begin, end] = Between(by_client_, after, last);
  for (auto at = begin; at != end; ++at) at->second->AddTo(hash);
}

SessionRecord& SessionRecords::Make(std::string_view client_id) {
  auto record = std::make_unique<SessionRecord>(young_);
  record->client_id = client_id;
  const std::string_view key = record->client_id;
  return *by_client_.emplace(key, std::move(record)).first->second;
}

void SessionRecords::CountSession(SessionRecord& record) {
  ++young_.totals.sessions;
  record.queue.SetTenant(young_.tenants.AddSession(record.client_id));
  young_.tenants.AddText(record.client_id, tenancy::WeighText(record.client_id.size()));
}

void SessionRecords::Forget(SessionRecord& record) {
  ClearDeadline(record);
  connected_.erase({record.incarnation, record.id});
  record.connection = {};
  TakeWill(record);
  if (record.durable) ClearSession(record);
  EraseIfIdle(record);
}

void SessionRecords::EndSession(SessionRecord& record) {
  handlers_.ended(record);
  ClearSession(record);
}

void SessionRecords::ClearSession(SessionRecord& record) {
  using table::Table;
  young_.tenants.AddText(record.client_id, -tenancy::WeighText(record.client_id.size()));
  for (const auto& [text, subscription] : record.subscriptions) {
    young_.totals.filter_bytes -= text.size();
    young_.tenants.AddText(record.client_id, -tenancy::WeighFilter(text));
    if (!subscription.row.in_tables()) continue;
    young_.Delete(Table::kSubscriptions, table::SubscriptionKey(NumberOf(record), text));
  }
  for (const auto& [packet_id, received] : record.received) {
    if (!received.row.in_tables()) continue;
    young_.Delete(Table::kReceived, table::ReceivedKey(NumberOf(record), packet_id));
  }
  for (const KeptReplay& replay : record.replays) {
    if (replay.row.in_tables()) young_.Delete(Table::kReplays, ReplayKey(record, replay));
  }
  --young_.totals.sessions;
  young_.totals.subscriptions -= record.subscriptions.size();
  young_.tenants.RemoveSession(record.queue.tenant(), record.subscriptions.size());
  Touch(record, Part::kRow);
  record.changed = static_cast<std::uint8_t>(Part::kRow);  // the rest is gone
  record.durable = false;
  record.expires_at_ms = kNeverMs;
  record.user_name.clear();
  record.subscriptions.clear();
  record.queue.Clear(record.id);
  record.received.clear();
  record.replays.clear();
  record.last_replay = 0;
  record.bridge.reset();
  record.identity.reset();
  Unlist(record);
}

std::unique_ptr<KeptWill> SessionRecords::TakeWill(SessionRecord& record) {
  if (record.will == nullptr) return nullptr;
  young_.tenants.AddText(record.client_id, -tenancy::WeighWill(record.will->message->view()));
  return std::move(record.will);
}

void SessionRecords::PublishWill(SessionRecord& record) {
  const std::unique_ptr<KeptWill> will = TakeWill(record);
  record.will_at_ms = kNeverMs;
  Touch(record, Part::kRow);
  handlers_.publish(record, std::move(*will));
}

void SessionRecords::List(SessionRecord& record) {
  if (!record.durable || !record.queue.HasToLetGo()) return Unlist(record);
  auto& list = record.connected() ? busy_ : idle_;
  if (list.contains(record.listed)) return;
  Unlist(record);
  record.listed = ++last_listed_;
  list.emplace_hint(list.end(), record.listed, &record);
}

void SessionRecords::Unlist(SessionRecord& record) {
  if (record.listed == 0) return;
  if (idle_.erase(record.listed) == 0) busy_.erase(record.listed);
  record.listed = 0;
}

bool SessionRecords::LetOldestGo() {
  const auto& list = idle_.empty() ? busy_ : idle_;
  if (list.empty()) return false;
  SessionRecord& record = *list.begin()->second;
  Unlist(record);
  record.queue.LetGo();
  return true;
}

void SessionRecords::Number(SessionRecord& record) {
  by_id_.erase(record.id);
  last_found_ = nullptr;
  record.id = SessionId(++last_id_);
  by_id_[record.id] = &record;
  if (record.changed != 0) changed_.push_back(record.id);
}

void SessionRecords::SetDeadline(SessionRecord& record) {
  if (const std::uint64_t at = record.DeadlineMs(); at != kNeverMs) {
    deadlines_.emplace(at, record.id);
  }
}

void SessionRecords::ClearDeadline(SessionRecord& record) {
  deadlines_.erase({record.DeadlineMs(), record.id});
}

void SessionRecords::EraseIfIdle(SessionRecord& record) {
  if (record.connected() || record.durable || record.will != nullptr) return;
  if (record.row.in_tables()) young_.Delete(table::Table::kSessions, record.client_id);
  by_id_.erase(record.id);
  last_found_ = nullptr;
  by_client_.erase(by_client_.find(record.client_id));
}

}  // namespace tern::replica
