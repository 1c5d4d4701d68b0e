// Decodes the responses of ternmq.hook.v1, which may be any bytes. Pure functions.
//
// A result exists only where the service stated it: zero and unknown enum values are failures. A
// response that does not parse, or has a wrong number of elements, fails every element.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "broker/hook/backend.h"

namespace tern::hook {

[[nodiscard]] OrFailure<LoginResult> DecodeAuthenticateResponse(std::string_view bytes);
// These return one element per request.
[[nodiscard]] std::vector<OrFailure<AccessResult>> DecodeAuthorizeResponse(
    std::string_view bytes, std::span<const AccessRequest> requests);
[[nodiscard]] std::vector<OrFailure<PublishResult>> DecodeInterceptResponse(
    std::string_view bytes, std::span<const Publish> publishes);
[[nodiscard]] OrFailure<Received> DecodeObserveResponse(std::string_view bytes);

// For a call that ended with the gRPC status `code` and the text `message`.
[[nodiscard]] Failure DescribeGrpcStatus(int code, std::string_view message);

}  // namespace tern::hook
