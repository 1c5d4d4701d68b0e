// The file STALE: other nodes have shown that this data directory is outdated.
//
// Without it, restarts would hide the fact: each raises the boot number, until the peers accept it.
#pragma once

#include <string>

#include "storage/base/status.h"
#include "storage/disk/files.h"

namespace tern::home {

inline constexpr char kStaleMarkName[] = "STALE";

// Durable when it returns ok.
Status WriteStaleMark(disk::Files& files, const std::string& problem);

// Leaves `problem` empty if there is no mark, or if IDENTITY has changed since it was written.
Status ReadStaleMark(disk::Files& files, std::string& problem);

}  // namespace tern::home
