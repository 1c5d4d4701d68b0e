// Identifies callers of the admin API by their JWT (admin.jwt). Immutable; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/admin/api/outcome.h"
#include "broker/admission/admin_tokens.h"
#include "broker/auth/jwt_keys.h"
#include "broker/config/settings.h"

namespace tern::admin {

class JwtAuthenticator {
 public:
  JwtAuthenticator(config::AdminJwt settings, auth::JwtKeys keys);

  // Fails with kUnauthenticated for an invalid token, and with kForbidden for one without a role.
  // `now_s` is Unix time.
  Outcome Authenticate(std::string_view token, std::int64_t now_s,
                       admission::AdminTokens::Owner& user) const;

  // Empty: none but Authorization.
  [[nodiscard]] const std::string& header() const { return settings_.header; }

 private:
  config::AdminJwt settings_;
  auth::JwtKeys keys_;
};

}  // namespace tern::admin
