#include "broker/admin/api/jwt_authenticator.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/admin/api/escape.h"
#include "broker/auth/jwt.h"

namespace tern::admin {

JwtAuthenticator::JwtAuthenticator(config::AdminJwt settings, auth::JwtKeys keys)
    : settings_(std::move(settings)), keys_(std::move(keys)) {
  settings_.token.acl_claim.clear();  // MQTT rules mean nothing here
}

// The console recognizes both failures by their first words.
Outcome JwtAuthenticator::Authenticate(std::string_view token, std::int64_t now_s,
                                       admission::AdminTokens::Owner& user) const {
  const auth::CheckedToken checked =
      auth::CheckToken(token, keys_, settings_.token, now_s, settings_.role_claim);
  if (!checked.token) {
    return {Outcome::Kind::kUnauthenticated, "invalid JWT: " + std::string(checked.why)};
  }
  const auth::Token& claims = *checked.token;
  const auto has_one_of = [&claims](const std::vector<std::string>& roles) {
    return std::ranges::find_first_of(claims.roles, roles) != claims.roles.end();
  };
  const bool may_write = has_one_of(settings_.write_roles);
  if (!may_write && !has_one_of(settings_.read_roles)) {
    return {Outcome::Kind::kForbidden,
            "no admin role: the claim " + settings_.role_claim + " of user " +
                EscapeControlCharacters(claims.user_name) +
                " holds no value of admin.jwt.read_roles or admin.jwt.write_roles"};
  }
  user = {claims.user_name, may_write ? admission::AdminRole::kWrite : admission::AdminRole::kRead};
  return {};
}

}  // namespace tern::admin
