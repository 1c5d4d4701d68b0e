// Derives the line of a user in `auth.scram_file` from a password (RFC 5802, section 3).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tern::ctl {

// Uses a random salt. Throws std::runtime_error if the password is not UTF-8 or the iterations are
// too few.
[[nodiscard]] std::string MakeScramEntry(std::string_view user, std::string_view password,
                                         std::uint32_t iterations);

}  // namespace tern::ctl
