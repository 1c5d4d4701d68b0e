#include "broker/admin/api/local_request.h"

#include <algorithm>
#include <initializer_list>

#include "storage/base/text_file.h"

namespace tern::admin {
namespace {

bool IsHeaderOneOf(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(
      names, [name](std::string_view known) { return EqualsIgnoringCase(name, known); });
}

bool RemovePrefixIgnoringCase(std::string_view& text, std::string_view prefix) {
  if (!EqualsIgnoringCase(text.substr(0, prefix.size()), prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

bool IsClientAddressHeader(std::string_view name) {
  return IsHeaderOneOf(name,
                       {"X-Forwarded-For", "X-Real-IP", "X-Client-IP", "X-Original-Forwarded-For",
                        "X-Cluster-Client-IP", "X-Envoy-External-Address", "CF-Connecting-IP",
                        "True-Client-IP", "Fastly-Client-IP"});
}

bool IsProxyHeader(std::string_view name) {
  return IsClientAddressHeader(name) || IsHeaderOneOf(name, {"Forwarded", "Via"}) ||
         RemovePrefixIgnoringCase(name, "X-Forwarded-") ||
         RemovePrefixIgnoringCase(name, "X-Envoy-");
}

}  // namespace

bool IsLocalHost(std::string_view host) {
  if (host == "::1" || host.starts_with("[::1]")) return true;
  if (host.starts_with("::ffff:127.")) host.remove_prefix(std::string_view("::ffff:").size());
  const std::string_view name = host.substr(0, host.find(':'));
  const bool address = name.find_first_not_of("0123456789.") == std::string_view::npos;
  return EqualsIgnoringCase(name, "localhost") || (address && name.starts_with("127."));
}

bool IsForwardedFromElsewhere(std::span<const std::pair<std::string, std::string>> headers) {
  bool has_proxy = false;
  bool has_local_client = false;
  for (const auto& [name, value] : headers) {
    if (!IsProxyHeader(name)) continue;
    has_proxy = true;
    const bool has_parameters = EqualsIgnoringCase(name, "Forwarded");  // RFC 7239
    // A client can send any of these headers itself, so every entry counts.
    for (std::size_t begin = 0; begin <= value.size();) {
      const std::size_t end = std::min(value.find_first_of(",;", begin), value.size());
      std::string_view entry = Trim(std::string_view(value).substr(begin, end - begin));
      begin = end + 1;
      const bool is_client =
          has_parameters ? RemovePrefixIgnoringCase(entry, "for=") : IsClientAddressHeader(name);
      const bool is_host = has_parameters ? !is_client && RemovePrefixIgnoringCase(entry, "host=")
                                          : EqualsIgnoringCase(name, "X-Forwarded-Host");
      if (!is_client && !is_host) continue;
      if (entry.size() > 1 && entry.front() == '"') entry = entry.substr(1, entry.size() - 2);
      if (!IsLocalHost(entry)) return true;
      has_local_client = has_local_client || is_client;
    }
  }
  return has_proxy && !has_local_client;
}

}  // namespace tern::admin
