#include "broker/sink/postgresql_connection.h"

#include <libpq-fe.h>
#include <poll.h>

#include <algorithm>
#include <charconv>
#include <utility>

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
  reply.routine = get(PG_DIAG_SOURCE_FUNCTION);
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

using SqlOptions = std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)>;

// Null if it is malformed.
SqlOptions ParseSqlUrl(const std::string& url) {
  return {PQconninfoParse(url.c_str(), nullptr), PQconninfoFree};
}

std::string GetSqlOption(const std::string& url, std::string_view keyword) {
  const SqlOptions options = ParseSqlUrl(url);
  for (const auto* option = options.get(); option != nullptr && option->keyword != nullptr;
       ++option) {
    if (option->keyword == keyword && option->val != nullptr) return option->val;
  }
  return {};
}

// A single item applies to all hosts. Others move to the end, so that the list does not get empty.
std::string RotateSqlList(std::string list, std::size_t count) {
  for (std::size_t comma = 0; count > 0 && (comma = list.find(',')) != std::string::npos; --count) {
    list = list.substr(comma + 1).append(",").append(list, 0, comma);
  }
  return list;
}

// Encloses the text in the first of `doubled`.
std::string QuoteSql(std::string_view text, std::string_view doubled) {
  std::string quoted(1, doubled[0]);
  for (const char character : text) {
    quoted.append(doubled.contains(character) ? 2 : 1, character);
  }
  return quoted + doubled[0];
}

}  // namespace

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

void PostgresqlConnection::Closer::operator()(pg_conn* connection) const {
  PQfinish(connection);
}

std::optional<std::string> PostgresqlConnection::CheckUrl(const std::string& url) {
  const SqlOptions options = ParseSqlUrl(url);
  if (!options) {
    return "expected postgresql://USER@HOST:PORT/DATABASE, optionally with parameters of libpq";
  }
  // libpq takes a password with a slash for the port and the database, which its errors quote.
  const std::string_view path = std::string_view(url).substr(0, url.find('?'));
  const std::size_t at = path.rfind('@');
  bool has_password =
      path.contains("://") && at != std::string::npos && path.find(':', path.find(':') + 1) < at;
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

// libpq goes on to the next host when one refuses. It leaves timeouts to a caller that polls.
SqlReply PostgresqlConnection::Connect(const std::string& url, const std::string& password) {
  const std::chrono::milliseconds timeout = timeout_;
  const auto hosts = 1 + std::max(std::ranges::count(GetSqlOption(url, "host"), ','),
                                  std::ranges::count(GetSqlOption(url, "hostaddr"), ','));
  const std::string text = GetSqlOption(url, "connect_timeout");
  int seconds = 0;
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  const std::chrono::milliseconds each =
      seconds > 0 ? std::min<std::chrono::milliseconds>(std::chrono::seconds(seconds), timeout)
                  : timeout / hosts;
  // It leaves time for a name's second address.
  tcp_timeout_ = timeout / 2;
  SqlReply reply;
  for (std::size_t first = 0; std::cmp_less(first, hosts); ++first) {
    StartTimeout(each);
    reply = ConnectFrom(url, password, first);
    if (reply.ok() || std::chrono::steady_clock::now() < deadline_) break;
  }
  StartTimeout(timeout);
  return reply;
}

SqlReply PostgresqlConnection::ConnectFrom(const std::string& url, const std::string& password,
                                           std::size_t first_host) {
  const auto rotate = [&](std::string_view keyword) {
    return RotateSqlList(GetSqlOption(url, keyword), first_host);
  };
  // The URL overrides what precedes it, and libpq ignores empty values. Without any sslpassword, an
  // encrypted key would prompt on the terminal.
  const std::vector<std::pair<const char*, std::string>> parameters = {
      {"application_name", "ternmq"},
      {"tcp_user_timeout", std::to_string(tcp_timeout_.count())},
      {"keepalives_idle", "60"},
      {"sslpassword", "none"},
      {"target_session_attrs", "read-write"},
      {"dbname", url},
      {"host", rotate("host")},
      {"hostaddr", rotate("hostaddr")},
      {"port", rotate("port")},
      {"client_encoding", "UTF8"},
      {"password", password}};
  std::vector<const char*> keys(parameters.size() + 1);
  std::vector<const char*> values(parameters.size() + 1);
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    keys[i] = parameters[i].first;
    values[i] = parameters[i].second.c_str();
  }
  connection_.reset();
  connection_.reset(PQconnectStartParams(keys.data(), values.data(), 1));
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

SqlReply PostgresqlConnection::FinishCopy(std::string_view data,
                                          const std::function<void()>& meanwhile) {
  for (std::size_t sent = 0; sent < data.size(); sent += kCopyChunkBytes) {
    const std::string_view chunk = data.substr(sent, kCopyChunkBytes);
    if (!Flush() ||
        PQputCopyData(connection_.get(), chunk.data(), static_cast<int>(chunk.size())) != 1) {
      return Fail();
    }
  }
  if (PQputCopyEnd(connection_.get(), nullptr) != 1 || !Flush()) return Fail();
  meanwhile();
  return ReadReply();
}

std::string_view PostgresqlConnection::GetUser() const {
  return connection_ == nullptr ? "" : PQuser(connection_.get());
}

SqlReply PostgresqlConnection::AbortCopy(const char* reason) {
  constexpr std::string_view kQueryCanceled = "57014";
  const SqlReply reply = PQputCopyEnd(connection_.get(), reason) == 1 ? ReadReply() : Fail();
  return reply.sqlstate == kQueryCanceled ? SqlReply() : reply;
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
