// The tables of the commands `stream` and `queue`.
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

}  // namespace tern::ctl
