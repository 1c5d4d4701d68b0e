// Route templates: one route for all of a shard's filters that differ only in their client's ID.
//
// For `cmd/dev1` of the client dev1, the template is the filter `cmd/+` and the ID's level, 2.
// Sending a matching message to every shard that has the template would be correct, because the
// leader matches again. Only the shard of the ID in that level can have such a subscriber, so the
// message goes there alone. Leaders and publishers read the ID with the same function.
//
// In the index, a shard's destination can have a tag:
//
//   covered   on the leader's node, for a filter that is not advertised because its template is
//   template  the ID's level, and the number of shards at bootstrap
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/routing/destination.h"
#include "broker/routing/index.h"

namespace tern::session {

// No index refuses a filter of this depth.
inline constexpr std::uint8_t kTemplateLevelsMax = routing::Index::kFreeShapeLevels;

struct RouteTemplate {
  std::string filter;
  std::uint8_t id_level = 0;  // from 1
};

// Nothing unless a level of the filter is the client's ID. Both are qualified by their tenant.
[[nodiscard]] std::optional<RouteTemplate> MakeTemplate(std::string_view filter,
                                                        std::string_view client_id);
// Whether `filter` has a `+` in that level, and no more levels than a template may have.
[[nodiscard]] bool IsValidTemplate(std::string_view filter, std::uint8_t id_level);
// Sets `id` to the qualified client ID that a level of a topic or filter names.
void ReadClientId(std::string_view topic, std::uint8_t id_level, std::string& id);

namespace tag {
inline constexpr std::uint32_t kLevelShift = 12;
inline constexpr std::uint32_t kShardsShift = 16;
inline constexpr std::uint32_t kCovered = 15;  // in place of a level
inline constexpr std::uint32_t kMask = routing::Destination::kMaxNumber >> kLevelShift
                                                                               << kLevelShift;
}  // namespace tag

[[nodiscard]] constexpr bool HasTag(routing::Destination destination) {
  return (destination.raw() & tag::kMask) != 0;
}
[[nodiscard]] constexpr routing::Destination RemoveTag(routing::Destination destination) {
  return routing::Destination::FromRaw(destination.raw() & ~tag::kMask);
}
[[nodiscard]] constexpr routing::Destination TagAsCovered(routing::Destination shard) {
  return routing::Destination::FromRaw(shard.raw() | tag::kCovered << tag::kLevelShift);
}
[[nodiscard]] constexpr bool IsCovered(routing::Destination destination) {
  return destination == TagAsCovered(RemoveTag(destination));
}
// An `id_level` of 0 adds no tag.
[[nodiscard]] constexpr routing::Destination TagAsTemplate(routing::Destination shard,
                                                           std::uint32_t id_level,
                                                           std::uint32_t shards) {
  if (id_level == 0) return shard;
  return routing::Destination::FromRaw(shard.raw() | id_level << tag::kLevelShift |
                                       shards << tag::kShardsShift);
}
// Not for a covered filter. 0 if there is no tag.
[[nodiscard]] constexpr std::uint8_t GetIdLevel(routing::Destination destination) {
  return static_cast<std::uint8_t>(destination.number() >> tag::kLevelShift & tag::kCovered);
}
[[nodiscard]] constexpr std::uint32_t GetShardCount(routing::Destination of_template) {
  return of_template.number() >> tag::kShardsShift;
}

}  // namespace tern::session
