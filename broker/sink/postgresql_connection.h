// A libpq connection whose calls end at a deadline, or when they are cancelled. The exception is
// libpq's lookup of a host name, which only the resolver's timeout bounds.

#pragma once

#include <atomic>
#include <chrono>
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
  std::vector<std::vector<std::string>> rows = {};  // of the last statement that returns rows

  [[nodiscard]] bool ok() const { return error.empty(); }
};

class PostgresqlConnection {
 public:
  explicit PostgresqlConnection(const std::atomic<bool>& cancelled) : cancelled_(cancelled) {}

  // The problem quotes nothing of the URL.
  static std::optional<std::string> CheckUrl(const std::string& url);

  // For all calls until the next one of this.
  void StartTimeout(std::chrono::milliseconds timeout);
  SqlReply Connect(const std::string& url, const std::string& password);

  // Runs the statements as one transaction. If the last is COPY FROM STDIN and the reply is ok(),
  // FinishCopy() commits the transaction, or rolls it back if it is given a reason to.
  SqlReply Execute(const std::string& statements);
  SqlReply FinishCopy(std::string_view data, const char* abort_reason = nullptr);

 private:
  struct Closer {
    void operator()(pg_conn* connection) const;
  };

  [[nodiscard]] bool Await(short events) const;
  [[nodiscard]] bool Flush();
  SqlReply ReadReply();
  // Closes the connection, and says why the last step failed.
  SqlReply Fail();

  const std::atomic<bool>& cancelled_;
  std::chrono::milliseconds timeout_{};
  std::chrono::steady_clock::time_point deadline_;
  std::unique_ptr<pg_conn, Closer> connection_;
};

}  // namespace tern::sink
