// Translates between the local names that a tenant's clients use and the qualified names that the
// rest of the broker uses. Pure.
//
//                        local                 qualified
//   client ID, user      meter-1               $tenant/acme/meter-1
//   topic, filter        status                $tenant/acme/status
//                        $events/#             $tenant/acme$/$events/#
//   stream, queue, sink  jobs                  acme:jobs
//   subscription         $share/g/a/#          $share/acme:g/$tenant/acme/a/#
//                        $stream/s@-1h/a/#     $stream/acme:s@-1h/$tenant/acme/a/#
//
// An empty tenant is global, and its local names are the qualified ones. The prefix means nothing
// until the first tenant reserves it (auth::Accounts::reserves_tenant_prefix).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace tern::tenancy {

inline constexpr std::string_view kPrefix = "$tenant/";
// As a listener's tenant: its clients have none.
inline constexpr std::string_view kGlobal = "$global";
inline constexpr std::size_t kNameBytesMax = 64;
inline constexpr std::size_t kTenantsMax = 10'000;
inline constexpr const char* kNameRule =
    "a tenant name has 1 to 64 letters, digits, '.', '_' or '-', and is not . or ..";

[[nodiscard]] bool IsValidName(std::string_view tenant) noexcept;

// Whether the first level of a topic, filter or client ID is $tenant.
[[nodiscard]] constexpr bool HasPrefix(std::string_view text) noexcept {
  return text.starts_with(kPrefix) || text == kPrefix.substr(0, kPrefix.size() - 1);
}

[[nodiscard]] std::string QualifyName(std::string_view tenant, std::string_view name);
[[nodiscard]] std::string QualifyTopic(std::string_view tenant, std::string_view topic);
[[nodiscard]] std::string QualifyStream(std::string_view tenant, std::string_view name);
[[nodiscard]] std::string QualifySubscription(std::string_view tenant, std::string_view text);

// The inverses. A text that no tenant's Qualify function returns has an empty `tenant`, and is
// `local` as a whole. Views point into the argument.
template <typename Text>
struct Split {
  std::string_view tenant;
  Text local;
};
[[nodiscard]] Split<std::string_view> SplitName(std::string_view name) noexcept;
[[nodiscard]] Split<std::string_view> SplitTopic(std::string_view topic) noexcept;
[[nodiscard]] Split<std::string_view> SplitStream(std::string_view name) noexcept;
[[nodiscard]] Split<std::string> SplitSubscription(std::string_view text);

}  // namespace tern::tenancy
