#include "broker/hook/grpc/responses.h"

#include <google/protobuf/arena.h>
#include <google/protobuf/stubs/logging.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "broker/hook/grpc/requests.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "ternmq/hook/v1/hook.pb.h"

namespace tern::hook {
namespace {

namespace v1 = ternmq::hook::v1;

constexpr std::size_t kMaxDetailBytes = 256;

Failure MakeInvalidResponse(std::string detail) {
  return {Failure::Kind::kInvalidResponse, std::move(detail)};
}

Failure DescribeUnparsable(std::string_view type) {
  return MakeInvalidResponse(std::string("the response is not a valid ").append(type));
}

Failure DescribeWrongCount(std::size_t expected, std::string_view what, int received) {
  return MakeInvalidResponse(("expected " + std::to_string(expected) + ' ')
                                 .append(what)
                                 .append(", received " + std::to_string(received)));
}

Failure DescribeInvalidEnum(std::string_view field, int value) {
  return MakeInvalidResponse(std::string(field).append(
      value == 0 ? " is not set" : " has the unknown value " + std::to_string(value)));
}

bool ParseResponse(std::string_view bytes, google::protobuf::MessageLite& response) {
  const google::protobuf::LogSilencer silencer;  // invalid UTF-8 would be reported on stderr
  return bytes.size() <= INT32_MAX &&
         response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

std::optional<auth::Access> ConvertRuleAccess(v1::Rule::Access access) {
  switch (access) {
    case v1::Rule::READ:
      return auth::Access::kRead;
    case v1::Rule::WRITE:
      return auth::Access::kWrite;
    case v1::Rule::READ_WRITE:
      return auth::Access::kReadWrite;
    case v1::Rule::DENY:
      return auth::Access::kDeny;
    default:
      return std::nullopt;
  }
}

OrFailure<LoginResult> ReadAllowedLogin(const v1::AuthenticateResponse& response) {
  LoginResult result;
  result.verdict = LoginResult::Verdict::kAllow;
  if (response.has_user_name()) result.user_name = response.user_name();
  if (!response.tenant().empty()) result.tenant = response.tenant();
  if (response.has_acl()) result.rules.emplace();
  for (const v1::Rule& rule : response.acl().rules()) {
    const auto access = ConvertRuleAccess(rule.access());
    if (!access) return DescribeInvalidEnum("Rule.access", rule.access());
    if (const char* violation = mqtt::TopicFilterRule(rule.filter())) {
      return MakeInvalidResponse(std::string("Rule.filter is not valid: ").append(violation));
    }
    result.rules->push_back({*access, rule.filter(), true});
  }
  // 0 is the time left of a credential that has just expired, so it must not mean "no limit".
  if (response.has_valid_for_seconds() && response.valid_for_seconds() == 0) {
    return MakeInvalidResponse("valid_for_seconds must be greater than 0; omit it for no limit");
  }
  result.valid_for = std::chrono::seconds(response.valid_for_seconds());
  result.cache_for = std::chrono::seconds(response.cache_for_seconds());
  for (const auto& entry : response.attributes()) {
    result.attributes.emplace_back(entry.first, entry.second);
  }
  std::ranges::sort(result.attributes);
  return result;
}

OrFailure<AccessResult> ReadDecision(const v1::Decision& decision, const AccessRequest& request) {
  if (std::cmp_not_equal(decision.allow_size(), request.topics.size())) {
    return DescribeWrongCount(request.topics.size(), "values in Decision.allow",
                              decision.allow_size());
  }
  AccessResult result;
  result.topics.reserve(request.topics.size());
  for (const bool allow : decision.allow()) result.topics.push_back({allow, std::nullopt});
  result.cache_for = std::chrono::seconds(decision.cache_for_seconds());
  return result;
}

// Returns false if a value does not fit MQTT's two-byte length.
bool ReadMessageProperties(const v1::Message& message, std::string& encoded) {
  std::size_t longest = std::max({message.content_type().size(), message.response_topic().size(),
                                  message.correlation_data().size()});
  std::vector<mqtt::UserProperty> user_properties;
  user_properties.reserve(static_cast<std::size_t>(message.user_properties_size()));
  for (const v1::UserProperty& property : message.user_properties()) {
    longest = std::max({longest, property.key().size(), property.value().size()});
    user_properties.push_back({property.key(), property.value()});
  }
  if (longest > mqtt::kMaxStringSize) return false;
  mqtt::MessageProperties properties;
  properties.user_properties = std::span<const mqtt::UserProperty>(user_properties);
  if (message.has_payload_is_utf8()) {
    properties.payload_format = static_cast<std::uint8_t>(message.payload_is_utf8());
  }
  if (message.has_content_type()) properties.content_type = message.content_type();
  if (message.has_response_topic()) properties.response_topic = message.response_topic();
  if (message.has_correlation_data()) {
    const std::string& data = message.correlation_data();
    properties.correlation_data.emplace(reinterpret_cast<const std::uint8_t*>(data.data()),
                                        data.size());
  }
  encoded.resize(mqtt::ForwardedSize(properties));
  mqtt::EncodeForwarded(properties, reinterpret_cast<std::uint8_t*>(encoded.data()));
  return true;
}

OrFailure<PublishResult> ReadReplacement(v1::Message& message, const Message& original) {
  PublishResult result;
  result.action = PublishResult::Action::kReplace;
  Message& replacement = result.replacement;
  if (!ReadMessageProperties(message, replacement.properties)) {
    return MakeInvalidResponse("a property of the replacement exceeds 65535 bytes");
  }
  replacement.topic = std::move(*message.mutable_topic());
  replacement.payload = std::move(*message.mutable_payload());
  if (message.has_expiry_seconds()) replacement.expiry_s = message.expiry_seconds();
  replacement.qos = original.qos;
  replacement.retain = message.retain();
  return result;
}

OrFailure<PublishResult> ReadOutcome(v1::Outcome& outcome, const Message& original) {
  PublishResult result;
  switch (outcome.action()) {
    case v1::Outcome::REPLACE:
      if (!outcome.has_message()) return MakeInvalidResponse("REPLACE requires Outcome.message");
      return ReadReplacement(*outcome.mutable_message(), original);
    case v1::Outcome::PASS:
      // The service may have meant to remove something from the message.
      if (outcome.has_message()) {
        return MakeInvalidResponse("Outcome.message is set with PASS; use REPLACE to publish it");
      }
      result.action = PublishResult::Action::kPass;
      return result;
    case v1::Outcome::DROP:
      result.action = PublishResult::Action::kDrop;
      return result;
    case v1::Outcome::REFUSE:
      // A wrong code leaves it a refusal: as a failure, on_failure: pass would publish the message.
      result.action = PublishResult::Action::kRefuse;
      if (const std::uint32_t code = outcome.reason_code(); code != 0) {
        constexpr std::array<std::uint32_t, 6> kCodes{0x80, 0x83, 0x87, 0x90, 0x97, 0x99};
        const bool known = std::ranges::find(kCodes, code) != kCodes.end();
        result.reason = known ? static_cast<mqtt::Reason>(code) : mqtt::Reason::kUnspecifiedError;
      }
      return result;
    default:
      return DescribeInvalidEnum("Outcome.action", outcome.action());
  }
}

}  // namespace

OrFailure<LoginResult> DecodeAuthenticateResponse(std::string_view bytes) {
  v1::AuthenticateResponse response;
  if (!ParseResponse(bytes, response)) return DescribeUnparsable("AuthenticateResponse");
  LoginResult result;
  switch (response.verdict()) {
    case v1::AuthenticateResponse::ALLOW:
      return ReadAllowedLogin(response);
    case v1::AuthenticateResponse::DENY:
      result.verdict = LoginResult::Verdict::kDeny;
      return result;
    case v1::AuthenticateResponse::NEXT:
      result.verdict = LoginResult::Verdict::kNext;
      return result;
    default:
      return DescribeInvalidEnum("AuthenticateResponse.verdict", response.verdict());
  }
}

std::vector<OrFailure<AccessResult>> DecodeAuthorizeResponse(
    std::string_view bytes, std::span<const AccessRequest> requests) {
  google::protobuf::Arena arena;
  auto& response = *google::protobuf::Arena::CreateMessage<v1::AuthorizeResponse>(&arena);
  std::vector<OrFailure<AccessResult>> results;
  if (!ParseResponse(bytes, response)) {
    results.assign(requests.size(), DescribeUnparsable("AuthorizeResponse"));
  } else if (std::cmp_not_equal(response.decisions_size(), requests.size())) {
    results.assign(requests.size(),
                   DescribeWrongCount(requests.size(), "decisions", response.decisions_size()));
  } else {
    results.reserve(requests.size());
    for (const v1::Decision& decision : response.decisions()) {
      results.push_back(ReadDecision(decision, requests[results.size()]));
    }
  }
  return results;
}

std::vector<OrFailure<PublishResult>> DecodeInterceptResponse(std::string_view bytes,
                                                              std::span<const Publish> publishes) {
  google::protobuf::Arena arena;
  auto& response = *google::protobuf::Arena::CreateMessage<v1::InterceptResponse>(&arena);
  std::vector<OrFailure<PublishResult>> results;
  if (!ParseResponse(bytes, response)) {
    results.assign(publishes.size(), DescribeUnparsable("InterceptResponse"));
  } else if (std::cmp_not_equal(response.outcomes_size(), publishes.size())) {
    results.assign(publishes.size(),
                   DescribeWrongCount(publishes.size(), "outcomes", response.outcomes_size()));
  } else {
    results.reserve(publishes.size());
    for (v1::Outcome& outcome : *response.mutable_outcomes()) {
      results.push_back(ReadOutcome(outcome, publishes[results.size()].message));
    }
  }
  return results;
}

OrFailure<Received> DecodeObserveResponse(std::string_view bytes) {
  v1::ObserveResponse response;
  if (!ParseResponse(bytes, response)) return DescribeUnparsable("ObserveResponse");
  return Received{};
}

Failure DescribeGrpcStatus(int code, std::string_view message) {
  constexpr std::array<std::string_view, 17> kNames{"OK",
                                                    "CANCELLED",
                                                    "UNKNOWN",
                                                    "INVALID_ARGUMENT",
                                                    "DEADLINE_EXCEEDED",
                                                    "NOT_FOUND",
                                                    "ALREADY_EXISTS",
                                                    "PERMISSION_DENIED",
                                                    "RESOURCE_EXHAUSTED",
                                                    "FAILED_PRECONDITION",
                                                    "ABORTED",
                                                    "OUT_OF_RANGE",
                                                    "UNIMPLEMENTED",
                                                    "INTERNAL",
                                                    "UNAVAILABLE",
                                                    "DATA_LOSS",
                                                    "UNAUTHENTICATED"};
  const auto index = static_cast<std::size_t>(code);
  const std::string name =
      index < kNames.size() ? std::string(kNames[index]) : std::to_string(code);
  if (name == "OK") return MakeInvalidResponse("the service ended the call without a response");
  if (name == "DEADLINE_EXCEEDED") {
    return {Failure::Kind::kTimeout, "no response within the hook's timeout"};
  }
  Failure failure{
      name == "UNAVAILABLE" ? Failure::Kind::kUnreachable : Failure::Kind::kServiceError, name};
  std::string& detail = failure.detail;
  if (name == "UNIMPLEMENTED") {
    detail += " (implement this method of ternmq.hook.v1.Hook, or remove it from the hook)";
  }
  if (!message.empty()) detail.append(": ").append(EscapeInvalidUtf8(message));
  detail.resize(std::min(detail.size(), kMaxDetailBytes));
  while (!mqtt::ValidUtf8(detail)) detail.pop_back();
  return failure;
}

}  // namespace tern::hook
