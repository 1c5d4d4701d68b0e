// Keeps a data directory as an older release has left it, for an operator whose cluster.formats
// asks for a rollback that the conversion would otherwise rule out.
#pragma once

#include <filesystem>

#include "storage/base/status.h"
#include "storage/disk/files.h"

namespace tern::replica {

inline constexpr char kDataCopyFolder[] = "before-upgrade";

// Fills kDataCopyFolder in the data directory `folder`, unless an earlier start has done so or
// there is no data. The caller holds the directory's lock and has opened nothing yet.
Status KeepDataCopy(disk::Files& files, const std::filesystem::path& folder);

}  // namespace tern::replica
