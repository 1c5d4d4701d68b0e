// The records of sessions and their rows in the tables.
#include <algorithm>
#include <string>
#include <utility>

#include "broker/store/state/rows.h"
#include "broker/store/state/session_records.h"

namespace tern::replica {

namespace {

constexpr std::uint64_t kLongBacklogBytes = std::uint64_t{8} << 20U;

using table::Table;

constexpr std::size_t kNumberBytes = 8;

bool Has(std::uint8_t parts, Part part) {
  return (parts & static_cast<std::uint8_t>(part)) != 0;
}

Status DamagedSessions(std::string_view what) {
  return {Status::Kind::kCorrupt, "inconsistent session rows: " + std::string(what)};
}

}  // namespace

// ---- Checkpoint ---------------------------------------------------------------------------------

void SessionRecords::Give(table::Batch& batch, FieldWriter& out) {
  // Rows that come in the order of their keys cost the tables much less.
  std::sort(changed_.begin(), changed_.end());
  for (const SessionId id : changed_) {
    if (SessionRecord* record = Find(id); record != nullptr) Give(*record, batch, out);
  }
  given_ = std::exchange(changed_, {});
}

void SessionRecords::Give(SessionRecord& record, table::Batch& batch, FieldWriter& out) {
  const std::uint8_t parts = std::exchange(record.changed, std::uint8_t{0});
  record.given = parts;
  if (record.row.Give()) batch.Put(Table::kSessions, record.client_id, EncodeRow(out, record));
  if (Has(parts, Part::kSubscriptions)) {
    for (const auto& [text, subscription] : record.subscriptions) {
      if (!subscription.row.Give()) continue;
      batch.Put(Table::kSubscriptions, table::SubscriptionKey(NumberOf(record), text),
                EncodeRow(out, subscription.options));
    }
  }
  if (Has(parts, Part::kQueue) && record.durable) {
    std::vector<std::uint64_t> gone;
    record.queue.Give(record.id, batch, out, gone);
    if (!gone.empty()) given_gone_.emplace_back(record.id, std::move(gone));
  }
  if (Has(parts, Part::kReceived)) {
    for (auto& [packet_id, received] : record.received) {
      if (!received.row.Give()) continue;
      batch.Put(Table::kReceived, table::ReceivedKey(NumberOf(record), packet_id),
                EncodeRow(out, received));
    }
  }
  if (Has(parts, Part::kReplays)) {
    for (KeptReplay& replay : record.replays) {
      if (!replay.row.Give()) continue;
      batch.Put(Table::kReplays, table::SessionPartKey(NumberOf(record), replay.number),
                EncodeRow(out, replay));
    }
  }
}

void SessionRecords::Done(bool durable) {
  for (const SessionId id : std::exchange(given_, {})) {
    SessionRecord* record = Find(id);
    if (record == nullptr) continue;
    const std::uint8_t parts = std::exchange(record->given, std::uint8_t{0});
    record->row.Done(durable);
    if (Has(parts, Part::kSubscriptions)) {
      for (const auto& [text, subscription] : record->subscriptions) subscription.row.Done(durable);
    }
    if (Has(parts, Part::kReceived)) {
      for (auto& [packet_id, received] : record->received) received.row.Done(durable);
    }
    if (Has(parts, Part::kReplays)) {
      for (KeptReplay& replay : record->replays) replay.row.Done(durable);
    }
    if (durable) {
      if (Has(parts, Part::kQueue)) {
        record->queue.Stored();
        // A long backlog that nobody reads would only push the short ones out of memory.
        if (record->in_flight_max() == 0 && record->queue.waiting_bytes() >= kLongBacklogBytes) {
          record->queue.LetGo();
        }
        List(*record);
      }
      continue;
    }
    for (const Part part : {Part::kSubscriptions, Part::kQueue, Part::kReceived, Part::kReplays}) {
      if (Has(parts, part)) Touch(*record, part);
    }
    if (record->row.young()) Touch(*record, Part::kRow);
  }
  for (auto& [id, gone] : std::exchange(given_gone_, {})) {
    if (durable) continue;
    if (SessionRecord* record = FindSession(id); record != nullptr) {
      record->queue.GiveAgain(gone);
      continue;
    }
    // The session has ended meanwhile, and its rows with it.
    for (const std::uint64_t sequence : gone) {
      const table::SessionNumber number(id.raw());
      young_.Delete(Table::kQueues, table::QueueKey(number, sequence));
      young_.Delete(Table::kQueueIndex, table::SessionPartKey(number, sequence / kQueueBlock));
    }
  }
}

// ---- Load ---------------------------------------------------------------------------------------

Status SessionRecords::Load(const table::Engine& engine, table::ShardId shard,
                            std::uint64_t last_id) {
  last_id_ = last_id;
  const auto scan = [&](Table table, auto load) {
    return engine.Scan(shard, table, [&](std::string_view key, std::string_view value) {
      return (this->*load)(key, value);
    });
  };
  Status status = scan(Table::kSessions, &SessionRecords::LoadRecord);
  if (status.ok()) status = scan(Table::kSubscriptions, &SessionRecords::LoadSubscription);
  if (status.ok()) status = scan(Table::kQueueIndex, &SessionRecords::LoadQueueIndex);
  if (status.ok()) status = scan(Table::kReceived, &SessionRecords::LoadReceived);
  if (status.ok()) status = scan(Table::kReplays, &SessionRecords::LoadReplay);
  if (!status.ok()) return status;
  for (const auto& [client_id, record] : by_client_) {
    if (status = record->queue.FinishLoad(); !status.ok()) return status;
    if (record->connected()) {
      connected_.emplace(record->incarnation, record->id);
    } else {
      SetDeadline(*record);
      List(*record);
    }
  }
  return {};
}

Status SessionRecords::LoadRecord(std::string_view client_id, std::string_view value) {
  auto record = std::make_unique<SessionRecord>(young_);
  if (Status status = DecodeRow(value, *record); !status.ok()) return status;
  if (record->id.raw() > last_id_) return DamagedSessions("a session has an unallocated ID");
  record->client_id = client_id;
  record->row.Loaded();
  if (!by_id_.emplace(record->id, record.get()).second)
    return DamagedSessions("two sessions have the same ID");
  if (record->durable) CountSession(*record);
  if (record->will != nullptr) {
    young_.tenants.AddText(client_id, tenancy::WeighWill(record->will->message->view()));
  }
  const std::string_view key = record->client_id;
  by_client_.emplace_hint(by_client_.end(), key, std::move(record));
  return {};
}

Status SessionRecords::FindForRow(std::string_view key, SessionRecord*& record) const {
  record = FindSession(SessionId(table::BigAt(key, 0).value_or(0)));
  return record != nullptr ? Status() : DamagedSessions("a row belongs to no session");
}

Status SessionRecords::LoadSubscription(std::string_view key, std::string_view value) {
  SessionRecord* record = nullptr;
  if (Status status = FindForRow(key, record); !status.ok()) return status;
  KeptSubscription subscription;
  if (Status status = DecodeRow(value, subscription.options); !status.ok()) return status;
  if (key.size() == kNumberBytes) return DamagedSessions("a subscription has no filter");
  subscription.row.Loaded();
  record->subscriptions.Insert(key.substr(kNumberBytes), subscription);
  ++young_.totals.subscriptions;
  young_.totals.filter_bytes += key.size() - kNumberBytes;
  young_.tenants.AddSubscriptions(record->queue.tenant(), 1);
  young_.tenants.AddText(record->client_id, tenancy::WeighFilter(key.substr(kNumberBytes)));
  return {};
}

Status SessionRecords::LoadReceived(std::string_view key, std::string_view value) {
  SessionRecord* record = nullptr;
  if (Status status = FindForRow(key, record); !status.ok()) return status;
  ReceivedQos2 received;
  if (Status status = DecodeRow(value, received); !status.ok()) return status;
  if (key.size() != kNumberBytes + 2)
    return DamagedSessions("a packet identifier is not 2 bytes long");
  const auto high = static_cast<std::uint8_t>(key[kNumberBytes]);
  const auto low = static_cast<std::uint8_t>(key[kNumberBytes + 1]);
  received.row.Loaded();
  record->received.emplace(static_cast<std::uint16_t>(high << 8U | low), received);
  return {};
}

Status SessionRecords::LoadReplay(std::string_view key, std::string_view value) {
  SessionRecord* record = nullptr;
  if (Status status = FindForRow(key, record); !status.ok()) return status;
  KeptReplay replay;
  if (Status status = DecodeRow(value, replay); !status.ok()) return status;
  replay.number = table::BigAt(key, kNumberBytes).value_or(0);
  if (key.size() != 2 * kNumberBytes || replay.number > record->last_replay) {
    return DamagedSessions("a replay has an unallocated ID");
  }
  replay.row.Loaded();
  record->replays.push_back(std::move(replay));
  return {};
}

Status SessionRecords::LoadQueueIndex(std::string_view key, std::string_view value) {
  SessionRecord* record = nullptr;
  if (Status status = FindForRow(key, record); !status.ok()) return status;
  if (key.size() == kNumberBytes) {
    QueueHead head;
    if (Status status = DecodeRow(value, head); !status.ok()) return status;
    record->queue.LoadHead(head);
    return {};
  }
  if (key.size() != 2 * kNumberBytes)
    return DamagedSessions("a queue index block has an invalid key");
  return record->queue.LoadBlock(table::BigAt(key, kNumberBytes).value_or(0), value);
}

}  // namespace tern::replica
