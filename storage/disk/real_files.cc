#include "storage/disk/real_files.h"
#include "storage/base/damage.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

namespace tern::disk {
namespace {

Status::Kind StatusKindOf(int error) {
  switch (error) {
    case ENOENT:
      return Status::Kind::kNotFound;
    case ENOSPC:
    case EDQUOT:
      return Status::Kind::kFull;
    case EACCES:
    case EPERM:
    case EROFS:
      return Status::Kind::kNotWritable;
    default:
      return Status::Kind::kIo;
  }
}

Status RefuseWrongType(const std::string& path, const std::string& why) {
  return {Status::Kind::kCorrupt, path + ": has the wrong file type (" + why +
                                      "); move it away if it does not belong there" +
                                      kCorruptionAdvice};
}

Status Failed(const std::string& path, const char* what, int error) {
  if (error == ENOTDIR || error == EISDIR || error == ELOOP) {
    return RefuseWrongType(path, error == ELOOP ? "Is a symbolic link" : std::strerror(error));
  }
  return {StatusKindOf(error), path + ": " + what + ": " + std::strerror(error)};
}

class RealFile : public File {
 public:
  RealFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~RealFile() override { close(fd_); }
  RealFile(const RealFile&) = delete;
  RealFile& operator=(const RealFile&) = delete;

  Status ReadAt(std::uint64_t offset, std::span<std::uint8_t> out, std::size_t& got) override {
    got = 0;
    while (got < out.size()) {
      const ssize_t n =
          pread(fd_, out.data() + got, out.size() - got, static_cast<off_t>(offset + got));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return Failed(path_, "cannot be read", errno);
      if (n == 0) break;
      got += static_cast<std::size_t>(n);
    }
    return {};
  }

  Status WriteAt(std::uint64_t offset, Parts parts) override {
    // Above this the kernel refuses; as many as fit on the stack without care.
    constexpr std::size_t kPartsAtOnce = 64;
    std::array<iovec, kPartsAtOnce> io;
    std::size_t part = 0;
    std::size_t skip = 0;  // bytes of `part` that are written
    while (part < parts.size()) {
      std::size_t count = 0;
      for (; count < io.size() && part + count < parts.size(); ++count) {
        const auto rest = parts[part + count].subspan(count == 0 ? skip : 0);
        io[count] = {const_cast<std::uint8_t*>(rest.data()), rest.size()};
      }
      const ssize_t n =
          pwritev(fd_, io.data(), static_cast<int>(count), static_cast<off_t>(offset));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return Failed(path_, "cannot be written", errno);
      offset += static_cast<std::uint64_t>(n);
      skip += static_cast<std::size_t>(n);
      while (part < parts.size() && skip >= parts[part].size()) skip -= parts[part++].size();
    }
    return {};
  }

  Status Reserve(std::uint64_t bytes) override {
    int error = EINTR;
    while (error == EINTR) error = posix_fallocate(fd_, 0, static_cast<off_t>(bytes));
    if (error != 0) return Failed(path_, "cannot be preallocated", error);
    return {};
  }

  Status WriteBack(std::uint64_t offset, std::uint64_t bytes) override {
    const int result = sync_file_range(fd_, static_cast<off_t>(offset), static_cast<off_t>(bytes),
                                       SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    // Some sandboxes lack the call. Other errors count, because Sync() would not repeat them.
    if (result == 0 || errno == ENOSYS || errno == EPERM || errno == EOPNOTSUPP) return {};
    return Failed(path_, "cannot be written", errno);
  }

  Status Sync() override {
    if (fdatasync(fd_) != 0) return Failed(path_, "cannot be synced", errno);
    return {};
  }

  Status Size(std::uint64_t& bytes) override {
    struct stat status {};
    if (fstat(fd_, &status) != 0) return Failed(path_, "stat failed", errno);
    bytes = static_cast<std::uint64_t>(status.st_size);
    return {};
  }

 private:
  int fd_;
  std::string path_;
};

}  // namespace

std::string RealFiles::Describe(const std::string& name) const {
  return (root_ / name).string();
}

Status RealFiles::Open(const std::string& name, OpenMode mode, std::unique_ptr<File>& file) {
  const std::string path = Describe(name);
  // O_NONBLOCK does nothing to a regular file; without it, opening a FIFO waits forever.
  int flags = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | (mode == OpenMode::kRead ? O_RDONLY : O_RDWR);
  if (mode == OpenMode::kMake) flags |= O_CREAT | O_EXCL;
  const int fd = open(path.c_str(), flags, 0600);
  if (fd < 0) {
    return Failed(path, mode == OpenMode::kMake ? "cannot be created" : "cannot be opened", errno);
  }
  struct stat status {};
  if (fstat(fd, &status) == 0 && !S_ISREG(status.st_mode)) {
    close(fd);
    return RefuseWrongType(path, "Not a regular file");
  }
  file = std::make_unique<RealFile>(fd, path);
  return {};
}

Status RealFiles::List(const std::string& folder, std::vector<std::string>& names) {
  names.clear();
  const std::string path = Describe(folder);
  DIR* const directory = opendir(path.c_str());
  if (directory == nullptr) return Failed(path, "cannot be listed", errno);
  errno = 0;
  for (const dirent* item = readdir(directory); item != nullptr; item = readdir(directory)) {
    const std::string name = item->d_name;
    if (name != "." && name != "..") names.push_back(name);
  }
  const int error = errno;
  closedir(directory);
  if (error != 0) return Failed(path, "cannot be listed", error);
  std::sort(names.begin(), names.end());
  return {};
}

Status RealFiles::Rename(const std::string& from, const std::string& to) {
  const std::string path = Describe(from);
  if (rename(path.c_str(), Describe(to).c_str()) != 0) {
    return Failed(path, "cannot be renamed", errno);
  }
  return {};
}

Status RealFiles::Remove(const std::string& name) {
  const std::string path = Describe(name);
  if (unlink(path.c_str()) != 0) return Failed(path, "cannot be removed", errno);
  return {};
}

Status RealFiles::MakeFolder(const std::string& folder) {
  const std::string path = Describe(folder);
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return Failed(path, "cannot be created", errno);
  }
  return {};
}

Status RealFiles::SyncFolder(const std::string& folder) {
  const std::string path = Describe(folder);
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return Failed(path, "cannot be opened", errno);
  const int result = fsync(fd);
  const int error = errno;
  close(fd);
  if (result != 0) return Failed(path, "cannot be synced", error);
  return {};
}

Status RealFiles::FreeBytes(std::uint64_t& bytes) {
  struct statvfs status {};
  if (statvfs(root_.c_str(), &status) != 0) {
    return Failed(root_.string(), "cannot query free disk space", errno);
  }
  bytes = static_cast<std::uint64_t>(status.f_bavail) * status.f_frsize;
  return {};
}

}  // namespace tern::disk
