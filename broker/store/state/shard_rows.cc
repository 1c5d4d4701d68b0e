// A shard's checkpoint and its way back from the tables.
#include <algorithm>
#include <string>
#include <utility>

#include "broker/store/state/rows.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

using table::Table;

void Shard::Checkpoint(table::Batch& batch) {
  FieldWriter out;
  young_.Give(batch);
  sessions_.Give(batch, out);
  retained_.Give(batch, out);
  outbox_.Give(batch, out);
  retained_sequence_.WriteCheckpoint(batch);
  floors_.WriteCheckpoint(batch);
  streams_.WriteCheckpoint(batch);
  young_.bodies.WriteCheckpoint(batch, out);
  if (clock_) batch.Put(Table::kShard, kClockRowKey, EncodeRow(out, *clock_));
  if (split_) batch.Put(Table::kShard, ShardSplit::kRowKey, EncodeRow(out, *split_));
  batch.Put(Table::kShard, {},
            EncodeRow(out, ShardCounts{now_ms_, sessions_.last_id(), outbox_.last_number(), taken_,
                                       logged_limits_, sealed_attempt_}));
}

void Shard::CheckpointDone(bool durable) {
  young_.Done(durable);
  sessions_.Done(durable);
  retained_.Done(durable);
  outbox_.Done(durable);
  floors_.FinishCheckpoint(durable);
  streams_.FinishCheckpoint(durable);
  young_.bodies.FinishCheckpoint(durable);
}

Status Shard::Load(const table::Engine& engine, table::ShardId shard, bool with_messages) {
  ShardCounts counts;
  Status status =
      engine.Scan(shard, Table::kShard, [&](std::string_view key, std::string_view value) {
        if (key == RetainedSequence::kRowKey) return retained_sequence_.LoadRow(value);
        if (key.starts_with(LoggedFloors::kKeyPrefix)) return floors_.LoadRow(key, value);
        if (key == kClockRowKey) return DecodeRow(value, clock_.emplace());
        if (key == ShardSplit::kRowKey) return DecodeRow(value, split_.emplace());
        return DecodeRow(value, counts);
      });
  if (status.ok()) status = young_.bodies.Load(engine, shard);
  if (status.ok()) status = sessions_.Load(engine, shard, counts.last_session);
  if (status.ok()) status = retained_.Load(engine, shard);
  if (status.ok()) status = streams_.Load(engine, shard);
  if (status.ok()) status = outbox_.Load(engine, shard, counts.last_outbox);
  if (status.ok()) status = young_.bodies.CheckReferences();
  if (status.ok() && with_messages) status = BringAll(engine, shard);
  now_ms_ = counts.now_ms;
  logged_limits_ = counts.limits;
  sealed_attempt_ = counts.sealed_attempt;
  taken_ = std::move(counts.taken);
  return status;
}

void Shard::LetGo(std::uint64_t bytes_max) {
  while (young_.totals.queued_bytes > bytes_max && sessions_.LetOldestGo()) {
  }
}

// ---- Retained messages --------------------------------------------------------------------------

void RetainedValues::Give(table::Batch& batch, FieldWriter& out) {
  given_ = std::exchange(changed_, {});
  for (Values::value_type* one : given_) {
    if (one == nullptr) continue;
    Value& value = one->second;
    value.given_at = std::exchange(value.changed_at, 0);
    if (value.row.Give()) batch.Put(Table::kRetained, one->first, EncodeRow(out, value));
  }
}

void RetainedValues::Done(bool durable) {
  for (Values::value_type* one : std::exchange(given_, {})) {
    if (one == nullptr) continue;
    one->second.given_at = 0;
    one->second.row.Done(durable);
    if (!durable && one->second.changed_at == 0) ListChanged(*one);
  }
}

Status RetainedValues::Load(const table::Engine& engine, table::ShardId shard) {
  return engine.Scan(shard, Table::kRetained, [&](std::string_view topic, std::string_view bytes) {
    Value value;
    if (Status status = DecodeRow(bytes, value); !status.ok()) return status;
    if (value.message->view().topic != topic) {
      return Status(Status::Kind::kCorrupt, "a retained message is stored under the wrong topic");
    }
    if (value.body != 0) {
      const Bodies::Body* body = young_.bodies.Find(value.body);
      if (!young_.bodies.AddReference(value.body) || !body->head.resident) {
        return Status(Status::Kind::kCorrupt, "the body of a retained message is missing");
      }
      value.message = AttachPayload(value.message->view(), body->payload);
    }
    value.row.Loaded();
    Add(topic, std::move(value));
    return Status();
  });
}

// ---- The outbox ---------------------------------------------------------------------------------

namespace {

std::string PlaceKey(const ShardOutbox::Item::Place& place) {
  return table::QueueKey(table::SessionNumber(place.session.raw()), place.sequence);
}

}  // namespace

void ShardOutbox::Give(table::Batch& batch, FieldWriter& out) {
  for (Item& item : items_) {
    if (!item.row.Give()) continue;
    batch.Put(Table::kOutbox, table::NumberKey(item.number), EncodeRow(out, item));
  }
}

void ShardOutbox::Forget(const Item& item) {
  if (item.away()) away_.erase(item.from);
  if (item.row.in_tables()) {
    young_.Delete(Table::kOutbox, table::NumberKey(item.number));
  } else {
    young_.Sub(YoungBytes(item));
  }
  if (item.from.sequence != 0) young_.Delete(Table::kQueues, PlaceKey(item.from));
  if (item.body != 0) young_.bodies.DropReference(item.body);
}

Status ShardOutbox::Bring(const Item::Place& place, std::string_view value) {
  const auto away = away_.find(place);
  if (away == away_.end()) return {};
  QueuedMessage message;
  if (Status status = DecodeRow(value, message); !status.ok()) return status;
  Item& item = items_[away->second - items_.front().number];
  item.message = std::move(message.message);
  item.group = message.group();
  away_.erase(away);
  return {};
}

std::optional<ShardOutbox::AwayItems> ShardOutbox::NextAway(std::uint64_t from,
                                                            std::size_t messages_max) const {
  if (away_.empty()) return std::nullopt;
  const std::uint64_t front = items_.front().number;
  std::size_t index = std::max(from, front) - front;
  while (index < items_.size() && !items_[index].away()) ++index;
  if (index >= items_.size()) return std::nullopt;
  const Item* at = &items_[index];
  AwayItems rows{at->from.session, at->from.sequence, at->from.sequence};
  for (std::size_t more = 1; more < messages_max && index + more < items_.size(); ++more) {
    at = &items_[index + more];
    if (!at->away() || at->from <= Item::Place{rows.session, rows.last} ||
        at->from.session != rows.session) {
      break;
    }
    rows.last = at->from.sequence;
  }
  return rows;
}

bool ShardOutbox::Awaits(const AwayItems& rows) const {
  const auto at = away_.lower_bound({rows.session, rows.first});
  return at != away_.end() && at->first <= Item::Place{rows.session, rows.last};
}

Status ShardOutbox::Load(const table::Engine& engine, table::ShardId shard,
                         std::uint64_t last_number) {
  last_number_ = last_number;
  return engine.Scan(shard, Table::kOutbox, [&](std::string_view key, std::string_view value) {
    Item item;
    if (Status status = DecodeRow(value, item); !status.ok()) return status;
    item.number = table::BigAt(key, 0).value_or(0);
    if (key.size() != sizeof(item.number) || item.number == 0 || item.number > last_number_) {
      return Status(Status::Kind::kCorrupt, "an outbox row has an invalid sequence number");
    }
    if (item.body != 0 && !young_.bodies.AddReference(item.body)) {
      return Status(Status::Kind::kCorrupt, "the body of an outbox item is missing");
    }
    item.row.Loaded();
    Append(std::move(item));
    return Status();
  });
}

}  // namespace tern::replica
