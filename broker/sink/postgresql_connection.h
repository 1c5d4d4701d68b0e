// A libpq connection whose calls end at a deadline, or when they are cancelled. The exception is
// libpq's lookup of a host name, which only the resolver's timeout bounds.

#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct pg_conn;

namespace tern::sink {

struct SqlReply {
  std::string error = {};  // empty on success
  std::string sqlstate = {};
  std::string context = {};                         // of the error
  std::string routine = {};                         // in the server's source, which has raised it
  std::vector<std::vector<std::string>> rows = {};  // of the last statement that returns rows

  [[nodiscard]] bool ok() const { return error.empty(); }
};

// As a string constant, and as an identifier.
[[nodiscard]] std::string QuoteSqlText(std::string_view text);
[[nodiscard]] std::string QuoteSqlName(std::string_view name);
// TABLE or SCHEMA.TABLE.
[[nodiscard]] std::string QuoteSqlTable(std::string_view name);

class PostgresqlConnection {
 public:
  explicit PostgresqlConnection(const std::atomic<bool>& cancelled) : cancelled_(cancelled) {}

  // The problem quotes nothing of the URL.
  static std::optional<std::string> CheckUrl(const std::string& url);

  // For all calls until the next one of this.
  void StartTimeout(std::chrono::milliseconds timeout);
  // Each of the URL's hosts has its `connect_timeout`, or else an equal part of the timeout.
  SqlReply Connect(const std::string& url, const std::string& password);

  // Runs the statements as one transaction. If one is COPY FROM STDIN and the reply is ok(),
  // FinishCopy() or AbortCopy() ends it.
  SqlReply Execute(const std::string& statements);
  // Calls `meanwhile` when it no longer needs the data, and the server is busy with it.
  SqlReply FinishCopy(std::string_view data, const std::function<void()>& meanwhile);
  SqlReply AbortCopy(const char* reason);

  // Empty while it is not connected.
  [[nodiscard]] std::string_view GetUser() const;

 private:
  struct Closer {
    void operator()(pg_conn* connection) const;
  };

  SqlReply ConnectFrom(const std::string& url, const std::string& password, std::size_t first_host);
  [[nodiscard]] bool Await(short events) const;
  [[nodiscard]] bool Flush();
  SqlReply ReadReply();
  // Closes the connection, and says why the last step failed.
  SqlReply Fail();

  const std::atomic<bool>& cancelled_;
  std::chrono::milliseconds timeout_{};
  std::chrono::milliseconds tcp_timeout_{};
  std::chrono::steady_clock::time_point deadline_;
  std::unique_ptr<pg_conn, Closer> connection_;
};

}  // namespace tern::sink
