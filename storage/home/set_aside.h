// Empties a data directory for a new node, by moving its contents into a folder inside it.
//
// The data of a node that has left is removed when the new node has its place. Damaged data is
// never removed.
#pragma once

#include <filesystem>
#include <string>

#include "storage/base/status.h"
#include "storage/disk/files.h"
#include "storage/home/identity.h"

namespace tern::home {

// Folders for SetAside(), by the ID of the data directory.
[[nodiscard]] std::string NameLeftCopy(const Id& directory);
[[nodiscard]] std::string NameDamagedCopy(const Id& directory);

// Counts the damaged copies of directories other than `own`.
Status CountDamagedCopies(disk::Files& files, const Id& own, std::size_t& count);

// Moves identity, journal and tables into `folder`, and the file `last` when that is
// durable: as long as it is in its place, a crash may have left a part, and this is called again.
Status SetAside(disk::Files& files, const std::string& folder, const std::string& last);

// Removes the copies of nodes that have left from the data directory `folder`, for good.
Status RemoveAside(const std::filesystem::path& folder);

}  // namespace tern::home
