#include "tools/ternctl/scram_entry.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <uninorm.h>
#include <unistr.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <stdexcept>

#include "broker/auth/base64.h"
#include "broker/auth/scram.h"

namespace tern::ctl {
namespace {

// As long as the salts that the broker makes up for unknown users.
constexpr std::size_t kScramSaltBytes = 16;

using ScramKey = std::array<std::uint8_t, SHA256_DIGEST_LENGTH>;

void RequireCryptoSuccess(bool succeeded) {
  if (!succeeded) throw std::runtime_error("OpenSSL failed to derive the SCRAM keys");
}

// Clients apply SASLprep, which includes NFKC.
std::string NormalizePassword(std::string_view password) {
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(password.data());
  if (u8_check(bytes, password.size()) != nullptr) {
    throw std::runtime_error("the password is not valid UTF-8, which SCRAM requires");
  }
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, void (*)(void*)> normalized(
      u8_normalize(UNINORM_NFKC, bytes, password.size(), nullptr, &size), &std::free);
  if (normalized == nullptr) throw std::runtime_error("cannot normalize the password");
  return {reinterpret_cast<const char*>(normalized.get()), size};
}

ScramKey DeriveScramKey(const ScramKey& salted_password, std::string_view label) {
  ScramKey key{};
  RequireCryptoSuccess(HMAC(EVP_sha256(), salted_password.data(),
                            static_cast<int>(salted_password.size()),
                            reinterpret_cast<const std::uint8_t*>(label.data()), label.size(),
                            key.data(), nullptr) != nullptr);
  return key;
}

}  // namespace

std::string MakeScramEntry(std::string_view user, std::string_view password,
                           std::uint32_t iterations) {
  if (iterations < auth::ScramUser::kIterationsMin) {
    throw std::runtime_error("SCRAM needs --iterations of at least " +
                             std::to_string(auth::ScramUser::kIterationsMin));
  }
  const std::string normalized = NormalizePassword(password);
  std::array<std::uint8_t, kScramSaltBytes> salt{};
  RequireCryptoSuccess(RAND_bytes(salt.data(), static_cast<int>(salt.size())) == 1);
  ScramKey salted{};
  RequireCryptoSuccess(PKCS5_PBKDF2_HMAC(normalized.data(), static_cast<int>(normalized.size()),
                                         salt.data(), static_cast<int>(salt.size()),
                                         static_cast<int>(iterations), EVP_sha256(),
                                         static_cast<int>(salted.size()), salted.data()) == 1);
  const ScramKey client_key = DeriveScramKey(salted, "Client Key");
  const ScramKey server_key = DeriveScramKey(salted, "Server Key");
  ScramKey stored_key{};
  RequireCryptoSuccess(SHA256(client_key.data(), client_key.size(), stored_key.data()) != nullptr);
  return std::string(user) + ':' + std::string(auth::kScramMethod) + '$' +
         std::to_string(iterations) + ':' + auth::EncodeBase64(salt) + '$' +
         auth::EncodeBase64(stored_key) + ':' + auth::EncodeBase64(server_key);
}

}  // namespace tern::ctl
