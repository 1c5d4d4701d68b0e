// Changes as log entries, and accounts as table rows (FORMAT.md). Stateless, any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/accounts/change.h"
#include "storage/base/status.h"

namespace tern::accounts {

// Whether an entry or a row of group 0 belongs to the accounts rather than to the directory.
[[nodiscard]] bool IsAccountEntry(std::span<const std::uint8_t> entry) noexcept;
[[nodiscard]] bool IsAccountKey(std::string_view key) noexcept;

// The change must have passed ValidateEdit().
[[nodiscard]] std::vector<std::uint8_t> EncodeChange(const Change& change);
Status DecodeChange(std::span<const std::uint8_t> entry, Change& change);

// Returns nothing if the accounts have no such row.
[[nodiscard]] std::optional<std::string> EncodeRow(const auth::Accounts& accounts,
                                                   std::string_view key);

// Rebuilds accounts from their rows, which must come in key order.
class RowLoader {
 public:
  Status Add(std::string_view key, std::string_view value);
  Status Finish(std::shared_ptr<const auth::Accounts>& accounts);

 private:
  Status ApplyPending();

  std::shared_ptr<auth::Accounts> accounts_ = std::make_shared<auth::Accounts>();
  Change pending_{0, {}, true};
  std::uint64_t revision_ = 0;
};

}  // namespace tern::accounts
