#include "broker/net/transport_facts.h"

#include <algorithm>

namespace tern::net {

std::string_view ClientCertificate::FindSubjectAttribute(std::string_view type) const noexcept {
  std::string_view value;
  std::size_t count = 0;
  for (std::string_view rest = subject; !rest.empty();) {
    // ',' and '+' separate attributes unless a backslash escapes them (RFC 2253, section 2).
    std::size_t end = 0;
    while (end < rest.size() && rest[end] != ',' && rest[end] != '+') {
      end += rest[end] == '\\' ? 2U : 1U;
    }
    const std::string_view attribute = rest.substr(0, end);
    if (attribute.starts_with(type) && attribute.substr(type.size()).starts_with('=')) {
      value = attribute.substr(type.size() + 1);
      ++count;
    }
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return count == 1 ? value : std::string_view();
}

}  // namespace tern::net
