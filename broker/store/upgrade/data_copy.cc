#include "broker/store/upgrade/data_copy.h"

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
// Outlasts the copy, so that a later start does not take converted data for the original.
constexpr char kUpgradedFile[] = "UPGRADED";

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

Status CopyData(disk::Files& files, const std::filesystem::path& folder) {
  Status status;
  std::error_code ignored;
  std::filesystem::remove_all(folder / kUnfinishedCopyFolder, ignored);
  for (const char* part : {"", "journal/", "tables/"}) {
    if (status.ok()) status = CopyFiles(files, folder, part);
  }
  if (status.ok()) return files.Rename(kUnfinishedCopyFolder, kDataCopyFolder);
  std::filesystem::remove_all(folder / kUnfinishedCopyFolder, ignored);
  return status;
}

}  // namespace

Status KeepDataCopy(disk::Files& files, const std::filesystem::path& folder) {
  std::error_code ignored;
  const auto exists = [&](const char* name) {
    return std::filesystem::exists(folder / name, ignored);
  };
  home::Identity identity;
  const bool has_data = home::ReadIdentity(files, identity).ok() && identity.complete;
  Status status;
  if (has_data && !exists(kUpgradedFile) && !exists(kDataCopyFolder))
    status = CopyData(files, folder);
  if (status.ok() && !exists(kUpgradedFile)) status = disk::ReplaceWhole(files, kUpgradedFile, "");
  if (status.ok() && exists(kDataCopyFolder)) {
    log::Warn(
        "kept a copy of the data from before the upgrade. To roll back, stop all nodes and start "
        "the old release on that copy; later writes are then lost. Otherwise delete the copy and "
        "remove cluster.formats",
        {{"copy", files.Describe(kDataCopyFolder)}});
  }
  return status;
}

}  // namespace tern::replica
