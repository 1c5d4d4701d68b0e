// Writes the password file that `auth.password_file` names, in the format of mosquitto_passwd.
//
// A file that cannot be read whole is left as it is: what stands in it would otherwise be lost. Its
// other lines, comments among them, keep their text and order. The new file takes the place of the
// old one in one step, so a broker that reloads meanwhile reads one or the other.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct PasswordChange {
  std::string file;
  std::string user;
  bool create = false;  // the file is to be made; it must not be there yet
  std::uint32_t iterations = 0;
  bool scram = false;  // the file is one for `auth.scram_file`
};

// Each check of a password costs the broker so many rounds: 10,000 are a few milliseconds of CPU.
inline constexpr std::uint32_t kDefaultIterations = 10'000;

// Adds the user or gives it another password.
[[nodiscard]] Answer SetPassword(const PasswordChange& change, std::string_view password);
[[nodiscard]] Answer DeleteUser(const PasswordChange& change);

// The first line of stdin; from a terminal it is asked for twice and not shown. Throws
// std::runtime_error with a sentence when there is none.
[[nodiscard]] std::string ReadPassword();

}  // namespace tern::ctl
