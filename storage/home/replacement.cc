#include "storage/home/replacement.h"

#include <algorithm>
#include <memory>
#include <system_error>
#include <vector>

#include "storage/home/data_directory.h"
#include "storage/home/identity.h"

namespace tern::home {
namespace {

constexpr char kUncommittedFolder[] = "recovery.tmp";
constexpr char kCommittedFolder[] = "recovery.commit";
constexpr char kCommittedParts[] = "recovery.commit/new";

// Does nothing if `from` has no such entry.
Status MoveDurably(disk::Files& files, const std::string& name, const std::string& from,
                   const std::string& to) {
  const auto path = [&name](const std::string& in) { return in.empty() ? name : in + "/" + name; };
  Status status = files.Rename(path(from), path(to));
  if (status.kind() == Status::Kind::kNotFound) return {};
  if (status.ok()) status = files.SyncFolder(to);
  if (status.ok()) status = files.SyncFolder(from);
  return status;
}

}  // namespace

Status LinkOrCopyFile(disk::Files& files, const std::filesystem::path& folder,
                      const std::string& name, const std::string& target) {
  std::error_code error;
  if (name.ends_with(".sst")) {
    std::filesystem::create_hard_link(folder / name, folder / target, error);
    if (!error) return {};
  }
  std::filesystem::copy_file(folder / name, folder / target, error);
  if (error) {
    const bool full = error == std::errc::no_space_on_device;
    return {full ? Status::Kind::kFull : Status::Kind::kIo,
            files.Describe(name) + ": cannot be copied: " + error.message()};
  }
  std::unique_ptr<disk::File> copy;
  const Status status = files.Open(target, disk::OpenMode::kWrite, copy);
  return status.ok() ? copy->Sync() : status;
}

Status BeginReplacement(disk::Files& files, const std::filesystem::path& folder) {
  const std::string tables = std::string(kStagedFolder) + "/" + kTablesFolder;
  Status status = AbortReplacement(folder);
  if (status.ok()) status = files.MakeFolder(kUncommittedFolder);
  if (status.ok()) status = files.MakeFolder(kStagedFolder);
  if (status.ok()) status = files.MakeFolder(tables);
  std::vector<std::string> names;
  if (status.ok()) status = files.List(kTablesFolder, names);
  for (const std::string& name : names) {
    const std::string suffix = "/" + name;
    if (status.ok())
      status = LinkOrCopyFile(files, folder, kTablesFolder + suffix, tables + suffix);
  }
  return status.ok() ? files.SyncFolder(tables) : status;
}

Status AbortReplacement(const std::filesystem::path& folder) {
  std::error_code error;
  if (!std::filesystem::exists(folder / kUncommittedFolder, error)) return {};
  std::filesystem::remove_all(folder / kUncommittedFolder, error);
  if (!error) return {};
  return {Status::Kind::kIo,
          (folder / kUncommittedFolder).string() + ": cannot be removed: " + error.message()};
}

Status CommitReplacement(disk::Files& files) {
  Status status = files.SyncFolder(kStagedFolder);
  if (status.ok()) status = files.SyncFolder(kUncommittedFolder);
  return status.ok() ? files.Rename(kUncommittedFolder, kCommittedFolder) : status;
}

bool IsReplacementPending(disk::Files& files) {
  std::vector<std::string> names;
  return files.List(kCommittedFolder, names).ok();
}

Status FinishReplacement(disk::Files& files, std::string& original_folder) {
  std::vector<std::string> parts;
  Status status = files.SyncFolder("");
  if (status.ok()) status = files.List(kCommittedParts, parts);
  if (!status.ok()) return status;
  // IDENTITY goes first and comes last: every version refuses data without it, so none can open a
  // mixture.
  if (std::erase(parts, std::string(kIdentityName)) != 0) {
    status = MoveDurably(files, kIdentityName, "", kCommittedFolder);
    parts.emplace_back(kIdentityName);
  }
  for (const std::string& part : parts) {
    if (status.ok()) status = MoveDurably(files, part, "", kCommittedFolder);
    if (status.ok()) status = MoveDurably(files, part, kCommittedParts, "");
  }
  Identity identity;
  if (status.ok()) status = ReadIdentity(files, identity);
  if (!status.ok()) return status;
  original_folder = "before-recovery-" + ToText(identity.cluster).substr(0, 8);
  status = files.Rename(kCommittedFolder, original_folder);
  return status.ok() ? files.SyncFolder("") : status;
}

}  // namespace tern::home
