// Reads all tenants, run-time users, roles and bans from a broker, and writes many of them to one.
//
// Records are JSON objects of the kinds "tenant", "role", "user" and "ban" (FORMAT.md).
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternctl/admin_port.h"

namespace tern::ctl {

// Like AdminPort::Ask(), but repeats a request that the broker rejected as unavailable.
using AskWithRetry = std::function<Json(const char* verb, const char* path,
                                        const AdminPort::Fields& fields, const Json& body)>;

[[nodiscard]] bool IsAccountRecord(std::string_view kind);

[[nodiscard]] bool HasAccounts(const AskWithRetry& ask);

// Omits those that are being deleted. Returns nothing if the broker has none at all.
[[nodiscard]] std::optional<std::vector<Json>> ExportTenants(const AskWithRetry& ask);

// Passes each role to `take` before the users that have it.
void ExportAccounts(const AskWithRetry& ask,
                    const std::function<void(const char* kind, const Json& record)>& take);

// Sends records in batches, each of which is imported whole or not at all.
class AccountUploader {
 public:
  AccountUploader(AskWithRetry ask, bool replace) : ask_(std::move(ask)), replace_(replace) {}

  void Add(const std::string& kind, Json record);
  void Flush();

  // Records that the broker has accepted.
  [[nodiscard]] std::size_t sent() const { return sent_; }

 private:
  const AskWithRetry ask_;
  const bool replace_;
  Json batch_;
  std::size_t batch_records_ = 0;
  std::size_t batch_bytes_ = 0;
  std::size_t sent_ = 0;
};

}  // namespace tern::ctl
