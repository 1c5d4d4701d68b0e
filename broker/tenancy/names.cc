#include "broker/tenancy/names.h"

#include <algorithm>

namespace tern::tenancy {
namespace {

// KIND NAME [/FILTER], where KIND is "$share/", "$stream/" or "$queue/". Any other subscription has
// only a filter.
struct SubscriptionParts {
  std::string_view kind;
  std::string_view name;
  std::string_view slash;
  std::string_view filter;

  [[nodiscard]] std::string Join(std::string_view new_name, std::string_view new_filter) const {
    return std::string(kind).append(new_name).append(slash).append(new_filter);
  }
};

SubscriptionParts ParseSubscription(std::string_view text) {
  const std::string_view kind = text.substr(0, text.find('/') + 1);
  if (kind != "$share/" && kind != "$stream/" && kind != "$queue/") return {{}, {}, {}, text};
  const std::string_view rest = text.substr(kind.size());
  const std::size_t slash = rest.find('/');
  if (slash == std::string_view::npos) return {kind, rest, {}, {}};
  return {kind, rest.substr(0, slash), "/", rest.substr(slash + 1)};
}

// The level behind the prefix, not yet validated, and what follows it.
Split<std::string_view> CutPrefix(std::string_view text) noexcept {
  if (!text.starts_with(kPrefix)) return {};
  const std::string_view rest = text.substr(kPrefix.size());
  const std::size_t slash = rest.find('/');
  if (slash == std::string_view::npos || slash + 1 == rest.size()) return {};
  return {rest.substr(0, slash), rest.substr(slash + 1)};
}

}  // namespace

bool IsValidName(std::string_view tenant) noexcept {
  // No URL can hold the names "." and "..".
  return !tenant.empty() && tenant != "." && tenant != ".." && tenant.size() <= kNameBytesMax &&
         std::ranges::all_of(tenant, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') ||
                  c == '.' || c == '_' || c == '-';
         });
}

std::string QualifyName(std::string_view tenant, std::string_view name) {
  if (tenant.empty()) return std::string(name);
  return std::string(kPrefix).append(tenant).append("/").append(name);
}

std::string QualifyTopic(std::string_view tenant, std::string_view topic) {
  if (tenant.empty() || !topic.starts_with('$')) return QualifyName(tenant, topic);
  return std::string(kPrefix).append(tenant).append("$/").append(topic);
}

std::string QualifyStream(std::string_view tenant, std::string_view name) {
  return std::string(tenant).append(tenant.empty() ? "" : ":").append(name);
}

std::string QualifySubscription(std::string_view tenant, std::string_view text) {
  const SubscriptionParts parts = ParseSubscription(text);
  if (parts.kind.empty()) return QualifyTopic(tenant, text);
  return parts.Join(QualifyStream(tenant, parts.name),
                    parts.filter.empty() ? "" : QualifyTopic(tenant, parts.filter));
}

Split<std::string_view> SplitName(std::string_view name) noexcept {
  const auto split = CutPrefix(name);
  if (!IsValidName(split.tenant)) return {{}, name};
  return split;
}

Split<std::string_view> SplitTopic(std::string_view topic) noexcept {
  auto split = CutPrefix(topic);
  const bool has_dollar = split.tenant.ends_with('$');
  if (has_dollar) split.tenant.remove_suffix(1);
  if (!IsValidName(split.tenant) || split.local.starts_with('$') != has_dollar) return {{}, topic};
  return split;
}

Split<std::string_view> SplitStream(std::string_view name) noexcept {
  const std::size_t colon = name.find(':');
  if (colon == std::string_view::npos || !IsValidName(name.substr(0, colon))) return {{}, name};
  return {name.substr(0, colon), name.substr(colon + 1)};
}

Split<std::string> SplitSubscription(std::string_view text) {
  const SubscriptionParts parts = ParseSubscription(text);
  const auto filter = SplitTopic(parts.filter);
  if (parts.kind.empty()) {
    if (!ParseSubscription(filter.local).kind.empty()) return {{}, std::string(text)};
    return {filter.tenant, std::string(filter.local)};
  }
  const auto name = SplitStream(parts.name);
  if (!parts.filter.empty() && filter.tenant != name.tenant) return {{}, std::string(text)};
  return {name.tenant, parts.Join(name.local, filter.local)};
}

}  // namespace tern::tenancy
