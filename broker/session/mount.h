// The prefix that a client's topics have inside the broker: its tenant's (tenancy/names.h),
// followed by its listener's mount point. A client with neither has no Mount.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/session/tenant_meter.h"
#include "broker/tenancy/names.h"

namespace tern::session {

inline constexpr const char* kTopicTooLong = "the topic exceeds 65,535 bytes with its prefix";
inline constexpr const char* kReservedForTenants = "client identifiers under $tenant are reserved";

class Mount {
 public:
  Mount(std::string_view tenant, std::string_view mount_point);

  // Empty for a global client.
  [[nodiscard]] std::string_view tenant() const noexcept {
    if (tenant_size_ == 0) return {};
    return {prefix_.data() + tenancy::kPrefix.size(), tenant_size_};
  }

  // The result points into `buffer`, and may exceed the longest topic.
  [[nodiscard]] std::string_view QualifyTopic(std::string_view topic, std::string& buffer) const;
  // The result may be no valid filter.
  [[nodiscard]] std::string QualifySubscription(std::string_view text) const;

  // Whether QualifyTopic() returns this for some topic.
  [[nodiscard]] bool Contains(std::string_view topic) const noexcept {
    if (topic.size() > prefix_.size() && topic.starts_with(prefix_)) [[likely]] {
      return has_mount_point_ || topic[prefix_.size()] != '$';
    }
    return !has_mount_point_ && tenancy::SplitTopic(topic).tenant == tenant();
  }
  // Of a topic that it contains.
  [[nodiscard]] std::size_t GetPrefixSize(std::string_view topic) const noexcept {
    return prefix_.size() + (topic[prefix_.size() - 1] == prefix_.back() ? 0 : 1);
  }

  [[nodiscard]] QuotaUse& quotas() noexcept { return quotas_; }

 private:
  const std::string prefix_;  // A tenant's `$` topics have one more `$` before its last slash.
  const std::uint8_t tenant_size_;
  const bool has_mount_point_;
  QuotaUse quotas_;
};

}  // namespace tern::session
