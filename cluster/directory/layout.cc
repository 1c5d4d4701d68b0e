#include "cluster/directory/layout.h"

#include <array>
#include <charconv>

#include "storage/base/check.h"

namespace tern::directory {
namespace {

// By Layout::Phase.
constexpr std::array<std::string_view, 3> kLayoutPrefixes = {"aborted ", "preparing ",
                                                             "per-shard "};

}  // namespace

std::string FormatLayout(const Layout& layout) {
  TERN_CHECK(layout.attempt != 0, "attempts are counted from 1");
  return std::string(kLayoutPrefixes.at(static_cast<std::size_t>(layout.phase))) +
         std::to_string(layout.attempt);
}

Layout GetLayout(const Directory& directory) {
  const auto setting = directory.settings().find(kLayoutKey);
  if (setting == directory.settings().end()) return {};
  const std::string_view value = setting->second;
  Layout layout;
  for (std::size_t phase = 0; phase < kLayoutPrefixes.size(); ++phase) {
    if (!value.starts_with(kLayoutPrefixes.at(phase))) continue;
    const std::string_view number = value.substr(kLayoutPrefixes.at(phase).size());
    std::from_chars(number.data(), number.data() + number.size(), layout.attempt);
    layout.phase = static_cast<Layout::Phase>(phase);
  }
  TERN_CHECK(layout.attempt != 0, "the layout was written by FormatLayout()");
  return layout;
}

std::uint16_t CountShardSets(const Directory& directory, std::uint16_t founding_sets) {
  if (!GetLayout(directory).is_per_shard()) return founding_sets;
  return static_cast<std::uint16_t>(directory.placement().shards().size());
}

}  // namespace tern::directory
