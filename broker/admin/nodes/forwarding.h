// The encoding of a call that is forwarded to another node, and of its reply (FORMAT.md).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/admin/api/outcome.h"

namespace tern::admin {

[[nodiscard]] std::vector<std::uint8_t> EncodeCall(std::string_view method,
                                                   const google::protobuf::Message& request);

// Runs the method's node handler, and returns a reply of at most `bytes_max`.
[[nodiscard]] std::vector<std::uint8_t> AnswerCall(const CallTable& table,
                                                   std::span<const std::uint8_t> encoded,
                                                   std::size_t bytes_max);

// Sets `response` if the call has succeeded.
[[nodiscard]] Outcome DecodeReply(std::span<const std::uint8_t> reply,
                                  google::protobuf::Message& response);

}  // namespace tern::admin
