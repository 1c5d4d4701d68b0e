// Converts the cluster directory of an older release, and keeps the nodes of older releases out
// meanwhile. README.md has the steps. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "cluster/directory/directory.h"
#include "cluster/life/member_options.h"
#include "cluster/life/record.h"
#include "cluster/peer/types.h"

namespace tern::replica {

// See life::GetUpgradeStep. A new directory takes the step too.
[[nodiscard]] std::optional<life::DirectorySetting> GetDirectoryUpgradeStep(
    const directory::Directory& directory);

// A shard is converted once it has logged a seal with this number or a higher one.
[[nodiscard]] std::uint32_t GetRequiredSeal(const directory::Directory& directory);

// While the directory lists a node below kOldestWrittenFormat, release 0.8 would write that node's
// format and this one would not. Then sets Peer::version_min, so that the two get no link.
void RestrictPeers(const directory::Directory& directory, const life::Record& record,
                   directory::NodeId self, std::span<peer::Peer> peers);

}  // namespace tern::replica
