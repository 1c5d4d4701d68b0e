#include "broker/session/tenant/mount.h"

#include <algorithm>

#include "broker/mqtt/topic.h"

namespace tern::session {

Mount::Mount(std::string_view tenant, std::string_view mount_point, std::string& buffer) {
  if (tenant.empty() && mount_point.empty()) return;
  prefix_ = std::make_unique<Prefix>(
      Prefix{tenancy::QualifyName(tenant, mount_point), buffer, !mount_point.empty()});
  if (!tenant.empty()) {
    prefix_->tenant = {prefix_->text.data() + tenancy::kPrefix.size(), tenant.size()};
  }
}

std::string_view Mount::AddPrefix(std::string_view topic) const {
  const std::string& text = prefix_->text;
  std::string& buffer = prefix_->buffer;
  const std::size_t size_max = text.size() + 1 + topic.size();
  if (buffer.size() < size_max) buffer.resize(size_max);
  char* end = std::copy(text.begin(), text.end(), buffer.data());
  if (topic.starts_with('$') && !prefix_->has_mount_point) end = std::copy_n("$/", 2, end - 1);
  return {buffer.data(), std::copy(topic.begin(), topic.end(), end)};
}

std::string Mount::QualifySubscription(std::string_view text) const {
  if (empty()) return std::string(text);
  if (!prefix_->has_mount_point) return tenancy::QualifySubscription(tenant(), text);
  const auto shared = mqtt::ParseShared(text);
  if (!shared) return std::string(prefix_->text).append(text);
  return ("$share/" + tenancy::QualifyStream(tenant(), shared->share_name) + "/" + prefix_->text)
      .append(shared->filter);
}

}  // namespace tern::session
