// The file of a backup, line by line (FORMAT.md). Memory use does not depend on its size.
#pragma once

#include <openssl/evp.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <istream>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternctl/admin_port.h"

namespace tern::ctl {

[[nodiscard]] inline bool IsStreamLine(std::string_view kind) {
  return kind == "stream" || kind == "queue" || kind == "sink" || kind == "record";
}

struct StreamCounts {
  std::uint64_t streams = 0;
  std::uint64_t queues = 0;
  std::uint64_t sinks = 0;
  std::uint64_t records = 0;

  void Add(std::string_view kind);
  // Adds nothing if all are 0.
  void WriteTo(Json& counts) const;

  friend bool operator==(const StreamCounts&, const StreamCounts&) = default;
};

struct BackupCounts {
  std::uint64_t retained = 0;
  std::uint64_t sessions = 0;
  std::uint64_t queued = 0;
  std::uint64_t wills = 0;
  std::uint64_t accounts = 0;  // tenants, run-time users, roles and bans
  StreamCounts streams;

  friend bool operator==(const BackupCounts&, const BackupCounts&) = default;
};

class Sha256 {
 public:
  Sha256();
  void Add(std::string_view bytes);
  // Hexadecimal digits; once.
  [[nodiscard]] std::string Take();

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_;
};

class BackupWriter {
 public:
  // `sealed`: with the first and the last line. `out` outlives it; whoever owns it sees whether it
  // could be written to. Only a sealed file refers to earlier payloads.
  // Writes `tenants`, and from then on skips the records of all other tenants.
  BackupWriter(std::ostream& out, bool sealed, bool has_streams,
               const std::optional<std::vector<Json>>& tenants);

  // False if it is skipped.
  bool Account(const char* kind, const Json& record);
  void WriteStreamLine(const std::string& kind, const Json& content);
  void Retained(const Json& message);
  void Session(const Json& session);
  void Queued(const Json& message);  // of the last session
  void Connection(const Json& connection);
  void Will(const Json& will);
  void End();
  [[nodiscard]] const BackupCounts& counts() const { return counts_; }

 private:
  [[nodiscard]] bool IsSkipped(std::string_view tenant) const;
  [[nodiscard]] bool IsClientSkipped(const Json& record) const;
  void Write(const char* kind, const Json& content);
  void WriteMessage(const char* kind, const Json& message);
  void WriteLine(const Json& object);

  std::ostream& out_;
  const bool sealed_;
  std::optional<std::set<std::string, std::less<>>> tenants_;
  bool skips_session_ = false;
  Sha256 sum_;
  BackupCounts counts_;
  std::uint64_t offset_ = 0;  // of the next line
  // The offsets of the lines with recent payloads, by SHA-256, in two generations.
  std::map<std::string, std::uint64_t> payloads_;
  std::map<std::string, std::uint64_t> older_payloads_;
};

// Calls `take` for each line between the first and the last: its kind, such as "retained", and
// what it has. Throws std::runtime_error, which
// names the line, if the file is not good; what stood before it has been taken. A sealed file must
// be seekable.
struct BackupRead {
  BackupCounts counts;
  std::chrono::system_clock::time_point time;  // when the backup was begun; sealed files only
};
using TakeLine = std::function<void(const std::string& kind, Json& content)>;
BackupRead ReadBackup(std::istream& in, bool sealed, const TakeLine& take);

}  // namespace tern::ctl
