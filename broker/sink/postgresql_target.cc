// Writes a batch and its cursor in one transaction of two round trips. Each transaction is a single
// query, so the server never waits for a COMMIT, and the session has no state that a pooler loses.

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <climits>

#include "broker/mqtt/utf8.h"
#include "broker/sink/postgresql_connection.h"
#include "broker/sink/postgresql_rows.h"
#include "broker/sink/target.h"
#include "storage/base/check.h"

namespace tern::sink {
namespace {

constexpr std::string_view kUndefinedTable = "42P01";
constexpr std::string_view kLockNotAvailable = "55P03";
constexpr std::chrono::milliseconds kCursorLockWait{500};

// Encloses the text in the first of `doubled`.
std::string QuoteSql(std::string_view text, std::string_view doubled) {
  std::string quoted(1, doubled[0]);
  for (const char character : text) {
    quoted.append(doubled.find(character) == std::string_view::npos ? 1 : 2, character);
  }
  return quoted + doubled[0];
}

std::string QuoteSqlText(std::string_view text) {
  return "E" + QuoteSql(text, "'\\");
}
std::string QuoteSqlName(std::string_view name) {
  return QuoteSql(name, "\"");
}

std::string QuoteSqlTable(std::string_view name) {
  const std::size_t dot = name.find('.');
  if (dot == std::string_view::npos) return QuoteSqlName(name);
  return QuoteSqlName(name.substr(0, dot)) + "." + QuoteSqlName(name.substr(dot + 1));
}

bool IsSqlTableName(std::string_view name) {
  return !name.empty() && name.front() != '.' && name.back() != '.' &&
         name.find('.') == name.rfind('.') && mqtt::ValidUtf8String(name) &&
         name.find_first_of("{}") == std::string_view::npos;
}

// By the output function, because a domain has that of its base type.
PostgresqlRows::Type ClassifySqlType(std::string_view output) {
  using Type = PostgresqlRows::Type;
  if (output == "byteaout") return Type::kBytea;
  if (output == "json_out" || output == "jsonb_out") return Type::kJson;
  if (output == "int8out" || output == "numeric_out" || output == "float8out") return Type::kNumber;
  return Type::kOther;
}

// A server that does not write English has another context.
bool IsInColumnInput(const SqlReply& reply) {
  return reply.context.starts_with("COPY ") &&
         reply.context.find(", column ") < reply.context.find(':');
}

// Whether an error during COPY is the fault of a row.
bool IsCausedByRow(const SqlReply& reply) {
  const auto is = [&](std::string_view prefix) { return reply.sqlstate.starts_with(prefix); };
  // An exhausted sequence fails every row.
  if (is("2200H")) return false;
  // Bad data, a constraint, a limit such as an index entry's size, or a trigger's RAISE EXCEPTION.
  if (is("22") || is("23") || is("54") || is("P0001")) return true;
  // Types such as tsvector and those of extensions report bad input with other codes.
  return IsInColumnInput(reply) && (is("42") || is("0A") || is("XX000"));
}

Result RetryOnSqlError(const SqlReply& reply) {
  return {reply.ok() ? Result::Kind::kOk : Result::Kind::kRetry, reply.error};
}

Result JudgeCopy(const SqlReply& reply) {
  if (!IsCausedByRow(reply)) return RetryOnSqlError(reply);
  return {Result::Kind::kRejected,
          IsInColumnInput(reply) ? reply.error + " in " + reply.context : reply.error};
}

class PostgresqlTarget final : public Target {
 public:
  PostgresqlTarget(const config::Sink& settings, const std::atomic<bool>& cancelled)
      : settings_(settings.postgresql),
        timeout_(std::min(settings.timeout, std::chrono::milliseconds(INT_MAX))),
        sink_(QuoteSqlText(Qualify(settings.source).name)),
        table_(QuoteSqlTable(settings_.table)),
        offsets_(QuoteSqlTable(settings_.offsets_table)),
        connection_(cancelled) {
    TERN_CHECK(!rows_.Configure(settings_.columns), "the settings have been checked");
    std::vector<std::string> names;
    names.reserve(rows_.columns().size());
    for (const auto& column : rows_.columns()) names.push_back(QuoteSqlName(column.name));
    copy_ = fmt::format("COPY {} ({}) FROM STDIN", table_, fmt::join(names, ", "));
  }

  Result Open() override {
    std::string password;
    if (!settings_.password_file.empty()) {
      if (const auto problem = ReadSecretFile(settings_.password_file, password)) {
        return {Result::Kind::kRetry, *problem};
      }
    }
    connection_.StartTimeout(timeout_);
    const SqlReply reply = connection_.Connect(settings_.url, password);
    return reply.ok() ? ReadColumnTypes() : RetryOnSqlError(reply);
  }

  Result Probe() override {
    connection_.StartTimeout(timeout_);
    const std::string check = "EXPLAIN " + MakeUpsert({}) + copy_;
    SqlReply reply = Transact(check);
    if (reply.sqlstate == kUndefinedTable) {
      // This also fails if the sink itself creates the table at the same time.
      const SqlReply creation = Transact(MakeCreate() + "ROLLBACK");
      reply = Transact(creation.ok() ? copy_ : check);
      if (!creation.ok() && reply.sqlstate == kUndefinedTable) return FailToCreate(creation);
    }
    if (!reply.ok()) return RetryOnSqlError(reply);
    return JudgeCopy(connection_.FinishCopy(rows_.data(), "this was a test of the sink"));
  }

  [[nodiscard]] bool keeps_cursor() const override { return true; }

  Result LoadCursor(Cursor& cursor) override {
    connection_.StartTimeout(timeout_);
    // The upsert locks the row even if it changes nothing, so it waits for a batch under way.
    const std::string load = fmt::format(
        "SET LOCAL lock_timeout = {}; {} SELECT next_offset FROM {} WHERE {} AND generation = {}",
        std::min(kCursorLockWait, timeout_ / 4).count(), MakeUpsert(cursor), offsets_,
        MatchRow(cursor), cursor.generation);
    SqlReply reply = Transact(load);
    if (reply.sqlstate == kUndefinedTable) {
      // This also fails if another node creates the table at the same time.
      const SqlReply creation = Transact(MakeCreate());
      reply = Transact(load);
      if (!reply.ok() && !creation.ok()) return FailToCreate(creation);
    } else if (reply.sqlstate == kLockNotAvailable) {
      reply = Transact(MakeEviction(cursor) + load);
    }
    if (!reply.ok())
      return {Result::Kind::kRetry, "cannot read the position in " + offsets_ + ": " + reply.error};
    if (reply.rows.empty())
      return {Result::Kind::kRetry, offsets_ + " has the position of a later seek"};
    const std::string offset = reply.rows[0].empty() ? "" : reply.rows[0][0];
    if (std::from_chars(offset.data(), offset.data() + offset.size(), cursor.offset).ec !=
        std::errc()) {
      return {Result::Kind::kRetry, offsets_ + " has an invalid next_offset"};
    }
    return {};
  }

  void ClearBatch() override { rows_.Clear(); }
  std::optional<std::string> Add(const Item& item) override { return rows_.Add(item); }
  [[nodiscard]] std::string DescribeBatch() const override { return rows_.DescribeFirstRow(); }

  Result Write(const Cursor& cursor, std::uint64_t next_offset) override {
    connection_.StartTimeout(timeout_);
    const bool has_rows = !rows_.data().empty();
    SqlReply reply = Transact(fmt::format(
        "{} UPDATE {} SET next_offset = {} WHERE {} AND generation = {} AND next_offset = {}"
        " RETURNING {}; {}",
        lock_, offsets_, next_offset, MatchRow(cursor), cursor.generation, cursor.offset,
        MakeLayoutQuery(), has_rows ? copy_ : ""));
    if (!reply.ok()) return RetryOnSqlError(reply);
    Result result;
    if (reply.rows.empty()) {
      result = {Result::Kind::kMoved, "the sink's position has changed"};
    } else if (reply.rows[0] != std::vector{layout_}) {
      result = {Result::Kind::kRetry, "the columns of table " + table_ + " have changed"};
    }
    if (!has_rows) return result;
    if (result.ok()) return JudgeCopy(connection_.FinishCopy(rows_.data()));
    reply = connection_.FinishCopy({}, result.error.c_str());
    return reply.ok() ? result : RetryOnSqlError(reply);
  }

 private:
  // A commit must be durable, because the stream may delete its records afterwards.
  SqlReply Transact(const std::string& statements) {
    return connection_.Execute(fmt::format(
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {};"
        "SELECT set_config('synchronous_commit', 'on', true)"
        " WHERE current_setting('synchronous_commit') = 'off'; {}",
        timeout_.count(), statements));
  }

  // Rows are encoded for the types of their columns, so each batch checks that those still hold.
  [[nodiscard]] std::string MakeLayoutQuery() const {
    return fmt::format(
        "(SELECT string_agg(attname || ':' || atttypid, ',' ORDER BY attnum) FROM pg_attribute"
        " WHERE attrelid = {}::regclass AND attnum > 0)",
        QuoteSqlText(table_));
  }

  Result ReadColumnTypes() {
    const SqlReply reply = Transact(fmt::format(
        "SELECT attname, {}, relkind IN ('r', 'p') AND has_table_privilege(attrelid, 'INSERT'),"
        " typoutput FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid"
        " JOIN pg_type ON pg_type.oid = atttypid"
        " WHERE attrelid = {}::regclass AND attnum > 0",
        MakeLayoutQuery(), QuoteSqlText(table_)));
    if (!reply.ok()) return RetryOnSqlError(reply);
    for (auto& column : rows_.columns()) {
      const auto found = std::ranges::find_if(
          reply.rows, [&](const auto& row) { return row.size() == 4 && row[0] == column.name; });
      if (found == reply.rows.end()) {
        return {Result::Kind::kRetry,
                fmt::format("table {} has no column {}", table_, QuoteSqlName(column.name))};
      }
      column.type = ClassifySqlType(found->back());
      layout_ = (*found)[1];
      lock_ = (*found)[2] == "t" ? "LOCK ONLY " + table_ + " IN ROW EXCLUSIVE MODE;" : "";
    }
    return {};
  }

  [[nodiscard]] Result FailToCreate(const SqlReply& reply) const {
    return {Result::Kind::kRetry,
            "cannot create the offsets table " + offsets_ + ": " + reply.error};
  }

  [[nodiscard]] std::string MatchRow(const Cursor& cursor) const {
    return fmt::format("sink = {} AND stream_id = {} AND partition = {}", sink_,
                       QuoteSqlText(cursor.stream_id), cursor.partition);
  }

  [[nodiscard]] std::string MakeCreate() const {
    return fmt::format(
        "CREATE TABLE IF NOT EXISTS {} (sink text, stream_id text, partition integer,"
        " generation bigint NOT NULL, next_offset bigint NOT NULL,"
        " PRIMARY KEY (sink, stream_id, partition));",
        offsets_);
  }

  [[nodiscard]] std::string MakeUpsert(const Cursor& cursor) const {
    return fmt::format(
        "INSERT INTO {} AS stored (sink, stream_id, partition, generation, next_offset)"
        " VALUES ({}, {}, {}, {}, {}) ON CONFLICT (sink, stream_id, partition) DO UPDATE"
        " SET generation = excluded.generation, next_offset = excluded.next_offset"
        " WHERE stored.generation < excluded.generation;",
        offsets_, sink_, QuoteSqlText(cursor.stream_id), cursor.partition, cursor.generation,
        cursor.offset);
  }

  // Ends the session of a node that froze during COPY with the row locked. Neither
  // statement_timeout nor idle_in_transaction_session_timeout ends a COPY that waits for data.
  [[nodiscard]] std::string MakeEviction(const Cursor& cursor) const {
    return fmt::format(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE backend_xid = (SELECT xmax FROM {} WHERE {})"
        " AND usename = session_user AND state = 'active' AND wait_event_type = 'Client';",
        offsets_, MatchRow(cursor));
  }

  const config::SinkPostgresql& settings_;
  const std::chrono::milliseconds timeout_;
  // These three are quoted.
  const std::string sink_;
  const std::string table_;
  const std::string offsets_;
  std::string copy_;
  std::string layout_;  // the result of MakeLayoutQuery() at Open()
  std::string lock_;    // takes the lock of COPY before that check, where the user may
  PostgresqlRows rows_;
  PostgresqlConnection connection_;
};

}  // namespace

std::unique_ptr<Target> MakePostgresqlTarget(const config::Sink& settings,
                                             const std::atomic<bool>& cancelled) {
  return std::make_unique<PostgresqlTarget>(settings, cancelled);
}

std::optional<std::string> CheckPostgresqlSettings(const config::SinkPostgresql& settings) {
  if (const auto problem = PostgresqlConnection::CheckUrl(settings.url))
    return "postgresql.url: " + *problem;
  const std::string expected = "expected TABLE or SCHEMA.TABLE, without placeholders";
  if (!IsSqlTableName(settings.table)) return "postgresql.table: " + expected;
  if (!IsSqlTableName(settings.offsets_table)) return "postgresql.offsets_table: " + expected;
  if (const auto problem = PostgresqlRows().Configure(settings.columns))
    return "postgresql.columns." + *problem;
  if (std::string password; !settings.password_file.empty()) {
    if (const auto problem = ReadSecretFile(settings.password_file, password))
      return "postgresql.password_file: " + *problem;
  }
  return std::nullopt;
}

}  // namespace tern::sink
