#include "storage/home/set_aside.h"

#include <algorithm>
#include <string_view>
#include <system_error>
#include <vector>

#include "storage/home/data_directory.h"
#include "storage/home/stale_mark.h"
#include "storage/journal/segment.h"

namespace tern::home {
namespace {

constexpr std::string_view kPrefix = "left-";
constexpr std::string_view kDamagedPrefix = "damaged-";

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

std::string NameLeftCopy(const Id& directory) {
  return std::string(kPrefix) + ToText(directory);
}

std::string NameDamagedCopy(const Id& directory) {
  return std::string(kDamagedPrefix) + ToText(directory);
}

Status CountDamagedCopies(disk::Files& files, const Id& own, std::size_t& count) {
  std::vector<std::string> names;
  Status status = files.List("", names);
  std::erase(names, NameDamagedCopy(own));
  count = static_cast<std::size_t>(std::ranges::count_if(
      names, [](const std::string& name) { return name.starts_with(kDamagedPrefix); }));
  return status;
}

Status SetAside(disk::Files& files, const std::string& folder, const std::string& last) {
  Status status = files.MakeFolder(folder);
  for (const char* const name : {journal::kJournalFolder, kTablesFolder, kIdentityName}) {
    if (status.ok()) status = Move(files, name, folder);
  }
  if (status.ok()) status = Sync(files, folder);
  // Only now: without these two, the parts above could pass for intact.
  for (const char* const name : {journal::kEndMarkName, kStaleMarkName}) {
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
