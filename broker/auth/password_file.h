// The password file, in the formats that mosquitto_passwd writes.
//
//   NAME:$6$SALT$HASH              SHA-512 of password and salt
//   NAME:$7$ITERATIONS$SALT$HASH   PBKDF2 with HMAC-SHA-512
//   NAME:$argon2id$v=19$m=KIB,t=PASSES,p=LANES$SALT$HASH
//
// Salt and hash are Base64. Every line must be good: one that cannot be read would otherwise be a
// user who cannot connect and no word of why. Pure; CheckPassword() takes milliseconds of CPU on
// purpose and is not for a reactor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/acl_file.h"
#include "broker/auth/base64.h"

namespace tern::auth {

struct PasswordHash {
  // Limits the time that one check can take.
  static constexpr std::uint32_t kIterationsMax = 5'000'000;
  // Limit the memory and the time of one Argon2id check. Mosquitto uses 46 MiB and one pass.
  static constexpr std::uint32_t kMemoryKibMax = 128 * 1024;
  static constexpr std::uint32_t kPassesMax = 32;
  static constexpr std::uint32_t kLanesMax = 64;

  std::uint32_t iterations = 0;  // of PBKDF2, or Argon2id's passes; 0: one round of SHA-512
  Bytes salt;
  Bytes hash;                    // 64 bytes; Argon2id: 16 to 64
  std::uint32_t memory_kib = 0;  // above 0: Argon2id
  std::uint32_t lanes = 0;
};

struct PasswordFile {
  std::map<std::string, PasswordHash, std::less<>> users;
  // The first Argon2id hash. It is computed for unknown users, whom a fast rejection would reveal.
  std::optional<PasswordHash> decoy;
};

struct ParsedPasswords {
  PasswordFile file;
  std::vector<LineProblem> problems;  // not empty: `file` must not be used
  std::vector<LineProblem> warnings;
};

[[nodiscard]] ParsedPasswords ParsePasswords(std::string_view text);

// Parses the part of a line after "NAME:". Returns what is wrong, or an empty text.
[[nodiscard]] std::string ParsePasswordHash(std::string_view text, PasswordHash& hash);

// In a time that does not depend on how much of it is right.
[[nodiscard]] bool CheckPassword(const PasswordHash& expected, std::string_view password);

// Something to check when there is no such user, so that this takes as long as a wrong password.
[[nodiscard]] const PasswordHash& NobodysHash();

// Changes when the entry does; to find out whether a reload changed a user.
[[nodiscard]] std::uint64_t Mark(const PasswordHash& hash);

}  // namespace tern::auth
