// The tables of the commands `stream`, `queue` and `sink`.
#pragma once

#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

// The exit code and the warnings for any response of these commands.
[[nodiscard]] Answer CheckStreamResponse(const Json& response);

[[nodiscard]] std::string FormatStreamList(const Json& response);
[[nodiscard]] std::string FormatStreamDetails(const Json& stream);
[[nodiscard]] std::string FormatQueueList(const Json& response);
[[nodiscard]] std::string FormatQueueDetails(const Json& queue);
[[nodiscard]] std::string FormatRetry(const Json& response);
[[nodiscard]] std::string FormatSinkList(const Json& response);
[[nodiscard]] std::string FormatSinkDetails(const Json& sink);
[[nodiscard]] std::string FormatSinkTest(const Json& response);
[[nodiscard]] std::string FormatSinkSkip(const Json& response);
[[nodiscard]] std::string FormatSinkSeek(const Json& sink);

}  // namespace tern::ctl
