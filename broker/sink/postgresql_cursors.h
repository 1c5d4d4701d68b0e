// The SQL with which a sink keeps its cursors in `offsets_table`.
//
// The table's columns are those of release 0.8, because a sink's user may not be allowed to alter
// it. So a cursor is several rows. One has the generation and the offset, and each of the others
// has a suffix on its `stream_id` and two further numbers. They count only while the row
// ":sequence" names the same offset, which a node of 0.8 or an operator may have changed alone.

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/sink/postgresql_connection.h"
#include "broker/sink/target.h"

namespace tern::sink {

class PostgresqlCursors {
 public:
  PostgresqlCursors(std::string_view table, std::string_view sink)
      : table_(QuoteSqlTable(table)), sink_(QuoteSqlText(sink)) {}

  // Quoted.
  [[nodiscard]] const std::string& table() const { return table_; }

  // Each of these ends with a semicolon.
  [[nodiscard]] std::string MakeCreate() const;
  // Waits for a batch under way. Its rows are for Parse().
  [[nodiscard]] std::string MakeLoad(const CursorKey& key) const;
  // One statement, which selects `result` if the cursor was as expected, and has moved.
  [[nodiscard]] std::string MakeMove(const CursorMove& move, std::string_view result) const;
  // Ends the session of a node that froze during COPY with the cursor locked. Neither
  // statement_timeout nor idle_in_transaction_session_timeout ends a COPY that waits for data.
  [[nodiscard]] std::string MakeEviction(const CursorKey& key) const;

  // False if a number is invalid.
  [[nodiscard]] static bool Parse(const SqlReply& reply, const CursorKey& key,
                                  std::optional<Cursor>& cursor);

 private:
  [[nodiscard]] std::string MatchRow(const CursorKey& key) const;

  const std::string table_;
  const std::string sink_;  // quoted
};

}  // namespace tern::sink
