#include "broker/store/upgrade/directory_upgrade.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>

namespace tern::replica {
namespace {

// The setting is specified in cluster/directory/FORMAT.md.
constexpr std::string_view kLayoutKey = "layout";
constexpr std::string_view kPerShardPrefix = "per-shard ";

// The link protocol version that no release before 0.9.0 speaks.
constexpr std::uint32_t kConvertingLinkVersion = 3;

std::string_view GetLayoutSetting(const directory::Directory& directory) {
  const auto found = directory.settings().find(kLayoutKey);
  return found == directory.settings().end() ? std::string_view() : found->second;
}

// The number of the last attempt to change the layout, whatever came of it; 0 if there was none.
std::uint32_t GetLayoutAttempt(const directory::Directory& directory) {
  std::string_view text = GetLayoutSetting(directory);
  text.remove_prefix(text.find(' ') + 1);
  std::uint32_t attempt = 0;
  std::from_chars(text.data(), text.data() + text.size(), attempt);
  return attempt;
}

bool HasFinalLayout(const directory::Directory& directory) {
  return directory.placement().bootstrap_shards() == 1 ||
         GetLayoutSetting(directory).starts_with(kPerShardPrefix);
}

bool HasRegistered(const directory::Node& node) {
  return node.incarnation.raw() != 0;
}

// A founder has format 1 until it registers, which says nothing about its release.
bool HasOldFormat(const directory::Node& node) {
  return !node.Gone() && node.version < directory::kOldestWrittenFormat &&
         (HasRegistered(node) || node.version.raw() != 1);
}

bool HasNode(const directory::Directory& directory, bool (*matches)(const directory::Node&)) {
  return std::ranges::any_of(directory.nodes().all(),
                             [matches](const auto& entry) { return matches(entry.second); });
}

}  // namespace

std::optional<life::DirectorySetting> GetDirectoryUpgradeStep(
    const directory::Directory& directory) {
  if (HasFinalLayout(directory)) return std::nullopt;
  const bool is_old = HasNode(directory, HasOldFormat) || HasNode(directory, HasRegistered);
  // Above the seals of aborted attempts, and above ShardUpgrade's provisional one.
  const std::uint32_t seal = is_old ? std::max(GetLayoutAttempt(directory), 1U) + 1 : 1;
  return {{kLayoutKey, std::string(kPerShardPrefix) + std::to_string(seal)}};
}

std::uint32_t GetRequiredSeal(const directory::Directory& directory) {
  return GetLayoutAttempt(directory);
}

void RestrictPeers(const directory::Directory& directory, const life::Record& record,
                   directory::NodeId self, std::span<peer::Peer> peers) {
  // A node that joins reads the directory's history first, old formats included.
  const bool is_joining = !record.OfFounders() && directory.nodes().Find(self) == nullptr;
  if (is_joining || !HasNode(directory, HasOldFormat)) return;
  for (peer::Peer& peer : peers) peer.version_min = kConvertingLinkVersion;
}

}  // namespace tern::replica
