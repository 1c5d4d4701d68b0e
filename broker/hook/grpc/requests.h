// Encodes the requests of ternmq.hook.v1. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "broker/hook/backend.h"

namespace tern::hook {

[[nodiscard]] std::string EncodeAuthenticateRequest(const Login& login);
[[nodiscard]] std::string EncodeAuthorizeRequest(std::span<const AccessRequest> requests);
[[nodiscard]] std::string EncodeInterceptRequest(std::span<const Publish> publishes);
[[nodiscard]] std::string EncodeObserveRequest(std::string_view node,
                                               std::span<const Event> events);

// Protobuf strings must be valid UTF-8. In text that is not, writes the non-ASCII bytes as \xNN.
[[nodiscard]] std::string EscapeInvalidUtf8(std::string_view text);

}  // namespace tern::hook
