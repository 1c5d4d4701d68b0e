#include "storage/home/set_aside.h"

#include <string_view>
#include <system_error>
#include <vector>

#include "storage/home/data_directory.h"
#include "storage/journal/segment.h"

namespace tern::home {
namespace {

constexpr std::string_view kPrefix = "left-";

Status Move(disk::Files& files, const std::string& name, const std::string& folder) {
  const Status status = files.Rename(name, folder + "/" + name);
  // A crash came after it was moved.
  return status.kind() == Status::Kind::kNotFound ? Status() : status;
}

// Both folders that a name has changed in.
Status Sync(disk::Files& files, const std::string& folder) {
  Status status = files.SyncFolder(folder);
  if (status.ok()) status = files.SyncFolder("");
  return status;
}

}  // namespace

Status SetAside(disk::Files& files, const Id& directory, const std::string& last) {
  const std::string folder = std::string(kPrefix) + ToText(directory);
  Status status = files.MakeFolder(folder);
  for (const char* const name : {journal::kJournalFolder, kTablesFolder, kIdentityName}) {
    if (status.ok()) status = Move(files, name, folder);
  }
  if (status.ok()) status = Sync(files, folder);
  if (status.ok()) status = Move(files, last, folder);
  if (status.ok()) status = Sync(files, folder);
  return status;
}

Status RemoveAside(const std::filesystem::path& folder) {
  std::error_code error;
  std::vector<std::filesystem::path> aside;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().filename().string().starts_with(kPrefix)) aside.push_back(at->path());
  }
  for (const std::filesystem::path& each : aside) {
    if (!error) std::filesystem::remove_all(each, error);
  }
  if (!error) return {};
  return {Status::Kind::kIo,
          folder.string() +
              ": cannot remove the data of a node that left the cluster: " + error.message()};
}

}  // namespace tern::home
