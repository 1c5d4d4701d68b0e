#include "broker/store/upgrade/data_copy.h"

#include <charconv>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "storage/base/log.h"
#include "storage/disk/whole_file.h"
#include "storage/home/identity.h"
#include "storage/home/replacement.h"

namespace tern::replica {
namespace {

constexpr char kUnfinishedCopyFolder[] = "before-upgrade.tmp";
// Holds the last boot number of this release, so a higher one is an older release's; empty once
// the copy is final. Outlasts the copy, so that a later start does not take converted data for the
// original. Release 0.8 has a marker with another name, which it empties when it runs at format 11.
constexpr char kUpgradedFile[] = "UPGRADED-12";
constexpr char kEarlierUpgradedFile[] = "UPGRADED";
constexpr char kEarlierCopyFolder[] = "before-upgrade-to-0.8";
constexpr std::uint64_t kUpgradedFileBytesMax = 32;
// A start opens the directory at most so often.
constexpr std::uint64_t kBootsPerStartMax = 2;

// Copies the files of `from`, without its folders. Both paths are empty or end with a slash.
Status CopyFiles(disk::Files& files, const std::filesystem::path& folder, const std::string& from) {
  const std::string to = std::string(kUnfinishedCopyFolder) + "/" + from;
  std::vector<std::string> names;
  Status status = files.MakeFolder(to);
  if (status.ok()) status = files.List(from, names);
  for (const std::string& name : names) {
    std::error_code ignored;
    if (!status.ok() || !std::filesystem::is_regular_file(folder / from / name, ignored)) continue;
    if (name != "LOCK") status = home::LinkOrCopyFile(files, folder, from + name, to + name);
  }
  return status.ok() ? files.SyncFolder(to) : status;
}

// The copy that release 0.8 has kept is the only way back to the release before it.
Status SetAsideEarlierCopy(disk::Files& files, const std::filesystem::path& folder) {
  const auto exists = [&folder](const char* name) {
    std::error_code ignored;
    return std::filesystem::exists(folder / name, ignored);
  };
  const bool is_earlier = exists(kDataCopyFolder) && exists(kEarlierUpgradedFile) &&
                          !exists(kUpgradedFile) && !exists(kEarlierCopyFolder);
  return is_earlier ? files.Rename(kDataCopyFolder, kEarlierCopyFolder) : Status();
}

Status CopyData(disk::Files& files, const std::filesystem::path& folder) {
  Status status = SetAsideEarlierCopy(files, folder);
  std::error_code ignored;
  std::filesystem::remove_all(folder / kUnfinishedCopyFolder, ignored);
  for (const char* part : {"", "journal/", "tables/"}) {
    if (status.ok()) status = CopyFiles(files, folder, part);
  }
  if (status.ok()) {
    std::filesystem::remove_all(folder / kDataCopyFolder, ignored);
    return files.Rename(kUnfinishedCopyFolder, kDataCopyFolder);
  }
  std::filesystem::remove_all(folder / kUnfinishedCopyFolder, ignored);
  return status;
}

}  // namespace

Status KeepDataCopy(disk::Files& files, const std::filesystem::path& folder) {
  home::Identity identity;
  const bool has_data = home::ReadIdentity(files, identity).ok() && identity.complete;
  std::string marker;
  Status status = disk::ReadWhole(files, kUpgradedFile, kUpgradedFileBytesMax, marker);
  std::uint64_t upgraded_boot = UINT64_MAX;  // stays so if the marker is empty
  std::from_chars(marker.data(), marker.data() + marker.size(), upgraded_boot);
  const bool is_old = status.kind() == Status::Kind::kNotFound || identity.boot > upgraded_boot;
  if (is_old) status = has_data ? CopyData(files, folder) : Status();
  if (status.ok()) status = NoteUpgradedBoot(files, identity.boot + kBootsPerStartMax);
  std::error_code ignored;
  if (status.ok() && std::filesystem::exists(folder / kDataCopyFolder, ignored)) {
    log::Warn(
        "kept a copy of the data. If cluster.formats was set before this release first started, "
        "you can roll back: stop all nodes and start the old release on that copy; later writes "
        "are then lost. Otherwise delete the copy and remove cluster.formats",
        {{"copy", files.Describe(kDataCopyFolder)}});
  }
  return status;
}

Status NoteUpgradedBoot(disk::Files& files, std::uint64_t boot) {
  std::string marker;
  if (disk::ReadWhole(files, kUpgradedFile, kUpgradedFileBytesMax, marker).ok() && marker.empty())
    return {};
  return disk::ReplaceWhole(files, kUpgradedFile, std::to_string(boot));
}

Status FreezeDataCopy(disk::Files& files) {
  std::string marker;
  const Status status = disk::ReadWhole(files, kUpgradedFile, kUpgradedFileBytesMax, marker);
  return status.ok() && !marker.empty() ? disk::ReplaceWhole(files, kUpgradedFile, "") : Status();
}

}  // namespace tern::replica
