// The responses of a VerneMQ webhook service. Each input is read as the response to every hook.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/hook/vernemq/json_responses.h"
#include "tests/fuzz/expect.h"

using namespace tern::hook;  // NOLINT: a program of its own
using tern::fuzz::Expect;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view body(reinterpret_cast<const char*>(data), size);
  // Without these letters, or an escape that spells them, no response says "ok".
  const bool may_allow = body.find("ok") != body.npos || body.find("\\u") != body.npos;

  ClientInfo client;
  client.client_id = "c";
  const auto login = vernemq::DecodeLoginResponse(body, client);
  if (const auto* result = std::get_if<LoginResult>(&login)) {
    Expect(may_allow || result->verdict != LoginResult::Verdict::kAllow, "only ok admits");
    Expect(may_allow || !result->tenant, "only ok names a tenant");
  } else {
    Expect(std::get<Failure>(login).detail.size() <= 200, "a failure's text is short");
  }

  const std::vector<TopicAccess> requested{{"a"}, {"b"}, {"a"}};
  Message message;
  message.topic = "t";
  const Publish request{std::make_shared<ClientInfo>(client), message};
  for (const vernemq::Dialect dialect :
       {vernemq::Dialect{false, false}, vernemq::Dialect{true, true}}) {
    const auto access = vernemq::DecodeSubscribeResponse(body, requested, dialect);
    if (const auto* result = std::get_if<AccessResult>(&access)) {
      Expect(result->topics.size() == requested.size(), "each filter gets one decision");
      for (const TopicDecision& decision : result->topics) {
        Expect(may_allow || !decision.allowed, "only ok subscribes");
        Expect(tern::mqtt::IsError(decision.refusal), "a refusal is an error");
        Expect(!decision.replacement || decision.replacement->options.retain_handling <= 2,
               "retain handling is valid");
      }
    }
    const auto unsubscribe = vernemq::DecodeUnsubscribeResponse(body, requested.size(), dialect);
    if (const auto* result = std::get_if<AccessResult>(&unsubscribe)) {
      Expect(result->topics.size() == requested.size(), "each filter gets one decision");
      Expect(may_allow || result->unsubscribe_from.empty(), "only ok rewrites an unsubscribe");
    }
    const auto publish = vernemq::DecodePublishResponse(body, request, dialect);
    if (const auto* result = std::get_if<PublishResult>(&publish)) {
      Expect(may_allow || result->action == PublishResult::Action::kRefuse, "only ok publishes");
      Expect(result->action != PublishResult::Action::kDrop, "no response drops silently");
      Expect(result->replacement.qos == message.qos, "the QoS stays");
    }
  }
  Expect(may_allow || !vernemq::AllowsAnyPayload(body), "only ok is cached");
  Expect(vernemq::ParseMaxAge(body).count() >= 0, "max-age is not negative");
  return 0;
}
