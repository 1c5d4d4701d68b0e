#include "broker/auth/password_file.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <array>
#include <charconv>
#include <functional>
#include <optional>

#include "broker/auth/lines.h"
#include "broker/mqtt/protocol.h"

namespace tern::auth {

namespace {

constexpr std::size_t kHashBytes = 64;

using Digest = std::array<std::uint8_t, kHashBytes>;

bool Compute(const PasswordHash& parameters, std::string_view password, Digest& digest) {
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

// Returns what is wrong, or an empty text.
std::string ParseHash(std::string_view text, PasswordHash& hash) {
  const bool sha512 = text.starts_with("$6$");
  const bool pbkdf2 = text.starts_with("$7$");
  if (!sha512 && !pbkdf2) {
    return "expected a $6$ or $7$ hash; convert plain-text passwords with mosquitto_passwd -U";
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
    const std::string problem = ParseHash(Trim(line.substr(colon + 1)), hash);
    if (!problem.empty()) return wrong(problem);
    if (!parsed.file.users.emplace(name, std::move(hash)).second) {
      return wrong("duplicate user");
    }
  });
  return parsed;
}

bool CheckPassword(const PasswordHash& expected, std::string_view password) {
  Digest digest{};
  const bool computed = Compute(expected, password, digest);
  return computed && expected.hash.size() == digest.size() &&
         CRYPTO_memcmp(expected.hash.data(), digest.data(), digest.size()) == 0;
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
