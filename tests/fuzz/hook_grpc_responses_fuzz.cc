// Responses of a gRPC hook service: any bytes give one result per request, and a result that
// allows, passes or drops only if the response says so.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/hook/grpc/responses.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "tests/fuzz/expect.h"

namespace {

namespace hook = tern::hook;
namespace mqtt = tern::mqtt;
using tern::fuzz::Expect;

void CheckFailure(const hook::Failure& failure) {
  Expect(!failure.detail.empty() && failure.detail.size() <= 256 && mqtt::ValidUtf8(failure.detail),
         "a failure has a short text in UTF-8");
}

// Null for a failure.
template <typename Result>
const Result* CheckResult(const hook::OrFailure<Result>& result, std::string_view bytes) {
  if (const auto* failure = std::get_if<hook::Failure>(&result)) {
    CheckFailure(*failure);
  } else {
    Expect(bytes.find_first_not_of('\0') != std::string_view::npos, "an empty response fails");
  }
  return std::get_if<Result>(&result);
}

void CheckLogin(std::string_view bytes) {
  const auto decoded = hook::DecodeAuthenticateResponse(bytes);
  const hook::LoginResult* login = CheckResult(decoded, bytes);
  if (login == nullptr || !login->rules) return;
  for (const tern::auth::AccessRule& rule : *login->rules) {
    Expect(mqtt::TopicFilterRule(rule.filter) == nullptr, "rules have valid filters");
  }
}

void CheckDecisions(std::string_view bytes, std::size_t count) {
  std::vector<hook::AccessRequest> requests(count);
  for (std::size_t i = 0; i < count; ++i) requests[i].topics.resize(i + 1);
  const auto results = hook::DecodeAuthorizeResponse(bytes, requests);
  Expect(results.size() == count, "one result per check");
  for (std::size_t i = 0; i < count; ++i) {
    const hook::AccessResult* result = CheckResult(results[i], bytes);
    Expect(result == nullptr || result->topics.size() == i + 1, "one decision per topic");
  }
}

void CheckOutcomes(std::string_view bytes, std::size_t count) {
  std::vector<hook::Publish> publishes(count);
  for (hook::Publish& publish : publishes) publish.message.qos = mqtt::QoS::k1;
  const auto results = hook::DecodeInterceptResponse(bytes, publishes);
  Expect(results.size() == count, "one result per message");
  for (const auto& decoded : results) {
    const hook::PublishResult* result = CheckResult(decoded, bytes);
    if (result == nullptr) continue;
    Expect(static_cast<unsigned>(result->reason) >= 0x80, "a refusal never reads as success");
    if (result->action != hook::PublishResult::Action::kReplace) continue;
    Expect(result->replacement.qos == mqtt::QoS::k1, "the QoS stays");
    const std::string& encoded = result->replacement.properties;
    const auto properties = mqtt::DecodeForwarded(
        {reinterpret_cast<const std::uint8_t*>(encoded.data()), encoded.size()});
    Expect(!properties || mqtt::ForwardedSize(*properties) == encoded.size(),
           "properties are canonical");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckLogin(bytes);
  for (std::size_t count = 1; count <= 3; ++count) {
    CheckDecisions(bytes, count);
    CheckOutcomes(bytes, count);
  }
  const auto receipt = hook::DecodeObserveResponse(bytes);
  if (const auto* failure = std::get_if<hook::Failure>(&receipt)) CheckFailure(*failure);
  CheckFailure(hook::DescribeGrpcStatus(size == 0 ? 0 : static_cast<int>(data[0]) - 8, bytes));
  return 0;
}
