// Writes password hashes in the text form that ParsePasswordHash() reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/auth/password_file.h"

namespace tern::auth {

// Each check of a password then costs a few milliseconds of CPU.
inline constexpr std::uint32_t kDefaultHashIterations = 10'000;

[[nodiscard]] std::string FormatPasswordHash(const PasswordHash& hash);

// PBKDF2-SHA-512 with a random salt, as mosquitto_passwd writes it. Nothing: OpenSSL failed.
[[nodiscard]] std::optional<std::string> HashPassword(std::string_view password,
                                                      std::uint32_t iterations);

}  // namespace tern::auth
