// Names one route of an owner: a filter, a shared group, or a template.
#pragma once

#include <cstdint>
#include <string_view>

namespace tern::replica {

struct RouteKey {
  std::string_view share;  // empty: not a shared group
  std::string_view filter;
  std::uint8_t id_level = 0;  // not 0: a session::RouteTemplate
};

}  // namespace tern::replica
