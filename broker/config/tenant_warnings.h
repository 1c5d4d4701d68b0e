// What an operator must know when defining tenants. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/config/settings.h"

namespace tern::config {

// 0: not known.
struct NodeCapacity {
  std::uint64_t disk_bytes = 0;  // without journal and reserve
  std::uint64_t memory_bytes = 0;
  std::uint64_t connections = 0;  // known if the memory is
};

// How many clients the listeners accept together, given so many descriptors.
[[nodiscard]] std::uint64_t GetConnectionLimit(const Settings& settings, std::uint64_t open_files);

// One sentence for each resource of which the quotas together promise more than `nodes` have. An
// unlimited quota promises nothing.
[[nodiscard]] std::vector<std::string> ListOvercommitments(const Settings& settings,
                                                           std::span<const tenancy::Quotas> tenants,
                                                           std::uint64_t other_stream_bytes,
                                                           std::span<const NodeCapacity> nodes);

// Which clients the first tenant locks out (auth::AnonymousProvider); empty if none.
[[nodiscard]] std::string ExplainFirstTenantLockout(const Settings& settings);

}  // namespace tern::config
