#include "broker/hook/login_provider.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "broker/hook/cache_key.h"
#include "broker/hook/service.h"

namespace tern::hook {

namespace {

constexpr std::string_view kLoginProviderName = "hook";
constexpr const char* kLoginRule = "hooks";
constexpr std::int64_t kValidSecondsMax = 1'000'000'000;

struct PendingLogin {
  std::shared_ptr<const std::vector<Service*>> services;
  Login login;
  std::string key;
  auth::Reply reply;
};

// `peer` is "127.0.0.1:1883", "[::1]:1883", or a word without a colon.
void SplitPeer(std::string_view peer, ClientInfo& client) {
  const std::size_t colon = peer.rfind(':');
  if (colon == std::string_view::npos) return;
  std::from_chars(peer.data() + colon + 1, peer.data() + peer.size(), client.port);
  client.address = peer.starts_with('[') ? peer.substr(1, colon - 2) : peer.substr(0, colon);
}

Login MakeLogin(const auth::Credentials& credentials) {
  Login login;
  login.client.client_id = credentials.client_id;
  login.client.tenant = credentials.tenant;
  login.client.user_name = credentials.user_name;
  login.client.version = credentials.version;
  login.client.clean_start = credentials.clean_start;
  SplitPeer(credentials.peer, login.client);
  login.password = credentials.password;
  login.transport_user = credentials.transport_user;
  login.user_properties = credentials.user_properties;
  login.details = credentials.details;
  return login;
}

auth::Verdict AllowLogin(const Login& login, LoginResult result) {
  // The session finds all other conflicts, but a Verdict cannot tell "global" from "not named".
  if (result.tenant && result.tenant->empty() && !login.client.tenant.empty()) {
    return {mqtt::Reason::kNotAuthorized,
            "a hook returned an empty mountpoint for a tenant's client", kLoginRule, nullptr};
  }
  auto identity = std::make_shared<auth::Identity>();
  if (result.user_name) {
    identity->user_name = std::move(*result.user_name);
  } else if (!login.transport_user.empty()) {
    identity->user_name = login.transport_user;
  } else {
    identity->user_name = login.client.user_name.value_or("");
  }
  identity->client_id = result.overrides.client_id.value_or(login.client.client_id);
  identity->verified = true;
  identity->provider = kLoginProviderName;
  if (result.rules) {
    auto rules = std::make_shared<auth::RuleList>();
    for (auth::AccessRule& rule : *result.rules) rules->Add(std::move(rule));
    identity->rules = std::move(rules);
  }
  const auto lifetime = result.valid_for.count() > 0 ? result.valid_for : result.max_lifetime;
  identity->valid_for_s = std::min<std::int64_t>(lifetime.count(), kValidSecondsMax);
  identity->attributes = std::move(result.attributes);
  identity->max_payload_size = result.max_payload_size;
  identity->max_publish_rate = result.max_publish_rate;
  auth::Verdict verdict{mqtt::Reason::kSuccess, {}, "", std::move(identity)};
  verdict.overrides = std::move(result.overrides);
  verdict.tenant = std::move(result.tenant).value_or("");
  return verdict;
}

auth::Verdict DenyLogin(const Login& login) {
  const bool shown = login.client.user_name || login.password;
  return {shown ? mqtt::Reason::kBadUserNameOrPassword : mqtt::Reason::kNotAuthorized,
          "denied by an authentication hook", kLoginRule, nullptr};
}

void AskLoginHook(const std::shared_ptr<const PendingLogin>& pending, std::size_t index) {
  if (index == pending->services->size()) {
    auth::Verdict verdict;
    verdict.abstains = true;
    return pending->reply(std::move(verdict));
  }
  auto done = [pending, index](OrFailure<LoginResult> answer) {
    LoginResult* result = std::get_if<LoginResult>(&answer);
    if (result == nullptr) {
      pending->reply(
          {mqtt::Reason::kServerUnavailable, "an authentication hook failed", kLoginRule, nullptr});
    } else if (result->verdict == LoginResult::Verdict::kNext) {
      AskLoginHook(pending, index + 1);
    } else if (result->verdict == LoginResult::Verdict::kAllow) {
      pending->reply(AllowLogin(pending->login, std::move(*result)));
    } else {
      pending->reply(DenyLogin(pending->login));
    }
  };
  (*pending->services)[index]->Authenticate(pending->login, pending->key, std::move(done));
}

}  // namespace

LoginProvider::LoginProvider(std::vector<Service*> services)
    : services_(std::make_shared<const std::vector<Service*>>(std::move(services))) {}

std::string_view LoginProvider::name() const noexcept {
  return kLoginProviderName;
}

bool LoginProvider::Takes(const auth::Credentials& credentials) const {
  const bool has_name = credentials.user_name && !credentials.user_name->empty();
  return has_name || credentials.password || !credentials.transport_user.empty() ||
         !credentials.listener.allow_anonymous;
}

void LoginProvider::Ask(const std::shared_ptr<const auth::Credentials>& credentials,
                        auth::Reply reply) {
  auto pending = std::make_shared<PendingLogin>();
  pending->services = services_;
  pending->login = MakeLogin(*credentials);
  pending->key = MakeLoginKey(pending->login);
  pending->reply = std::move(reply);
  AskLoginHook(pending, 0);
}

}  // namespace tern::hook
