// Why a bridge's connection has to end, in words for the log and `ternctl bridge show`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/mqtt/protocol.h"
#include "broker/mqtt/result.h"

namespace tern::bridge {

// Empty: the connection goes on.
using Failure = std::optional<std::string>;

// Text of another party, quoted, shortened and reduced to printable ASCII.
[[nodiscard]] std::string QuoteText(std::string_view text);
// "not authorized", followed by the remote broker's reason string if there is one.
[[nodiscard]] std::string DescribeReason(mqtt::Reason reason, std::optional<std::string_view> text);
// Advice on a Server Reference, to be appended; empty without one.
[[nodiscard]] std::string DescribeRedirect(std::optional<std::string_view> server_reference);
[[nodiscard]] std::string DescribeMalformed(const mqtt::Malformed& error);

}  // namespace tern::bridge
