#include "broker/net/unix_socket_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace tern::net {
namespace {

sockaddr_un AddressOf(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::copy_n(path.c_str(), std::min(path.size(), sizeof(address.sun_path) - 1), address.sun_path);
  return address;
}

// Whether somebody listens there.
bool Answers(const std::string& path) {
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return true;  // Not known: leave it alone.
  const sockaddr_un address = AddressOf(path);
  const int result = ::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address));
  const bool refused = result != 0 && errno == ECONNREFUSED;
  ::close(fd);
  return !refused;
}

}  // namespace

UnixSocketFile::~UnixSocketFile() {
  struct stat found {};
  if (inode_ != 0 && ::lstat(path_.c_str(), &found) == 0 && found.st_dev == device_ &&
      found.st_ino == inode_) {
    ::unlink(path_.c_str());
  }
  if (lock_fd_ < 0) return;
  ::unlink((path_ + ".lock").c_str());
  ::close(lock_fd_);
}

bool UnixSocketFile::Lock() {
  const std::string name = path_ + ".lock";
  // The holder removes the file, so a lock on a file that is no longer there is none.
  for (int attempt = 0; attempt < 10; ++attempt) {
    const int fd = ::open(name.c_str(), O_CREAT | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) return false;
    struct stat locked {};
    struct stat there {};
    if (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
      ::close(fd);
      errno = EADDRINUSE;
      return false;
    }
    if (::fstat(fd, &locked) == 0 && ::stat(name.c_str(), &there) == 0 &&
        locked.st_dev == there.st_dev && locked.st_ino == there.st_ino) {
      lock_fd_ = fd;
      return true;
    }
    ::close(fd);
  }
  errno = EADDRINUSE;
  return false;
}

const char* UnixSocketFile::RemoveLeftOver() const {
  struct stat found {};
  if (::lstat(path_.c_str(), &found) != 0)
    return errno == ENOENT ? nullptr : "cannot stat the socket path";
  if (!S_ISSOCK(found.st_mode)) {
    errno = EEXIST;
    return "the path exists and is not a socket";
  }
  if (Answers(path_)) {
    errno = EADDRINUSE;
    return "another process is listening on the socket";
  }
  return ::unlink(path_.c_str()) == 0 ? nullptr : "cannot remove the stale socket";
}

const char* UnixSocketFile::Bind(int fd) {
  if (!Lock()) return "cannot lock the path";
  if (const char* what = RemoveLeftOver()) return what;
  const sockaddr_un address = AddressOf(path_);
  // Permissions of the descriptor become those of the file, so that it is never open to more than
  // it should be, not even for a moment.
  if (::fchmod(fd, mode_) != 0) return "cannot set the socket's permissions";
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return "cannot bind";
  }
  struct stat made {};
  if (::lstat(path_.c_str(), &made) != 0) return "cannot stat the socket path";
  device_ = made.st_dev;
  inode_ = made.st_ino;
  // The umask may have taken some away.
  if (::chmod(path_.c_str(), mode_) != 0) return "cannot set the socket's permissions";
  return nullptr;
}

}  // namespace tern::net
