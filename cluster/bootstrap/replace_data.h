// A member whose data is stale or corrupt moves it aside and rejoins empty, but only when a quorum
// of the other nodes holds everything.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "cluster/bootstrap/bootstrap.h"
#include "cluster/life/record.h"
#include "storage/disk/files.h"

namespace tern::bootstrap {

struct DamagedMember {
  life::Card card;  // from CLUSTER; has a record
  std::string problem;
  std::optional<std::chrono::seconds> wait_max;  // for the quorum; nothing: no limit
};

// Waits for that quorum, then empties the data directory into a folder inside it. Returns why it
// gave up with the data untouched, or an empty string. Throws Stopped and disk::DataDirError.
[[nodiscard]] std::string ReplaceDamagedData(const Options& options, disk::Files& files,
                                             const DamagedMember& member,
                                             const std::function<bool()>& stopped,
                                             const ReportPhase& report);

}  // namespace tern::bootstrap
