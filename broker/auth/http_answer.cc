#include "broker/auth/http_answer.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "broker/auth/acl_file.h"
#include "broker/auth/base64.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/utf8.h"
#include "broker/tenancy/names.h"

namespace tern::auth {

namespace {

using Json = nlohmann::json;
using mqtt::Reason;

Verdict Unavailable(std::string_view why) {
  return {Reason::kServerUnavailable, why, kHttpRule, nullptr};
}

Verdict Denied() {
  return {Reason::kBadUserNameOrPassword, "denied by the authentication service", kHttpRule,
          nullptr};
}

// Null if the field is missing or null, as serializers write an optional field that is not set.
const Json* FindField(const Json& answer, const char* name) {
  const auto found = answer.find(name);
  return found == answer.end() || found->is_null() ? nullptr : &*found;
}

// A number, or one in a string as protobuf writes 64-bit integers; 0 if it is neither.
double ReadSeconds(const Json& value) {
  if (value.is_number()) return value.get<double>();
  if (!value.is_string()) return 0;
  const auto& text = value.get_ref<const std::string&>();
  std::int64_t seconds = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  return error == std::errc{} && end == text.data() + text.size() ? static_cast<double>(seconds)
                                                                  : 0;
}

// Enums are often serialized as "ALLOW" or "Allow".
bool IsResult(const Json& value, std::string_view result) {
  return value.is_string() &&
         std::ranges::equal(value.get_ref<const std::string&>(), result, [](char a, char b) {
           return std::tolower(static_cast<unsigned char>(a)) == b;
         });
}

Verdict Allow(const Json& answer, const Credentials& credentials) {
  auto identity = std::make_shared<Identity>();
  identity->user_name = credentials.user_name.value_or("");
  identity->client_id = credentials.client_id;
  identity->verified = true;
  identity->provider = "http";
  if (const Json* user = FindField(answer, "user_name")) {
    if (!user->is_string())
      return Unavailable("invalid authentication response: the user name is not a string");
    identity->user_name = user->get<std::string>();
  }
  if (!ValidUserName(identity->user_name)) {
    return Unavailable("invalid authentication response: the user name is not valid");
  }
  if (const Json* acl = FindField(answer, "acl")) {
    // Lua writes an empty list as {}.
    if (!acl->is_array() && *acl != Json::object())
      return Unavailable("invalid authentication response: the ACL is not a list");
    auto rules = std::make_shared<RuleList>();
    for (const Json& text : *acl) {
      AccessRule rule;
      if (!text.is_string() || !ParseRule(text.get_ref<const std::string&>(), true, rule).empty()) {
        return Unavailable("invalid authentication response: malformed ACL rule");
      }
      rules->Add(std::move(rule));
    }
    identity->rules = std::move(rules);
  }
  if (const Json* valid = FindField(answer, "valid_for")) {
    const double seconds = ReadSeconds(*valid);
    // 0 must not mean "no limit": it is also the time left of a credential that has just expired.
    if (seconds <= 0) {
      return Unavailable(
          "invalid authentication response: \"valid_for\" must be a positive number of seconds; "
          "omit it for no limit");
    }
    identity->valid_for_s = static_cast<std::int64_t>(std::clamp(seconds, 1.0, 1e9));
  }
  Verdict verdict{Reason::kSuccess, {}, "", std::move(identity)};
  if (const Json* tenant = FindField(answer, "tenant"); tenant != nullptr && *tenant != "") {
    // Not a failure, or one tenant's bad name would open the circuit breaker for all.
    const bool is_valid = tenant->is_string() && tenancy::IsValidName(tenant->get<std::string>());
    verdict.tenant = is_valid ? tenant->get<std::string>() : "(invalid)";
  }
  return verdict;
}

}  // namespace

std::string HttpQuestion(const Credentials& credentials) {
  Json question = {{"client_id", credentials.client_id}, {"peer", credentials.peer}};
  if (credentials.user_name) question["user_name"] = *credentials.user_name;
  if (!credentials.tenant.empty()) question["tenant"] = credentials.tenant;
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
  if (status != 200) return Unavailable("the authentication service returned an error status");
  const Json answer = Json::parse(body, nullptr, false);
  if (!answer.is_object()) return Unavailable("invalid authentication response: not a JSON object");
  const auto result = answer.find("result");
  if (result == answer.end())
    return Unavailable("invalid authentication response: \"result\" is missing");
  if (IsResult(*result, "deny")) return Denied();
  if (IsResult(*result, "allow")) return Allow(answer, credentials);
  return Unavailable("invalid authentication response: unknown \"result\"");
}

}  // namespace tern::auth
