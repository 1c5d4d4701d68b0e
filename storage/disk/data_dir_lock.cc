#include "storage/disk/data_dir_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace tern::disk {
namespace {

using Kind = DataDirError::Kind;

constexpr mode_t kDirectoryMode = 0700;
constexpr mode_t kFileMode = 0600;

[[noreturn]] void Fail(Kind kind, const std::filesystem::path& directory,
                       const std::string& sentence) {
  throw DataDirError(kind, "data directory " + directory.string() + ": " + sentence);
}

Kind KindOf(int error) {
  switch (error) {
    case EACCES:
    case EPERM:
    case EROFS:
    case ENOSPC:
    case EDQUOT:
      return Kind::kNotWritable;
    case ENOTDIR:
      return Kind::kNotADirectory;
    default:
      return Kind::kOther;
  }
}

[[noreturn]] void FailWithErrno(const std::filesystem::path& directory, const std::string& what,
                                int error) {
  Fail(KindOf(error), directory, what + ": " + std::strerror(error));
}

// Missing parents too, as mkdir -p does; a path that is there is left as it is.
void MakeDirectory(const std::filesystem::path& directory) {
  std::filesystem::path part;
  for (const std::filesystem::path& name : directory) {
    part /= name;
    if (part.empty() || name.empty()) continue;
    if (mkdir(part.c_str(), kDirectoryMode) == 0 || errno == EEXIST) continue;
    const int error = errno;
    std::error_code ignored;
    if (!std::filesystem::is_directory(part, ignored)) {
      FailWithErrno(directory, "cannot be created", error);
    }
  }
  struct stat status {};
  if (stat(directory.c_str(), &status) != 0) FailWithErrno(directory, "cannot be read", errno);
  if (!S_ISDIR(status.st_mode)) Fail(Kind::kNotADirectory, directory, "is not a directory");
}

// Of the process that holds the lock, or empty if it did not get to write it yet.
std::string PidIn(int fd) {
  std::array<char, 24> text{};
  const ssize_t size = pread(fd, text.data(), text.size() - 1, 0);
  std::string pid(text.data(), size > 0 ? static_cast<std::size_t>(size) : 0);
  pid.resize(pid.find_first_not_of("0123456789") == std::string::npos
                 ? pid.size()
                 : pid.find_first_not_of("0123456789"));
  return pid;
}

}  // namespace

DataDirLock::DataDirLock(const std::filesystem::path& directory, bool write_pid)
    : directory_(directory) {
  MakeDirectory(directory_);
  const std::filesystem::path file = directory_ / "LOCK";
  fd_ = open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, kFileMode);
  if (fd_ < 0) FailWithErrno(directory_, "is not writable, LOCK cannot be opened", errno);
  if (flock(fd_, LOCK_EX | LOCK_NB) != 0) {
    const int error = errno;
    const std::string pid = PidIn(fd_);
    close(fd_);
    if (error != EWOULDBLOCK) FailWithErrno(directory_, "cannot be locked", error);
    Fail(Kind::kLocked, directory_,
         "is in use by another ternmq" + (pid.empty() ? "" : " (pid " + pid + ")"));
  }
  if (!write_pid) return;
  const std::string pid = std::to_string(getpid()) + "\n";
  const bool written = ftruncate(fd_, 0) == 0 &&
                       pwrite(fd_, pid.data(), pid.size(), 0) == static_cast<ssize_t>(pid.size());
  if (!written) {
    const int error = errno;
    close(fd_);
    FailWithErrno(directory_, "is not writable, LOCK cannot be written", error);
  }
}

// The file stays: removing it would let a second process lock another file of the same name.
DataDirLock::~DataDirLock() {
  close(fd_);
}

}  // namespace tern::disk
