#include "broker/store/upgrade/directory_upgrade.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>

namespace tern::replica {
namespace {

// Both settings are specified in cluster/directory/FORMAT.md.
constexpr std::string_view kConvertedKey = "converted";
constexpr std::string_view kLayoutKey = "layout";
constexpr std::string_view kPerShardPrefix = "per-shard ";

// The link protocol version that no release before 0.8.0 speaks.
constexpr std::uint32_t kConvertingLinkVersion = 2;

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
  return directory.placement().shards().size() == 1 ||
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

bool IsConverted(const directory::Directory& directory) {
  return directory.settings().contains(kConvertedKey);
}

}  // namespace

std::optional<life::DirectorySetting> GetDirectoryUpgradeStep(
    const directory::Directory& directory) {
  const bool has_final_layout = HasFinalLayout(directory);
  const bool is_old =
      HasNode(directory, HasOldFormat) || (!has_final_layout && HasNode(directory, HasRegistered));
  if (is_old && !IsConverted(directory)) {
    return {{kConvertedKey, std::to_string(directory::kOldestWrittenFormat.raw())}};
  }
  if (has_final_layout) return std::nullopt;
  // Above the seals of aborted attempts, and above ShardUpgrade's provisional one.
  const std::uint32_t seal = is_old ? std::max(GetLayoutAttempt(directory), 1U) + 1 : 1;
  return {{kLayoutKey, std::string(kPerShardPrefix) + std::to_string(seal)}};
}

std::uint32_t GetRequiredSeal(const directory::Directory& directory) {
  return GetLayoutAttempt(directory);
}

void RestrictPeers(const directory::Directory& directory, const life::Record& record,
                   directory::NodeId self, std::span<peer::Peer> peers) {
  // A node that joins reads the directory's history first, from whichever release leads it.
  const bool is_joining = !record.OfFounders() && directory.nodes().Find(self) == nullptr;
  const bool is_compatible = directory.founded() && !GetDirectoryUpgradeStep(directory);
  for (peer::Peer& peer : peers) {
    const directory::Node* const node = directory.nodes().FindName(peer.node);
    const bool may_be_older = node != nullptr && node->version < directory::kOldestWrittenFormat;
    if (IsConverted(directory) || (!is_joining && (!is_compatible || may_be_older))) {
      peer.version_min = kConvertingLinkVersion;
    }
  }
}

}  // namespace tern::replica
