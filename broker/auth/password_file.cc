#include "broker/auth/password_file.h"

#include <argon2.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <array>
#include <charconv>
#include <functional>
#include <optional>

#include "broker/mqtt/protocol.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

constexpr std::size_t kHashBytes = 64;

using Digest = std::array<std::uint8_t, kHashBytes>;

// Computes all lanes on the calling thread; argon2id_verify() would start a thread for each.
bool ComputeArgon2id(const PasswordHash& parameters, std::string_view password, Digest& digest) {
  // The library writes to its inputs only if `flags` asks it to erase them.
  argon2_context context{};
  context.out = digest.data();
  context.outlen = static_cast<std::uint32_t>(parameters.hash.size());
  context.pwd = reinterpret_cast<std::uint8_t*>(const_cast<char*>(password.data()));
  context.pwdlen = static_cast<std::uint32_t>(password.size());
  context.salt = const_cast<std::uint8_t*>(parameters.salt.data());
  context.saltlen = static_cast<std::uint32_t>(parameters.salt.size());
  context.t_cost = parameters.iterations;
  context.m_cost = parameters.memory_kib;
  context.lanes = parameters.lanes;
  context.threads = 1;
  context.version = ARGON2_VERSION_13;
  return argon2_ctx(&context, Argon2_id) == ARGON2_OK;
}

bool Compute(const PasswordHash& parameters, std::string_view password, Digest& digest) {
  if (parameters.memory_kib > 0) return ComputeArgon2id(parameters, password, digest);
  if (parameters.iterations > 0) {
    return PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                             parameters.salt.data(), static_cast<int>(parameters.salt.size()),
                             static_cast<int>(parameters.iterations), EVP_sha512(),
                             static_cast<int>(digest.size()), digest.data()) == 1;
  }
  EVP_MD_CTX* context = EVP_MD_CTX_new();
  const bool good =
      context != nullptr && EVP_DigestInit_ex(context, EVP_sha512(), nullptr) == 1 &&
      EVP_DigestUpdate(context, password.data(), password.size()) == 1 &&
      EVP_DigestUpdate(context, parameters.salt.data(), parameters.salt.size()) == 1 &&
      EVP_DigestFinal_ex(context, digest.data(), nullptr) == 1;
  EVP_MD_CTX_free(context);
  return good;
}

// The text up to the next '$', which is cut off with it.
std::optional<std::string_view> TakePart(std::string_view& text) {
  const std::size_t dollar = text.find('$');
  if (dollar == std::string_view::npos) return std::nullopt;
  const std::string_view part = text.substr(0, dollar);
  text.remove_prefix(dollar + 1);
  return part;
}

// Removes `prefix` and the number after it from `text`.
bool TakeParameter(std::string_view& text, std::string_view prefix, std::uint32_t& value) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  text.remove_prefix(static_cast<std::size_t>(rest - text.data()));
  return error == std::errc{};
}

// Returns what is wrong, or an empty text.
std::string ParseArgon2id(std::string_view text, PasswordHash& hash) {
  constexpr std::size_t kHashBytesMin = 16;
  constexpr std::uint32_t kKibPerLaneMin = 8;
  if (!TakeParameter(text, "$argon2id$v=19$m=", hash.memory_kib) ||
      !TakeParameter(text, ",t=", hash.iterations) || !TakeParameter(text, ",p=", hash.lanes) ||
      TakePart(text) != "") {
    return "expected $argon2id$v=19$m=KIB,t=PASSES,p=LANES$SALT$HASH";
  }
  if (hash.lanes == 0 || hash.lanes > PasswordHash::kLanesMax || hash.iterations == 0 ||
      hash.iterations > PasswordHash::kPassesMax || hash.memory_kib < kKibPerLaneMin * hash.lanes ||
      hash.memory_kib > PasswordHash::kMemoryKibMax) {
    return "the Argon2id cost is out of range; hash the password with m from 8 per lane to " +
           std::to_string(PasswordHash::kMemoryKibMax) + ", t from 1 to " +
           std::to_string(PasswordHash::kPassesMax) + " and p from 1 to " +
           std::to_string(PasswordHash::kLanesMax);
  }
  const auto salt = TakePart(text);
  if (!salt) return "the hash has no salt";
  auto salt_bytes = DecodeAnyBase64(*salt);
  auto hash_bytes = DecodeAnyBase64(text);
  if (!salt_bytes || salt_bytes->size() < ARGON2_MIN_SALT_LENGTH) {
    return "the salt is not Base64 of at least 8 bytes";
  }
  if (!hash_bytes || hash_bytes->size() < kHashBytesMin || hash_bytes->size() > kHashBytes) {
    return "the hash is not Base64 of 16 to 64 bytes";
  }
  hash.salt = std::move(*salt_bytes);
  hash.hash = std::move(*hash_bytes);
  return {};
}

// Returns what is wrong, or an empty text.
std::string ParseHash(std::string_view text, PasswordHash& hash) {
  if (text.starts_with("$argon2id$")) return ParseArgon2id(text, hash);
  const bool sha512 = text.starts_with("$6$");
  const bool pbkdf2 = text.starts_with("$7$");
  if (!sha512 && !pbkdf2) {
    // Not mosquitto_passwd -U: it would also hash the hashes of the other users.
    return "expected a $6$, $7$ or $argon2id$ hash; to replace a plain-text password or another "
           "kind of hash, delete the line and add the user with ternctl passwd";
  }
  text.remove_prefix(3);
  if (pbkdf2) {
    const auto number = TakePart(text);
    if (!number) return "the hash is truncated after $7$";
    const char* end = number->data() + number->size();
    const auto [rest, error] = std::from_chars(number->data(), end, hash.iterations);
    if (error != std::errc{} || rest != end || hash.iterations == 0 ||
        hash.iterations > PasswordHash::kIterationsMax) {
      return "the number of iterations is not between 1 and " +
             std::to_string(PasswordHash::kIterationsMax);
    }
  }
  const auto salt = TakePart(text);
  if (!salt) return "the hash has no salt";
  auto salt_bytes = DecodeBase64(*salt);
  auto hash_bytes = DecodeBase64(text);
  if (!salt_bytes || salt_bytes->empty()) return "the salt is not Base64";
  if (!hash_bytes || hash_bytes->size() != kHashBytes) return "the hash is not Base64 of 64 bytes";
  hash.salt = std::move(*salt_bytes);
  hash.hash = std::move(*hash_bytes);
  return {};
}

}  // namespace

ParsedPasswords ParsePasswords(std::string_view text) {
  ParsedPasswords parsed;
  ForEachLine(text, [&](std::size_t number, std::string_view line) {
    const auto wrong = [&](std::string sentence) {
      parsed.problems.push_back({number, std::move(sentence)});
    };
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) return wrong("expected NAME:HASH");
    const std::string_view name = Trim(line.substr(0, colon));
    if (name.empty()) return wrong("the user name is empty");
    if (name.size() > mqtt::kMaxStringSize) return wrong("the user name is too long");
    PasswordHash hash;
    // Mosquitto ignores further fields.
    const std::string_view fields = StripComment(line.substr(colon + 1));
    const std::string problem = ParseHash(Trim(fields.substr(0, fields.find(':'))), hash);
    if (!problem.empty()) return wrong(problem);
    if (hash.memory_kib > 0 && !parsed.file.decoy) parsed.file.decoy = hash;
    if (!parsed.file.users.insert_or_assign(std::string(name), std::move(hash)).second) {
      parsed.warnings.push_back(
          {number, "duplicate user; the last line applies, delete the others"});
    }
  });
  return parsed;
}

std::string ParsePasswordHash(std::string_view text, PasswordHash& hash) {
  return ParseHash(text, hash);
}

bool CheckPassword(const PasswordHash& expected, std::string_view password) {
  Digest digest{};
  const std::size_t size = expected.hash.size();
  const bool size_valid = expected.memory_kib > 0 ? size <= kHashBytes : size == kHashBytes;
  return size_valid && Compute(expected, password, digest) &&
         CRYPTO_memcmp(expected.hash.data(), digest.data(), size) == 0;
}

const PasswordHash& NobodysHash() {
  // As many iterations as mosquitto_passwd takes; no password has a hash of zeros.
  static const PasswordHash hash{101, Bytes(12, 1), Bytes(kHashBytes, 0)};
  return hash;
}

std::uint64_t Mark(const PasswordHash& hash) {
  const auto text = [](const Bytes& bytes) {
    return std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  };
  const std::hash<std::string_view> of;
  return of(text(hash.hash)) * 31 + of(text(hash.salt)) + hash.iterations;
}

}  // namespace tern::auth
