// Checks the syntax and sizes of an edit before it is proposed. Applying checks only what depends
// on the state, so these rules can change without a new format. Stateless, any thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "broker/accounts/change.h"

namespace tern::accounts {

inline constexpr std::size_t kNameBytesMax = 256;  // of names, client IDs, reasons and hashes
inline constexpr std::size_t kFilterBytesMax = 1024;
inline constexpr std::size_t kEditsMax = 1000;  // of one change

// Returns what is wrong, or an empty text. It never quotes a password hash.
[[nodiscard]] std::string ValidateEdit(const Edit& edit);

// "read", "write", "readwrite", "deny".
[[nodiscard]] std::optional<auth::Access> ParseAccessName(std::string_view name) noexcept;
[[nodiscard]] const char* GetAccessName(auth::Access access) noexcept;

// "client", "user", "network".
[[nodiscard]] std::optional<auth::BanKind> ParseBanKind(std::string_view name) noexcept;
[[nodiscard]] const char* GetBanKindName(auth::BanKind kind) noexcept;

}  // namespace tern::accounts
