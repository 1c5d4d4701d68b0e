#include "broker/store/state/message_page.h"

#include <string>

#include "broker/store/state/shard.h"

namespace tern::replica {

Status ReadMessagePage(const table::Engine& engine, table::ShardId shard, const PageWanted& wanted,
                       MessagePage& page) {
  page.covered = wanted;
  if (wanted.body != nullptr) return ReadBody(engine, shard, *wanted.body, page.payload);
  if (wanted.stream != nullptr) {
    return ReadStoredBlocks(engine, shard, wanted.last + 1, *wanted.stream);
  }
  const table::SessionNumber session(wanted.session.raw());
  table::PageRequest request;
  request.table = table::Table::kQueues;
  request.from = table::QueueKey(session, wanted.first);
  request.before = table::QueueKey(session, wanted.last + 1);
  request.rows_max = wanted.messages_max;
  request.bytes_max = wanted.bytes_max;
  std::string next;
  Status status = engine.ReadPage(shard, request, page.rows, next);
  if (!next.empty()) {
    page.covered.last = table::BigAt(next, sizeof(std::uint64_t)).value_or(1) - 1;
  }
  return status;
}

// ---- Shard --------------------------------------------------------------------------------------

std::optional<PageWanted> Shard::NeedsPage(SessionId session, std::uint64_t from) const {
  const SessionRecord* record = sessions_.FindSession(session);
  if (record == nullptr) return std::nullopt;
  const std::uint64_t first = record->queue.AwayFrom(from);
  if (first == 0) return std::nullopt;
  return PageWanted{session, first, record->queue.stored_up_to()};
}

std::optional<PageWanted> Shard::OutboxNeedsPage(std::uint64_t from) const {
  const auto away = outbox_.NextAway(from, kPageMessages);
  if (!away) return std::nullopt;
  return PageWanted{away->session, away->first, away->last};
}

Status Shard::TakePage(const MessagePage& page) {
  for (const table::Row& row : page.rows) {
    if (Status status = Bring(row.key, row.value); !status.ok()) return status;
  }
  const PageWanted& covered = page.covered;
  SessionRecord* record = sessions_.FindSession(covered.session);
  const std::uint64_t away = record != nullptr ? record->queue.AwayFrom(covered.first) : 0;
  if ((away != 0 && away <= covered.last) ||
      outbox_.Awaits({covered.session, covered.first, covered.last})) {
    return {Status::Kind::kCorrupt, "a queued message is indexed but its row is missing"};
  }
  if (record != nullptr) sessions_.List(*record);
  return {};
}

Status Shard::BringAll(const table::Engine& engine, table::ShardId shard) {
  Status status =
      engine.Scan(shard, table::Table::kQueues,
                  [&](std::string_view key, std::string_view value) { return Bring(key, value); });
  for (const auto& [client_id, record] : sessions_.all()) sessions_.List(*record);
  return status;
}

Status Shard::Bring(std::string_view key, std::string_view value) {
  const SessionId session(table::BigAt(key, 0).value_or(0));
  const std::uint64_t sequence = table::BigAt(key, sizeof(std::uint64_t)).value_or(0);
  if (SessionRecord* record = sessions_.FindSession(session); record != nullptr) {
    return record->queue.Bring(sequence, value);
  }
  return outbox_.Bring({session, sequence}, value);
}

}  // namespace tern::replica
