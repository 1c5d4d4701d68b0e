// Keeps a data directory as an older release has left it, for an operator whose cluster.formats
// asks for a rollback that the conversion would otherwise rule out.
#pragma once

#include <cstdint>
#include <filesystem>

#include "storage/base/status.h"
#include "storage/disk/files.h"

namespace tern::replica {

inline constexpr char kDataCopyFolder[] = "before-upgrade";

// Fills kDataCopyFolder in the data directory `folder` if an older release was the last to use the
// data. The caller holds the directory's lock and has opened nothing yet.
Status KeepDataCopy(disk::Files& files, const std::filesystem::path& folder);
// After KeepDataCopy(), when the directory is open with this boot number.
Status NoteUpgradedBoot(disk::Files& files, std::uint64_t boot);
// When the data has been converted, or no rollback is asked for: no later start takes a copy. An
// older release raises the boot number even if it then fails on converted data.
Status FreezeDataCopy(disk::Files& files);

}  // namespace tern::replica
