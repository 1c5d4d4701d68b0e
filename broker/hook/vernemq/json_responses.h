// The responses of VerneMQ's auth_on_* and on_unsubscribe webhooks. Pure; any bytes may come in.
//
// A modifier that would restrict the client and cannot be honoured is a Failure, and so is an
// unknown one. Modifiers that only tune VerneMQ's internals are ignored.
#pragma once

#include <chrono>
#include <string_view>

#include "broker/hook/backend.h"
#include "broker/hook/vernemq/json_requests.h"

namespace tern::hook::vernemq {

[[nodiscard]] OrFailure<LoginResult> DecodeLoginResponse(std::string_view body,
                                                         const ClientInfo& client);
[[nodiscard]] OrFailure<AccessResult> DecodeSubscribeResponse(
    std::string_view body, const std::vector<TopicAccess>& requested, Dialect dialect);
// Only "ok" with topics has an effect, so a service that merely observes may respond with anything.
[[nodiscard]] OrFailure<AccessResult> DecodeUnsubscribeResponse(std::string_view body,
                                                                std::size_t filter_count,
                                                                Dialect dialect);
[[nodiscard]] OrFailure<PublishResult> DecodePublishResponse(std::string_view body,
                                                             const Publish& publish,
                                                             Dialect dialect);

// Whether a response of auth_on_publish is "ok" and sets no payload. Only then may it be cached.
[[nodiscard]] bool AllowsAnyPayload(std::string_view body);

// The max-age of a Cache-Control header; zero if it has none, or has no-store or no-cache.
[[nodiscard]] std::chrono::seconds ParseMaxAge(std::string_view cache_control);

}  // namespace tern::hook::vernemq
