// Checks of what a service has answered. Each returns what is wrong, or null. Pure.
#pragma once

#include <cstddef>

#include "broker/config/settings.h"
#include "broker/hook/backend.h"

namespace tern::hook {

// Every connection keeps its attributes, and every request repeats them.
inline constexpr std::size_t kAttributeBytesMax = std::size_t{16} << 10;
inline constexpr std::size_t kRulesMax = 10'000;

[[nodiscard]] const char* FindFault(const Login& login, const LoginResult& result,
                                    const config::Mqtt& limits);
[[nodiscard]] const char* FindFault(const AccessRequest& request, const AccessResult& result,
                                    const config::Mqtt& limits);
[[nodiscard]] const char* FindFault(const Publish& publish, const PublishResult& result,
                                    const config::Mqtt& limits);

}  // namespace tern::hook
