// A hook backend for services that implement proto/ternmq/hook/v1/hook.proto.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/config/hook_settings.h"
#include "broker/hook/backend.h"

namespace tern::hook {

// Connects at the first call. `node` is sent with events. `max_packet_size` widens the limit on the
// size of a response, so that the largest message can be replaced. The TLS files are read again
// when they change; the caller checks them beforehand, because gRPC reports no error for them.
[[nodiscard]] std::unique_ptr<Backend> MakeGrpcBackend(const config::Hook& hook, std::string node,
                                                       std::uint32_t max_packet_size);

}  // namespace tern::hook
