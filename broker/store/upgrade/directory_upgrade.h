// Converts the cluster directory of a release before cluster format 11, and keeps the nodes of such
// releases out meanwhile. README.md has the steps. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "cluster/directory/directory.h"
#include "cluster/life/member_options.h"
#include "cluster/life/record.h"
#include "cluster/peer/types.h"

namespace tern::replica {

// See life::GetUpgradeStep. A new directory takes the last step too.
[[nodiscard]] std::optional<life::DirectorySetting> GetDirectoryUpgradeStep(
    const directory::Directory& directory);

// A shard is converted once it has logged a seal with this number or a higher one.
[[nodiscard]] std::uint32_t GetRequiredSeal(const directory::Directory& directory);

// Sets Peer::version_min, so that only nodes that can work with this directory get a link.
void RestrictPeers(const directory::Directory& directory, const life::Record& record,
                   directory::NodeId self, std::span<peer::Peer> peers);

}  // namespace tern::replica
