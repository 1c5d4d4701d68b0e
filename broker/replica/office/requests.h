// Encodes and decodes the requests to a store leader (FORMAT.md).
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>

#include "broker/replica/office/leader_request.h"
#include "broker/replica/office/operation_writer.h"

namespace tern::replica {

void EncodeRequest(OperationWriter& out, const LeaderRequest& request);

using RequestHandler = absl::FunctionRef<void(LeaderRequest&&)>;

// Returns false at the first invalid request. Those before it have been handled.
[[nodiscard]] bool DecodeRequests(std::span<const std::uint8_t> bytes, RequestHandler handle,
                                  BodyReceiver* bodies = nullptr);
// Decodes them for ExecuteRequest().
[[nodiscard]] bool ExecuteRequests(std::span<const std::uint8_t> bytes, StoreLeader& leader,
                                   BodyReceiver* bodies = nullptr);

// Replaces the number in one encoded publish or retain request that has a number.
void RenumberRequest(std::span<std::uint8_t> request, RequestNumber number);

}  // namespace tern::replica
