// The CLUSTER file of the data directory: this node's bootstrap vote, and later its membership.
// All functions throw disk::DataDirError.
#pragma once

#include <optional>
#include <string>

#include "cluster/life/record.h"
#include "storage/disk/files.h"

namespace tern::bootstrap {

inline constexpr char kClusterFile[] = "CLUSTER";

// Nothing if the file does not exist.
[[nodiscard]] std::optional<life::Card> ReadClusterFile(disk::Files& files);
// Durable when it returns.
void WriteClusterFile(disk::Files& files, const life::Card& card);

[[noreturn]] void RejectDataDirectory(const std::string& error);

}  // namespace tern::bootstrap
