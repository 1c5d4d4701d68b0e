#include "broker/auth/password_text.h"

#include <openssl/evp.h>
#include <openssl/rand.h>

namespace tern::auth {
namespace {

std::string EncodeUnpadded(const Bytes& bytes) {
  std::string text = EncodeBase64(bytes);
  while (text.ends_with('=')) text.pop_back();
  return text;
}

}  // namespace

std::string FormatPasswordHash(const PasswordHash& hash) {
  const std::string iterations = std::to_string(hash.iterations);
  if (hash.memory_kib > 0) {
    return "$argon2id$v=19$m=" + std::to_string(hash.memory_kib) + ",t=" + iterations +
           ",p=" + std::to_string(hash.lanes) + "$" + EncodeUnpadded(hash.salt) + "$" +
           EncodeUnpadded(hash.hash);
  }
  const std::string head = hash.iterations == 0 ? "$6$" : "$7$" + iterations + "$";
  return head + EncodeBase64(hash.salt) + "$" + EncodeBase64(hash.hash);
}

std::optional<std::string> HashPassword(std::string_view password, std::uint32_t iterations) {
  PasswordHash hash{iterations, Bytes(12), Bytes(64)};
  const auto salt_size = static_cast<int>(hash.salt.size());
  if (RAND_bytes(hash.salt.data(), salt_size) != 1 ||
      PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), hash.salt.data(),
                        salt_size, static_cast<int>(iterations), EVP_sha512(),
                        static_cast<int>(hash.hash.size()), hash.hash.data()) != 1) {
    return std::nullopt;
  }
  return FormatPasswordHash(hash);
}

}  // namespace tern::auth
