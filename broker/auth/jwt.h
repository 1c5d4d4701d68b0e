// JSON Web Tokens (RFC 7519) as credentials: signature, times, and what their claims say.
//
// Pure: token, keys and the time in, an identity or a refusal out. Checking a signature takes tens
// of microseconds to milliseconds of CPU and is not for a reactor. Refused besides what is wrong:
// "none" and every algorithm outside the key's family, critical extensions (none is known), tokens
// without an expiry.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/access_rule.h"
#include "broker/auth/jwt_keys.h"
#include "broker/config/settings.h"

namespace tern::auth {

// Larger ones are not looked at.
inline constexpr std::size_t kTokenBytesMax = 16'384;

struct Token {
  std::string user_name;
  std::optional<std::string> client_id;   // from auth.jwt.client_id_claim
  std::string tenant;                     // from auth.jwt.tenant_claim, if that is a string
  std::shared_ptr<const RuleList> rules;  // from auth.jwt.acl_claim
  std::vector<std::string> roles;         // from the role claim, if one was named
  std::int64_t expires_at_s = 0;          // Unix time, skew included
  bool audience_unchecked = false;        // it has an aud claim, and auth.jwt.audience is not set
};

struct CheckedToken {
  std::optional<Token> token;
  std::string_view why;  // static; why there is none
};

// Three parts of which the first begins like a JSON object: somebody means it to be a token.
[[nodiscard]] bool LooksLikeToken(std::string_view text);

// `role_claim` is the name of a claim, or a path of names joined by dots; empty: none is read.
[[nodiscard]] CheckedToken CheckToken(std::string_view text, const JwtKeys& keys,
                                      const config::AuthJwt& settings, std::int64_t now_s,
                                      std::string_view role_claim = {});

}  // namespace tern::auth
