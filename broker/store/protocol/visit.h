// std::visit() for the message path. With more than 11 alternatives, libstdc++ calls the visitor
// through a table, so it is never inlined.
#pragma once

#include <cstddef>
#include <type_traits>
#include <variant>

namespace tern::replica {

template <std::size_t Index = 0, typename Visitor, typename Variant>
[[gnu::always_inline]] inline auto Visit(const Visitor& visitor, Variant& variant) {
  if constexpr (Index + 1 < std::variant_size_v<std::remove_const_t<Variant>>) {
    if (variant.index() != Index) return Visit<Index + 1>(visitor, variant);
  }
  return visitor(std::get<Index>(variant));
}

}  // namespace tern::replica
