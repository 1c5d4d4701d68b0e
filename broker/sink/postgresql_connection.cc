#include "broker/sink/postgresql_connection.h"

#include <libpq-fe.h>
#include <poll.h>

#include "broker/mqtt/utf8.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

constexpr int kSqlPollMs = 20;
constexpr std::size_t kCopyChunkBytes = 64 << 10;
constexpr std::size_t kSqlErrorBytesMax = 400;

// One line of UTF-8. Before the login, a server writes in its own encoding.
std::string TidySqlError(std::string_view text) {
  text = mqtt::TruncateUtf8(Trim(text), kSqlErrorBytesMax);
  const bool is_utf8 = mqtt::ValidUtf8(text);
  std::string line;
  for (const char character : text) {
    const auto byte = static_cast<unsigned char>(character);
    if (byte > ' ') {
      line += is_utf8 || byte < 0x80 ? character : '?';
    } else if (!line.ends_with(' ')) {
      line += ' ';
    }
  }
  return line;
}

void ReadSqlError(const PGresult* result, SqlReply& reply) {
  const auto get = [&](int field) {
    const char* text = PQresultErrorField(result, field);
    return TidySqlError(text == nullptr ? "" : text);
  };
  reply.sqlstate = get(PG_DIAG_SQLSTATE);
  reply.context = get(PG_DIAG_CONTEXT);
  reply.error = get(PG_DIAG_MESSAGE_PRIMARY) + " (SQLSTATE " + reply.sqlstate + ")";
}

std::vector<std::vector<std::string>> ReadSqlRows(const PGresult* result) {
  std::vector<std::vector<std::string>> rows(PQntuples(result));
  for (int row = 0; row < PQntuples(result); ++row) {
    for (int field = 0; field < PQnfields(result); ++field) {
      rows[row].emplace_back(PQgetvalue(result, row, field));
    }
  }
  return rows;
}

}  // namespace

void PostgresqlConnection::Closer::operator()(pg_conn* connection) const {
  PQfinish(connection);
}

std::optional<std::string> PostgresqlConnection::CheckUrl(const std::string& url) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(url.c_str(), nullptr), PQconninfoFree);
  if (!options) {
    return "expected postgresql://USER@HOST:PORT/DATABASE, optionally with parameters of libpq";
  }
  // libpq takes a password with a slash for the port and the database, which its errors quote.
  const std::size_t at = url.rfind('@');
  bool has_password = at != std::string::npos && url.find(':', url.find(':') + 1) < at;
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    has_password |= option->val != nullptr && option->dispchar[0] == '*';
  }
  if (has_password) return "must not contain a password; use password_file";
  return std::nullopt;
}

void PostgresqlConnection::StartTimeout(std::chrono::milliseconds timeout) {
  timeout_ = timeout;
  deadline_ = std::chrono::steady_clock::now() + timeout;
}

SqlReply PostgresqlConnection::Connect(const std::string& url, const std::string& password) {
  // The URL overrides what precedes it. The TCP timeout leaves time for a second host, and without
  // any sslpassword an encrypted key would prompt on the terminal.
  const std::string tcp_timeout = std::to_string(timeout_.count() / 2);
  const char* const keys[] = {
      "application_name", "tcp_user_timeout", "keepalives_idle", "sslpassword",
      "dbname",           "client_encoding",  "password",        nullptr};
  const char* const values[] = {"ternmq", tcp_timeout.c_str(), "60",   "none", url.c_str(),
                                "UTF8",   password.c_str(),    nullptr};
  connection_.reset();
  connection_.reset(PQconnectStartParams(keys, values, 1));
  PQsetNoticeReceiver(
      connection_.get(), [](void*, const PGresult*) {}, nullptr);
  for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;
       state = PQconnectPoll(connection_.get())) {
    if (!Await(state == PGRES_POLLING_READING ? POLLIN : POLLOUT)) return Fail();
  }
  return PQsetnonblocking(connection_.get(), 1) == 0 ? SqlReply{} : Fail();
}

SqlReply PostgresqlConnection::Execute(const std::string& statements) {
  return PQsendQuery(connection_.get(), statements.c_str()) == 1 ? ReadReply() : Fail();
}

SqlReply PostgresqlConnection::FinishCopy(std::string_view data, const char* abort_reason) {
  for (std::size_t sent = 0; sent < data.size(); sent += kCopyChunkBytes) {
    const std::string_view chunk = data.substr(sent, kCopyChunkBytes);
    if (!Flush() ||
        PQputCopyData(connection_.get(), chunk.data(), static_cast<int>(chunk.size())) != 1) {
      return Fail();
    }
  }
  constexpr std::string_view kQueryCanceled = "57014";
  SqlReply reply = PQputCopyEnd(connection_.get(), abort_reason) == 1 ? ReadReply() : Fail();
  if (abort_reason != nullptr && reply.sqlstate == kQueryCanceled) return {};
  return reply;
}

bool PostgresqlConnection::Await(short events) const {
  if (PQstatus(connection_.get()) == CONNECTION_BAD) return false;
  pollfd socket{PQsocket(connection_.get()), events, 0};
  while (!cancelled_ && std::chrono::steady_clock::now() < deadline_) {
    if (::poll(&socket, 1, kSqlPollMs) > 0) return true;
  }
  return false;
}

bool PostgresqlConnection::Flush() {
  while (true) {
    if (const int state = PQflush(connection_.get()); state != 1) return state == 0;
    // A server that cannot send its notices stops reading.
    if (!Await(POLLIN | POLLOUT) || PQconsumeInput(connection_.get()) != 1) return false;
  }
}

SqlReply PostgresqlConnection::ReadReply() {
  if (!Flush()) return Fail();
  SqlReply reply;
  while (true) {
    while (PQisBusy(connection_.get()) == 1) {
      if (!Await(POLLIN) || PQconsumeInput(connection_.get()) != 1) return Fail();
    }
    const std::unique_ptr<PGresult, decltype(&PQclear)> result(PQgetResult(connection_.get()),
                                                               PQclear);
    const ExecStatusType status = PQresultStatus(result.get());
    if (!result || status == PGRES_COPY_IN) return reply;
    if (status == PGRES_TUPLES_OK) {
      reply.rows = ReadSqlRows(result.get());
    } else if (status != PGRES_COMMAND_OK) {
      ReadSqlError(result.get(), reply);
      if (reply.sqlstate.empty()) return Fail();
    }
  }
}

SqlReply PostgresqlConnection::Fail() {
  std::string error = connection_ ? TidySqlError(PQerrorMessage(connection_.get())) : "";
  connection_.reset();
  if (cancelled_) return {"cancelled"};
  if (std::chrono::steady_clock::now() >= deadline_) {
    return {"PostgreSQL did not respond within " + std::to_string(timeout_.count()) + " ms"};
  }
  return {error.empty() ? "the connection to PostgreSQL is closed" : error};
}

}  // namespace tern::sink
