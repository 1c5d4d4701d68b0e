// The broker's own filter for what "#" leaves out: every topic that starts with '$'. It is not a
// valid topic filter, so no client can subscribe to it. The index and the retained tree know it.
#pragma once

#include <string_view>

namespace tern::routing {

inline constexpr std::string_view kAllDollarTopics = "$#";

}  // namespace tern::routing
