#include "storage/home/stale_mark.h"

#include <cstdint>

#include "storage/disk/whole_file.h"
#include "storage/home/identity.h"

namespace tern::home {
namespace {

constexpr std::uint64_t kStaleMarkBytesMax = 8192;

}  // namespace

Status WriteStaleMark(disk::Files& files, const std::string& problem) {
  std::string identity;
  Status status = disk::ReadWhole(files, kIdentityName, kStaleMarkBytesMax, identity);
  return status.ok() ? disk::ReplaceWhole(files, kStaleMarkName, identity + problem + "\n")
                     : status;
}

Status ReadStaleMark(disk::Files& files, std::string& problem) {
  std::string mark;
  std::string identity;
  Status status = disk::ReadWhole(files, kStaleMarkName, kStaleMarkBytesMax, mark);
  if (status.ok()) status = disk::ReadWhole(files, kIdentityName, kStaleMarkBytesMax, identity);
  if (status.kind() == Status::Kind::kNotFound) return {};
  if (status.ok() && !identity.empty() && mark.starts_with(identity)) {
    problem = mark.substr(identity.size(), mark.find('\n', identity.size()) - identity.size());
  }
  return status;
}

}  // namespace tern::home
