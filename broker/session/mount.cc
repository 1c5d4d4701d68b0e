#include "broker/session/mount.h"

#include <algorithm>

#include "broker/mqtt/topic.h"

namespace tern::session {

Mount::Mount(std::string_view tenant, std::string_view mount_point)
    : prefix_(tenancy::QualifyName(tenant, mount_point)),
      tenant_size_(static_cast<std::uint8_t>(tenant.size())),
      has_mount_point_(!mount_point.empty()) {}

std::string_view Mount::QualifyTopic(std::string_view topic, std::string& buffer) const {
  const std::size_t size_max = prefix_.size() + 1 + topic.size();
  if (buffer.size() < size_max) buffer.resize(size_max);
  char* end = std::copy(prefix_.begin(), prefix_.end(), buffer.data());
  if (topic.starts_with('$') && !has_mount_point_) end = std::copy_n("$/", 2, end - 1);
  return {buffer.data(), std::copy(topic.begin(), topic.end(), end)};
}

std::string Mount::QualifySubscription(std::string_view text) const {
  if (!has_mount_point_) return tenancy::QualifySubscription(tenant(), text);
  const auto shared = mqtt::ParseShared(text);
  if (!shared) return std::string(prefix_).append(text);
  return ("$share/" + tenancy::QualifyStream(tenant(), shared->share_name) + "/" + prefix_)
      .append(shared->filter);
}

}  // namespace tern::session
