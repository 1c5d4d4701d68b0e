// How ternctl divides an import into requests.
#pragma once

#include <cstddef>

namespace tern::ctl {

// A request is sent once its messages exceed this size in JSON.
inline constexpr std::size_t kRequestBytes = std::size_t{1} << 20;

}  // namespace tern::ctl
