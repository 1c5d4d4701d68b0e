// Writes a batch and its cursor in one transaction of two round trips. Each transaction is a single
// query, so the server never waits for a COMMIT, and the session has no state that a pooler loses.

#include <fmt/format.h>

#include <algorithm>
#include <climits>

#include "broker/mqtt/utf8.h"
#include "broker/sink/postgresql_connection.h"
#include "broker/sink/postgresql_cursors.h"
#include "broker/sink/postgresql_rows.h"
#include "broker/sink/target.h"
#include "storage/base/check.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::sink {
namespace {

constexpr std::string_view kUndefinedTable = "42P01";
constexpr std::string_view kLockNotAvailable = "55P03";
constexpr std::chrono::milliseconds kCursorLockWait{500};
// PostgreSQL's own. Any other is defined by a user.
constexpr std::string_view kSqlstateClasses =
    "00 01 02 03 08 09 0A 0B 0F 0L 0P 0Z 10 20 21 22 23 24 25 26 27 28 2B 2D 2F 34 38 39 3B 3D 3F "
    "40 42 44 53 54 55 57 58 72 F0 HV P0 XX";

bool IsSqlTableName(std::string_view name) {
  return !name.empty() && name.front() != '.' && name.back() != '.' &&
         name.find('.') == name.rfind('.') && mqtt::ValidUtf8String(name) &&
         name.find_first_of("{}") == std::string_view::npos;
}

// By the output function, because a domain has that of its base type.
PostgresqlRows::Type ClassifySqlType(std::string_view output) {
  using Type = PostgresqlRows::Type;
  if (output == "byteaout") return Type::kBytea;
  if (output == "json_out") return Type::kJson;
  if (output == "jsonb_out") return Type::kJsonb;
  if (output == "int8out" || output == "numeric_out" || output == "float8out") return Type::kNumber;
  if (output.starts_with("timestamp") || output == "date_out") return Type::kTime;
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
  // Bad data, a constraint, a limit such as an index entry's size, or an error of a trigger's own.
  if (is("21") || is("22") || is("23") || is("44") || is("54") || is("P0")) return true;
  if (reply.sqlstate.size() == 5 &&
      kSqlstateClasses.find(reply.sqlstate.substr(0, 2)) == std::string_view::npos) {
    return true;
  }
  // Types such as tsvector and those of extensions report bad input with other codes.
  return IsInColumnInput(reply) && (is("42") || is("0A") || is("XX000"));
}

Result RetryOnSqlError(const SqlReply& reply) {
  return {reply.ok() ? Result::Kind::kOk : Result::Kind::kRetry, reply.error};
}

Result JudgeCopy(const SqlReply& reply) {
  // A missing partition has the code of a violated CHECK.
  if (reply.routine == "ExecFindPartition") return {Result::Kind::kDeferred, reply.error};
  if (!IsCausedByRow(reply)) return RetryOnSqlError(reply);
  return {Result::Kind::kRejected,
          IsInColumnInput(reply) ? reply.error + " in " + reply.context : reply.error};
}

class PostgresqlTarget final : public Target {
 public:
  PostgresqlTarget(const config::Sink& settings, const std::atomic<bool>& cancelled)
      : settings_(settings.postgresql),
        timeout_(std::min(settings.timeout, std::chrono::milliseconds(INT_MAX))),
        table_(QuoteSqlTable(settings_.table)),
        cursors_(settings_.offsets_table, Qualify(settings.source).name),
        connection_(cancelled) {
    const auto problem = rows_.Configure(settings_);
    TERN_CHECK(!problem, "the settings have been checked");
    for (const auto& column : rows_.columns()) names_.push_back(QuoteSqlName(column.name));
    for (const std::string& name : settings_.upsert) keys_.push_back(QuoteSqlName(name));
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

  // COPY checks foreign keys and unique indexes only when it ends properly.
  Result Probe() override {
    connection_.StartTimeout(timeout_);
    const std::string copy = "SET CONSTRAINTS ALL IMMEDIATE;" + MakeCopy() + "ROLLBACK";
    const std::string check = "EXPLAIN " + cursors_.MakeMove({.from = Cursor()}, "1") + copy;
    SqlReply reply = Transact(check);
    if (reply.sqlstate == kUndefinedTable) {
      // This also fails if the sink itself creates the table at the same time.
      const SqlReply creation = Transact(cursors_.MakeCreate() + "ROLLBACK");
      reply = Transact(creation.ok() ? copy : check);
      if (!creation.ok() && reply.sqlstate == kUndefinedTable) return FailToCreate(creation);
    }
    if (!reply.ok()) return RetryOnSqlError(reply);
    return JudgeCopy(connection_.FinishCopy(rows_.data(), [] {}));
  }

  [[nodiscard]] std::string SuggestTable(const Item& item) override {
    if (!is_table_missing_) return {};
    std::vector<std::string> parts;
    for (const std::string_view type : rows_.SuggestTypes(item)) {
      parts.push_back(fmt::format("{} {}", names_[parts.size()], type));
    }
    if (!keys_.empty()) parts.push_back(fmt::format("PRIMARY KEY ({})", fmt::join(keys_, ", ")));
    return fmt::format("CREATE TABLE {0} ({1}); GRANT INSERT{2} ON {0} TO {3};", table_,
                       fmt::join(parts, ", "), keys_.empty() ? "" : ", SELECT, UPDATE",
                       QuoteSqlName(connection_.GetUser()));
  }

  [[nodiscard]] bool keeps_cursor() const override { return true; }

  Result LoadCursor(const CursorKey& key, std::optional<Cursor>& cursor) override {
    connection_.StartTimeout(timeout_);
    if (IsBeingRestored()) return {Result::Kind::kRetry, "waiting for pg_restore to finish"};
    const std::string load =
        fmt::format("SET LOCAL lock_timeout = {}; {}",
                    std::min(kCursorLockWait, timeout_ / 4).count(), cursors_.MakeLoad(key));
    SqlReply reply = Transact(load);
    if (reply.sqlstate == kLockNotAvailable) reply = Transact(cursors_.MakeEviction(key) + load);
    if (reply.sqlstate == kUndefinedTable) reply = {};
    if (reply.ok() && PostgresqlCursors::Parse(reply, key, cursor)) return {};
    return {Result::Kind::kRetry, "cannot read the position in " + cursors_.table() + ": " +
                                      (reply.ok() ? "a number is invalid" : reply.error)};
  }

  void ClearBatch() override { rows_.Clear(); }
  std::optional<Refusal> Add(const Item& item) override { return rows_.Add(item); }
  [[nodiscard]] std::string DescribeBatch() const override { return rows_.DescribeFirstRow(); }

  Result Write(const CursorMove& move) override {
    connection_.StartTimeout(timeout_);
    const bool has_rows = !rows_.data().empty();
    const std::string write =
        lock_ + cursors_.MakeMove(move, MakeLayoutQuery()) + (has_rows ? MakeCopy() : "");
    SqlReply reply = Transact(write);
    if (!move.from && reply.sqlstate == kUndefinedTable) {
      // This also fails if another node creates the table at the same time.
      const SqlReply creation = Transact(cursors_.MakeCreate());
      reply = Transact(write);
      if (!reply.ok() && !creation.ok()) return FailToCreate(creation);
    }
    if (!reply.ok()) return RetryOnSqlError(reply);
    Result result;
    if (reply.rows.empty()) {
      result = {Result::Kind::kMoved, "the sink's position has changed"};
    } else if (reply.rows[0] != std::vector{layout_}) {
      result = {Result::Kind::kRetry, "the columns of table " + table_ + " have changed"};
    }
    if (!has_rows) return result;
    if (result.ok()) return JudgeCopy(connection_.FinishCopy(rows_.data(), move.meanwhile));
    reply = connection_.AbortCopy(result.error.c_str());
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

  // pg_restore adds a table's keys and triggers last, and a row written before could violate them.
  // It makes a new table, so a restore of other tables does not hold up a running sink.
  bool IsBeingRestored() {
    const SqlReply reply = Transact(
        fmt::format("SELECT {}::regclass::oid, EXISTS (SELECT FROM pg_stat_activity"
                    " WHERE application_name = 'pg_restore' AND datname = current_database())",
                    QuoteSqlText(table_)));
    if (!reply.ok() || reply.rows.size() != 1 || reply.rows[0].size() != 2) return false;
    if (reply.rows[0][1] == "f") table_oid_ = reply.rows[0][0];
    return table_oid_ != reply.rows[0][0];
  }

  // COPY cannot update, so an upsert goes through a temporary table. A session that has lost it, as
  // behind a pooler, creates it again.
  [[nodiscard]] std::string MakeCopy() const {
    const std::string names = fmt::format("{}", fmt::join(names_, ", "));
    if (keys_.empty()) return fmt::format("COPY {} ({}) FROM STDIN;", table_, names);
    std::vector<std::string> updates;
    std::string time;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      updates.push_back(fmt::format("{0} = excluded.{0}", names_[i]));
      if (rows_.columns()[i].text == "{time}") time = names_[i];
    }
    // A retried dead letter must not replace a later row.
    const bool goes_by_time = rows_.has_retry() && !time.empty();
    return fmt::format(
        "CREATE TEMPORARY TABLE IF NOT EXISTS {batch} ON COMMIT DELETE ROWS"
        " AS SELECT {names}, 0 AS ternmq_row FROM {table} WITH NO DATA;"
        "COPY pg_temp.{batch} FROM STDIN;"
        "INSERT INTO {table} AS stored ({names}) SELECT DISTINCT ON ({keys}) {names}"
        " FROM pg_temp.{batch} ORDER BY {keys}, {order} ternmq_row DESC"
        " ON CONFLICT ({keys}) DO UPDATE SET {updates} {condition};",
        fmt::arg("batch", fmt::format("ternmq_{:x}", Crc32c(AsBytes(table_ + names + layout_)))),
        fmt::arg("table", table_), fmt::arg("names", names),
        fmt::arg("keys", fmt::format("{}", fmt::join(keys_, ", "))),
        fmt::arg("updates", fmt::format("{}", fmt::join(updates, ", "))),
        fmt::arg("order", goes_by_time ? time + " DESC," : ""),
        fmt::arg("condition",
                 goes_by_time ? fmt::format("WHERE (stored.{0} > excluded.{0}) IS NOT TRUE", time)
                              : ""));
  }

  // Rows are encoded for the types of their columns, so each batch checks that those still hold.
  [[nodiscard]] std::string MakeLayoutQuery() const {
    return fmt::format(
        "(SELECT string_agg(concat_ws(':', attname, atttypid, atttypmod), ',' ORDER BY attnum) "
        "FROM pg_attribute"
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
    is_table_missing_ = reply.sqlstate == kUndefinedTable;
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
            "cannot create the offsets table " + cursors_.table() + ": " + reply.error};
  }

  const config::SinkPostgresql& settings_;
  const std::chrono::milliseconds timeout_;
  // These three are quoted.
  const std::string table_;
  std::vector<std::string> names_;
  std::vector<std::string> keys_;
  const PostgresqlCursors cursors_;
  bool is_table_missing_ = false;
  std::string table_oid_;  // when no restore was running
  std::string layout_;     // the result of MakeLayoutQuery() at Open()
  std::string lock_;       // takes the lock of COPY before that check, where the user may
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
  if (const auto problem = PostgresqlRows().Configure(settings)) return "postgresql." + *problem;
  if (std::string password; !settings.password_file.empty()) {
    if (const auto problem = ReadSecretFile(settings.password_file, password))
      return "postgresql.password_file: " + *problem;
  }
  return std::nullopt;
}

}  // namespace tern::sink
