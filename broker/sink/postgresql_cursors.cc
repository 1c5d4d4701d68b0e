#include "broker/sink/postgresql_cursors.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <map>
#include <utility>
#include <vector>

namespace tern::sink {
namespace {

using CursorRow = std::pair<std::uint64_t, std::uint64_t>;  // generation, next_offset

constexpr std::array<std::string_view, 5> kCursorSuffixes = {":sequence", ":dead_letters",
                                                             ":retried", ":stop", ":orphans"};

std::array<CursorRow, kCursorSuffixes.size()> ListFurtherRows(const Cursor& cursor) {
  return {{{cursor.offset, cursor.sequence_us},
           {0, cursor.dead_letters},
           {cursor.retried_offset, cursor.retried_us},
           {cursor.stop.time_us, static_cast<std::uint64_t>(cursor.stop.cause)},
           {cursor.orphans.offset, cursor.orphans.count}}};
}

bool ParseSqlNumber(const std::string& text, std::uint64_t& number) {
  return std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc();
}

}  // namespace

std::string PostgresqlCursors::MatchRow(const CursorKey& key) const {
  return fmt::format("sink = {} AND stream_id = {} AND partition = {}", sink_,
                     QuoteSqlText(key.stream_id), key.partition);
}

std::string PostgresqlCursors::MakeCreate() const {
  return fmt::format(
      "CREATE TABLE IF NOT EXISTS {} (sink text, stream_id text, partition integer,"
      " generation bigint NOT NULL, next_offset bigint NOT NULL,"
      " PRIMARY KEY (sink, stream_id, partition));",
      table_);
}

std::string PostgresqlCursors::MakeLoad(const CursorKey& key) const {
  std::string ids = QuoteSqlText(key.stream_id);
  for (const std::string_view suffix : kCursorSuffixes) {
    ids += ", " + QuoteSqlText(std::string(key.stream_id).append(suffix));
  }
  return fmt::format(
      "SELECT FROM {0} WHERE {1} FOR UPDATE; SELECT stream_id, generation, next_offset FROM {0}"
      " WHERE sink = {2} AND partition = {3} AND stream_id IN ({4});",
      table_, MatchRow(key), sink_, key.partition, ids);
}

bool PostgresqlCursors::Parse(const SqlReply& reply, const CursorKey& key,
                              std::optional<Cursor>& cursor) {
  std::map<std::string, CursorRow> rows;  // by suffix
  for (const std::vector<std::string>& fields : reply.rows) {
    if (fields.size() != 3 || !fields[0].starts_with(key.stream_id)) return false;
    CursorRow& row = rows[fields[0].substr(key.stream_id.size())];
    if (!ParseSqlNumber(fields[1], row.first) || !ParseSqlNumber(fields[2], row.second))
      return false;
  }
  cursor.reset();
  if (!rows.contains("")) return true;
  cursor = Cursor{rows[""].first, rows[""].second};
  const auto get = [&rows](std::size_t index) { return rows[std::string(kCursorSuffixes[index])]; };
  if (get(0).first != cursor->offset) return true;
  cursor->sequence_us = get(0).second;
  cursor->dead_letters = get(1).second;
  std::tie(cursor->retried_offset, cursor->retried_us) = get(2);
  const auto [stop_us, cause] = get(3);
  if (cause > static_cast<std::uint64_t>(Stop::Cause::kLast)) return false;
  cursor->stop = {static_cast<Stop::Cause>(cause), stop_us};
  cursor->orphans = {get(4).first, get(4).second};
  return true;
}

std::string PostgresqlCursors::MakeMove(const CursorMove& move, std::string_view result) const {
  const Cursor& to = move.to;
  const std::string insert =
      "INSERT INTO " + table_ + " (sink, stream_id, partition, generation, next_offset)";
  const std::string moved =
      move.from ? fmt::format(
                      "UPDATE {} SET generation = {}, next_offset = {}"
                      " WHERE {} AND generation = {} AND next_offset = {}",
                      table_, to.generation, to.offset, MatchRow(move.key), move.from->generation,
                      move.from->offset)
                : fmt::format("{} VALUES ({}, {}, {}, {}, {}) ON CONFLICT DO NOTHING", insert,
                              sink_, QuoteSqlText(move.key.stream_id), move.key.partition,
                              to.generation, to.offset);
  const bool are_current = move.from && move.from->sequence_us != 0;
  const auto before = ListFurtherRows(move.from.value_or(Cursor()));
  const auto after = ListFurtherRows(to);
  std::vector<std::string> changes;
  for (std::size_t i = 0; i < after.size(); ++i) {
    if (i != 0 && are_current && before[i] == after[i]) continue;
    const std::string id = std::string(move.key.stream_id).append(kCursorSuffixes[i]);
    changes.push_back(
        fmt::format("({}, {}, {})", QuoteSqlText(id), after[i].first, after[i].second));
  }
  return fmt::format(
      "WITH moved AS ({} RETURNING 1), further AS ({} SELECT {}, id, {}, first, second"
      " FROM moved, (VALUES {}) AS changes (id, first, second)"
      " ON CONFLICT (sink, stream_id, partition) DO UPDATE"
      " SET generation = excluded.generation, next_offset = excluded.next_offset)"
      " SELECT {} FROM moved;",
      moved, insert, sink_, move.key.partition, fmt::join(changes, ", "), result);
}

std::string PostgresqlCursors::MakeEviction(const CursorKey& key) const {
  return fmt::format(
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
      " WHERE backend_xid = (SELECT xmax FROM {} WHERE {})"
      " AND usename = session_user AND state = 'active' AND wait_event_type = 'Client';",
      table_, MatchRow(key));
}

}  // namespace tern::sink
