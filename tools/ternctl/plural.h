// A number with its noun.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tern::ctl {

// "1 session", "2 sessions".
[[nodiscard]] inline std::string FormatCount(std::uint64_t count, std::string_view noun) {
  return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

}  // namespace tern::ctl
