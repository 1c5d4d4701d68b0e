#include "broker/auth/jwt_provider.h"

#include <ctime>
#include <utility>

#include "broker/auth/access_set.h"
#include "broker/auth/jwt.h"
#include "broker/tenancy/names.h"
#include "storage/base/log.h"

namespace tern::auth {

namespace {

using mqtt::Reason;

constexpr const char* kJwtRule = "auth.jwt";

std::int64_t SystemClock() {
  return std::time(nullptr);
}

}  // namespace

JwtProvider::JwtProvider(const config::AuthJwt& settings, Executor& pool, std::int64_t (*clock_s)())
    : settings_(settings), pool_(pool), clock_s_(clock_s != nullptr ? clock_s : &SystemClock) {}

bool JwtProvider::Takes(const Credentials& credentials) const {
  return credentials.access->jwt && credentials.password && LooksLikeToken(*credentials.password);
}

void JwtProvider::Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) {
  if (!pool_.Submit([this, credentials, reply] { reply(Check(*credentials)); })) {
    reply({Reason::kServerBusy, "the credential verification queue is full", kJwtRule, nullptr});
  }
}

Verdict JwtProvider::Check(const Credentials& credentials) const {
  const std::int64_t now_s = clock_s_();
  CheckedToken checked =
      CheckToken(*credentials.password, *credentials.access->jwt, settings_, now_s);
  if (!checked.token) return {Reason::kBadUserNameOrPassword, checked.why, kJwtRule, nullptr};
  if (checked.token->client_id && *checked.token->client_id != credentials.client_id) {
    return {Reason::kNotAuthorized, "the token is for another client identifier", kJwtRule,
            nullptr};
  }
  if (!settings_.tenant_claim.empty() && !tenancy::IsValidName(checked.token->tenant)) {
    return {Reason::kNotAuthorized, "the token has no valid tenant claim", kJwtRule, nullptr};
  }
  if (checked.token->audience_unchecked && !warned_of_audience_.exchange(true)) {
    log::Warn(
        "accepted a token without checking its aud claim, so tokens that were issued for other "
        "services are accepted too; set auth.jwt.audience",
        {{"user", checked.token->user_name}});
  }
  auto identity = std::make_shared<Identity>();
  identity->user_name = std::move(checked.token->user_name);
  identity->client_id = credentials.client_id;
  identity->verified = true;
  identity->provider = name();
  identity->rules = std::move(checked.token->rules);
  identity->expires_at_s = checked.token->expires_at_s;
  Verdict verdict{Reason::kSuccess, {}, "", std::move(identity)};
  verdict.tenant = std::move(checked.token->tenant);
  return verdict;
}

}  // namespace tern::auth
