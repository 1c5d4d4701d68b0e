// Keys that tokens may be signed with.
//
// A key belongs to one family of algorithms from the moment it is read, and a token's word for its
// algorithm can only choose within it: a public RSA key never serves as a secret (the confusion of
// algorithms that broke many libraries). A JSON Web Key Set (RFC 7517) has as many keys as rotation
// needs; jwt_key_file.h reads the other formats. Immutable; any thread.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/base64.h"

namespace tern::auth {

enum class JwtFamily : std::uint8_t { kHmac, kRsa, kEc, kEdwards };

// A signature algorithm of RFC 7518, RFC 8037 or RFC 9864.
struct JwtAlgorithm {
  std::string_view name;
  JwtFamily family = JwtFamily::kHmac;
  const EVP_MD* (*digest)() = nullptr;  // null for kEdwards
  std::string_view curve = {};          // empty: any of the family
  std::size_t number_bytes = 0;         // kEc: of each half of the signature
  bool pss = false;                     // kRsa: RSASSA-PSS instead of PKCS #1 v1.5
};

// Null if the algorithm is not supported.
[[nodiscard]] const JwtAlgorithm* FindJwtAlgorithm(std::string_view name);

struct JwtKey {
  static constexpr std::size_t kSecretBytesMin = 32;

  std::string id;         // "kid"; empty: fits every token of the family
  std::string algorithm;  // "RS256" when the key is for this one only
  JwtFamily family = JwtFamily::kHmac;
  Bytes secret;                   // kHmac
  std::shared_ptr<EVP_PKEY> key;  // the others
  std::string curve;              // kEc and kEdwards: "P-256", "Ed25519"

  [[nodiscard]] bool Supports(const JwtAlgorithm& wanted) const;
};

struct JwtKeys {
  static constexpr std::size_t kMax = 1024;
  std::vector<JwtKey> keys;
};

// Parses DER (SubjectPublicKeyInfo, PKCS #1 or a certificate) or an uncompressed EC point. Null if
// the bytes are none of these.
[[nodiscard]] std::shared_ptr<EVP_PKEY> ParseBinaryPublicKey(std::string_view bytes);

// Each adds to `keys` and returns what is wrong, or an empty text.
[[nodiscard]] std::string AddPublicKey(std::shared_ptr<EVP_PKEY> public_key, JwtKeys& keys);
// Reads a key set or a single JWK. Unusable keys are left out and described in `skipped` (RFC 7517,
// section 5); it is a problem only if no key remains.
[[nodiscard]] std::string ReadJwks(std::string_view text, JwtKeys& keys,
                                   std::vector<std::string>& skipped);

}  // namespace tern::auth
