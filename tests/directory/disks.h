// Disks that tests tell apart by a small number.
#pragma once

#include <cstdint>

#include "cluster/directory/types.h"

namespace tern::directory {

inline DiskId Disk(std::uint64_t number) {
  DiskId disk{};
  disk[0] = static_cast<std::uint8_t>(number);
  return disk;
}

}  // namespace tern::directory
