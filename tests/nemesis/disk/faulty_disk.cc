// A disk that forgets, fails and fills up, for a program that does not know: preloaded into it,
// this library stands between the program and its files below one folder.
//
//   TERN_DISK_FOLDER   files below it are watched; nothing else is
//   TERN_DISK_UNDO     what it takes to undo writes that were not synced is appended here, so that
//                      a killed process can be given the disk of a machine that lost its power
//                      (power_loss.py)
//   TERN_DISK_FAIL     while this file exists, syncing fails with EIO
//   TERN_DISK_FULL     while this file exists, files do not grow (ENOSPC) and the device has no
//   room
//   TERN_DISK_SLOW     each sync takes as many milliseconds longer as this file says
//
// The undo file is a list of records in the order of what they describe, each a Record and then its
// old bytes. A write is recorded before it happens; to undo one that never did does no harm. What
// happens to folders (files made, renamed, removed) counts as durable at once.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <string>
#include <vector>

#include "tests/support/interpose.h"

namespace {

using tern::Next;

enum : std::uint64_t { kWrite = 1, kSync = 2 };

// Eight-byte fields in the order of the machine.
struct Record {
  std::uint64_t kind = 0;
  std::uint64_t number = 0;  // kWrite: its own, from 1; kSync: of the last write before it began
  std::uint64_t inode = 0;
  std::uint64_t offset = 0;
  std::uint64_t old_bytes = 0;  // that follow: what stood at `offset`
  std::uint64_t new_bytes = 0;  // that are written there
  std::uint64_t old_size = 0;   // of the file
};

const char* Setting(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool Exists(const char* setting) {
  const char* path = Setting(setting);
  return *path != '\0' && access(path, F_OK) == 0;
}

bool IsFull() {
  return Exists("TERN_DISK_FULL");
}

std::chrono::milliseconds ReadSyncDelay() {
  const int fd = open(Setting("TERN_DISK_SLOW"), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  char text[16] = {};
  const bool has_text = read(fd, text, sizeof text - 1) > 0;
  close(fd);
  return std::chrono::milliseconds(has_text ? std::strtol(text, nullptr, 10) : 0);
}

// Rereads the delay, so that a test can end a sync that hangs.
void DelaySync() {
  const auto start = std::chrono::steady_clock::now();
  while (std::chrono::steady_clock::now() - start < ReadSyncDelay()) usleep(5000);
}

class Watch {
 public:
  static Watch& Get() {
    static Watch* const watch = new Watch;  // outlives the program's own destructors
    return *watch;
  }

  // Whether `fd` is a file that is watched; its status then.
  bool Sees(int fd, struct stat& status) {
    if (folder_.empty() || fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) return false;
    char name[64];
    std::snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    char path[4096];
    const ssize_t size = readlink(name, path, sizeof path);
    return size > static_cast<ssize_t>(folder_.size()) &&
           std::memcmp(path, folder_.data(), folder_.size()) == 0;
  }

  std::mutex& mutex() { return mutex_; }

  // Under the mutex, before the write.
  void Remember(int fd, const struct stat& status, std::uint64_t offset, std::uint64_t bytes,
                std::uint64_t end_of_old) {
    if (undo_ < 0) return;
    Record record;
    record.kind = kWrite;
    record.number = ++written_;
    record.inode = status.st_ino;
    record.offset = offset;
    record.new_bytes = bytes;
    record.old_size = static_cast<std::uint64_t>(status.st_size);
    const std::uint64_t end = std::min(end_of_old, record.old_size);
    std::vector<char> old(end > offset ? end - offset : 0);
    // The program may have opened it for writing only.
    char name[64];
    std::snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    const int reader = old.empty() ? -1 : open(name, O_RDONLY | O_CLOEXEC);
    const ssize_t got =
        reader < 0 ? 0 : pread(reader, old.data(), old.size(), static_cast<off_t>(offset));
    if (reader >= 0) close(reader);
    old.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
    record.old_bytes = old.size();
    Append(record, old);
  }

  std::uint64_t written() {
    const std::scoped_lock lock(mutex_);
    return written_;
  }

  void Synced(const struct stat& status, std::uint64_t up_to) {
    if (undo_ < 0) return;
    const std::scoped_lock lock(mutex_);
    Record record;
    record.kind = kSync;
    record.number = up_to;
    record.inode = status.st_ino;
    Append(record, {});
  }

 private:
  Watch() : folder_(Setting("TERN_DISK_FOLDER")) {
    const char* undo = Setting("TERN_DISK_UNDO");
    if (*undo != '\0') undo_ = open(undo, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (!folder_.empty() && folder_.back() != '/') folder_ += '/';
  }

  void Append(const Record& record, const std::vector<char>& old) {
    // One call, so that a kill leaves no half record.
    iovec parts[2] = {{const_cast<Record*>(&record), sizeof record},
                      {const_cast<char*>(old.data()), old.size()}};
    if (Next<writev>("writev")(undo_, parts, 2) < 0) std::abort();
  }

  std::string folder_;
  int undo_ = -1;
  std::mutex mutex_;
  std::uint64_t written_ = 0;
};

// A write of `bytes` at `offset` (-1: where the file is), which `real` does.
template <typename Real>
ssize_t Written(int fd, std::uint64_t bytes, off_t offset, const Real& real) {
  struct stat status {};
  Watch& watch = Watch::Get();
  if (!watch.Sees(fd, status)) return real();
  const std::scoped_lock lock(watch.mutex());
  if (fstat(fd, &status) != 0) return real();
  if (offset < 0) {
    const bool appends = (fcntl(fd, F_GETFL) & O_APPEND) != 0;
    offset = appends ? status.st_size : lseek(fd, 0, SEEK_CUR);
  }
  const std::uint64_t at = static_cast<std::uint64_t>(offset);
  if (at + bytes > static_cast<std::uint64_t>(status.st_size) && IsFull()) {
    errno = ENOSPC;
    return -1;
  }
  watch.Remember(fd, status, at, bytes, at + bytes);
  return real();
}

template <typename Real>
int Resized(int fd, off_t size, bool grows_only, const Real& real) {
  struct stat status {};
  Watch& watch = Watch::Get();
  if (!watch.Sees(fd, status)) return real();
  const std::scoped_lock lock(watch.mutex());
  if (fstat(fd, &status) != 0) return real();
  if (size > status.st_size && IsFull()) {
    errno = ENOSPC;
    return -1;
  }
  if (size == status.st_size || (grows_only && size < status.st_size)) return real();
  // What a shorter file loses comes back with its old size.
  watch.Remember(fd, status, static_cast<std::uint64_t>(size), 0, UINT64_MAX);
  return real();
}

template <typename Real>
int Synced(int fd, const Real& real) {
  struct stat status {};
  Watch& watch = Watch::Get();
  if (!watch.Sees(fd, status)) return real();
  if (Exists("TERN_DISK_FAIL")) {
    errno = EIO;
    return -1;
  }
  const std::uint64_t up_to = watch.written();
  DelaySync();
  const int result = real();
  if (result == 0) watch.Synced(status, up_to);
  return result;
}

std::uint64_t Total(const iovec* parts, int count) {
  std::uint64_t bytes = 0;
  for (int i = 0; i < count; ++i) bytes += parts[i].iov_len;
  return bytes;
}

template <typename Status>
int Examined(int result, Status* status) {
  if (result == 0 && IsFull()) status->f_bavail = status->f_bfree = 0;
  return result;
}

}  // namespace

// What the C library offers under these names, also in its 64 bit spelling, which is the same here.
extern "C" {

ssize_t write(int fd, const void* data, size_t size) {
  return Written(fd, size, -1, [&] { return Next<write>("write")(fd, data, size); });
}
ssize_t writev(int fd, const iovec* parts, int count) {
  return Written(fd, Total(parts, count), -1,
                 [&] { return Next<writev>("writev")(fd, parts, count); });
}
ssize_t pwrite(int fd, const void* data, size_t size, off_t offset) {
  return Written(fd, size, offset, [&] { return Next<pwrite>("pwrite")(fd, data, size, offset); });
}
ssize_t pwrite64(int fd, const void* data, size_t size, off64_t offset) {
  return pwrite(fd, data, size, offset);
}
ssize_t pwritev(int fd, const iovec* parts, int count, off_t offset) {
  return Written(fd, Total(parts, count), offset,
                 [&] { return Next<pwritev>("pwritev")(fd, parts, count, offset); });
}
ssize_t pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  return pwritev(fd, parts, count, offset);
}
int ftruncate(int fd, off_t size) noexcept {
  return Resized(fd, size, false, [&] { return Next<ftruncate>("ftruncate")(fd, size); });
}
int ftruncate64(int fd, off64_t size) noexcept {
  return ftruncate(fd, size);
}
int fallocate(int fd, int mode, off_t offset, off_t size) {
  const auto call = [&] { return Next<fallocate>("fallocate")(fd, mode, offset, size); };
  return mode == 0 ? Resized(fd, offset + size, true, call) : call();
}
int fallocate64(int fd, int mode, off64_t offset, off64_t size) {
  return fallocate(fd, mode, offset, size);
}
int posix_fallocate(int fd, off_t offset, off_t size) {
  errno = 0;
  const int result = Resized(fd, offset + size, true, [&] {
    return Next<posix_fallocate>("posix_fallocate")(fd, offset, size);
  });
  return result == -1 ? errno : result;
}
int posix_fallocate64(int fd, off64_t offset, off64_t size) {
  return posix_fallocate(fd, offset, size);
}
int fsync(int fd) {
  return Synced(fd, [&] { return Next<fsync>("fsync")(fd); });
}
int fdatasync(int fd) {
  return Synced(fd, [&] { return Next<fdatasync>("fdatasync")(fd); });
}
int statvfs(const char* path, struct statvfs* status) noexcept {
  return Examined(Next<statvfs>("statvfs")(path, status), status);
}
int statvfs64(const char* path, struct statvfs64* status) noexcept {
  return Examined(Next<statvfs64>("statvfs64")(path, status), status);
}
int fstatvfs(int fd, struct statvfs* status) noexcept {
  return Examined(Next<fstatvfs>("fstatvfs")(fd, status), status);
}

}  // extern "C"
