// Encodes and decodes the requests to a store leader (FORMAT.md).
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>

#include "broker/store/body/operation_writer.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

void EncodeRequest(OperationWriter& out, const Request& request);

using RequestHandler = absl::FunctionRef<void(Request&&)>;

// Returns false at the first invalid request. Those before it have been handled.
[[nodiscard]] bool DecodeRequests(std::span<const std::uint8_t> bytes, RequestHandler handle,
                                  BodyReceiver* bodies = nullptr);

}  // namespace tern::replica
