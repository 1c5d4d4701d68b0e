// Reads auth.jwt.key_file, which holds either public key material or an HMAC secret.
//
// Anyone could sign tokens if a public key were used as a secret (RFC 8725, section 2.1). So a file
// is a secret only if it contains no recognizable key. PEM, DER, JWK and JWKS are read, also when
// wrapped in Base64 or hex; other key formats and damaged keys are refused. A bare RSA modulus or a
// raw Ed25519 key looks like random bytes and cannot be recognized.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/jwt_keys.h"
#include "broker/config/settings.h"

namespace tern::auth {

// Adds the file's keys to `keys`. Returns the problem, or an empty string. Parts of the file
// that are not used are described in `skipped`.
[[nodiscard]] std::string ReadKeyFile(std::string_view text, JwtKeys& keys,
                                      std::vector<std::string>& skipped);

// Reads the key file and the JWKS file of `settings`. Messages name them as keys of `section`, such
// as "auth.jwt". The result is incomplete if a problem was added.
[[nodiscard]] JwtKeys LoadJwtKeys(std::string_view section, const config::AuthJwt& settings,
                                  std::vector<std::string>& problems,
                                  std::vector<std::string>& warnings);

}  // namespace tern::auth
