// Divides a resource that all tenants use (G13). Pure.
//
// A tenant may hold three quarters of what the others leave. So a resource needs no setting per
// tenant, the largest holder is stopped first, and it always leaves room for the rest. Switches
// divide their buffers in this way (Choudhury and Hahne, dynamic queue length thresholds).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "broker/tenancy/names.h"

namespace tern::tenancy {

enum class Resource : std::uint8_t { kMemory, kRetainedStore, kGlobalStream };
inline constexpr std::array<std::string_view, 3> kResourceNames = {"memory", "retained_store",
                                                                   "global_stream"};

// `total` includes `own`. The last sixteenth goes in fifths, or a few large tenants in a row would
// leave nothing.
[[nodiscard]] constexpr bool ExceedsShare(std::uint64_t own, std::uint64_t total,
                                          std::uint64_t limit) {
  const std::uint64_t free = limit - std::min(limit, total);
  return free < limit / 16 ? own > (free + 3) / 4 : (own + 2) / 3 > free;
}

// Also a change, modulo 2^64.
struct Amount {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;

  Amount operator+(const Amount& other) const {
    return {messages + other.messages, bytes + other.bytes};
  }
  Amount operator-() const { return {-messages, -bytes}; }
  bool operator==(const Amount&) const = default;
};

// A drop in a session's queue loses an acknowledged message, so that is not divided by shares. In a
// global session, each tenant has the queue's limits to itself, and so have the global topics. With
// drop_oldest, a message replaces the oldest of its own kind if that is among so many.
inline constexpr std::size_t kOwnOldestSearchMax = 256;

// What each tenant holds of one resource, counted by qualified topics.
class Holdings {
 public:
  void Add(std::string_view topic, const Amount& change) {
    if (topic.starts_with(kPrefix)) [[unlikely]]
      AddToTenant(SplitTopic(topic).tenant, change);
  }
  [[nodiscard]] Amount Get(std::string_view tenant) const {
    const auto found = amounts_.find(tenant);
    return found == amounts_.end() ? Amount() : found->second;
  }
  [[nodiscard]] const auto& all() const { return amounts_; }
  [[nodiscard]] const Amount& total() const { return total_; }

  [[gnu::noinline]] void AddToTenant(std::string_view tenant, const Amount& change) {
    if (tenant.empty() || change == Amount()) return;
    total_ = total_ + change;
    auto found = amounts_.find(tenant);
    if (found == amounts_.end()) found = amounts_.emplace(tenant, Amount()).first;
    found->second = found->second + change;
    if (found->second == Amount()) amounts_.erase(found);
  }

 private:
  std::map<std::string, Amount, std::less<>> amounts_;
  Amount total_;
};

// What a client ID, will or filter counts. The quotas on their numbers bound the short ones.
[[nodiscard]] constexpr std::uint64_t WeighText(std::uint64_t bytes) {
  return bytes > 1024 ? bytes : 0;
}
[[nodiscard]] constexpr std::uint64_t WeighWill(const auto& will) {
  return WeighText(will.topic.size() + will.properties.size() + will.payload.size());
}
// Each level is a node of the index.
[[nodiscard]] inline std::uint64_t WeighFilter(std::string_view filter) {
  return WeighText(filter.size() + 32 * static_cast<std::size_t>(std::ranges::count(filter, '/')));
}

}  // namespace tern::tenancy
