#include "broker/auth/http_answer.h"

#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "broker/auth/acl_file.h"
#include "broker/auth/base64.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/utf8.h"

namespace tern::auth {

namespace {

using Json = nlohmann::json;
using mqtt::Reason;

Verdict Unavailable(std::string_view why) {
  return {Reason::kServerUnavailable, why, kHttpRule, nullptr};
}

Verdict Denied() {
  return {Reason::kBadUserNameOrPassword, "the service denied the client", kHttpRule, nullptr};
}

Verdict Allow(const Json& answer, const Credentials& credentials) {
  auto identity = std::make_shared<Identity>();
  identity->user_name = credentials.user_name.value_or("");
  identity->client_id = credentials.client_id;
  identity->verified = true;
  identity->provider = "http";
  if (const auto user = answer.find("user_name"); user != answer.end()) {
    if (!user->is_string()) return Unavailable("the service's user name is no text");
    identity->user_name = user->get<std::string>();
  }
  if (!ValidUserName(identity->user_name)) {
    return Unavailable("the service's user name is no name");
  }
  if (const auto acl = answer.find("acl"); acl != answer.end()) {
    if (!acl->is_array()) return Unavailable("the service's rules are no list");
    auto rules = std::make_shared<RuleList>();
    for (const Json& text : *acl) {
      AccessRule rule;
      if (!text.is_string() || !ParseRule(text.get_ref<const std::string&>(), true, rule).empty()) {
        return Unavailable("the service gave a rule that cannot be read");
      }
      rules->Add(std::move(rule));
    }
    identity->rules = std::move(rules);
  }
  if (const auto valid = answer.find("valid_for"); valid != answer.end()) {
    const double seconds = valid->is_number() ? valid->get<double>() : 0;
    if (!(seconds >= 1 && seconds <= 1e9)) {
      return Unavailable("the service's \"valid_for\" is no number of seconds");
    }
    identity->valid_for_s = static_cast<std::int64_t>(seconds);
  }
  return {Reason::kSuccess, {}, "", std::move(identity)};
}

}  // namespace

std::string HttpQuestion(const Credentials& credentials) {
  Json question = {{"client_id", credentials.client_id}, {"peer", credentials.peer}};
  if (credentials.user_name) question["user_name"] = *credentials.user_name;
  if (credentials.password) {
    const std::string& password = *credentials.password;
    if (mqtt::ValidUtf8(password)) {
      question["password"] = password;
    } else {
      question["password_base64"] = EncodeBase64(
          std::span(reinterpret_cast<const std::uint8_t*>(password.data()), password.size()));
    }
  }
  return question.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Verdict ReadHttpAnswer(long status, std::string_view body, const Credentials& credentials) {
  if (status == 401 || status == 403) return Denied();
  if (status != 200) return Unavailable("the service answered with an error");
  const Json answer = Json::parse(body, nullptr, false);
  if (!answer.is_object()) return Unavailable("the service's answer cannot be read");
  const auto result = answer.find("result");
  if (result == answer.end()) return Unavailable("the service's answer has no result");
  if (*result == "deny") return Denied();
  if (*result == "allow") return Allow(answer, credentials);
  return Unavailable("the service's answer has no result that is known");
}

}  // namespace tern::auth
