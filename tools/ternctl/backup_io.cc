#include "tools/ternctl/backup_io.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <stdexcept>

#include "tools/ternctl/progress.h"

namespace tern::ctl {
namespace {

constexpr std::size_t kBufferBytes = std::size_t{128} << 10;
constexpr std::size_t kMagicBytes = 4;

std::runtime_error MakeFileError(const std::string& name) {
  return std::runtime_error(name + ": " + std::strerror(errno));
}

bool IsStdout(const std::string& name) {
  struct stat named = {};
  struct stat own = {};
  return name == "-" || (::stat(name.c_str(), &named) == 0 && ::fstat(STDOUT_FILENO, &own) == 0 &&
                         named.st_dev == own.st_dev && named.st_ino == own.st_ino);
}

// The last link may lead to a file that does not exist yet.
std::string FollowLinks(std::filesystem::path path) {
  while (std::filesystem::is_symlink(path))
    path = path.parent_path() / std::filesystem::read_symlink(path);
  return path;
}

// Only the holder of its lock writes, renames or deletes a partial file. Some file systems have no
// locks, and a backup must work there too.
void LockPart(int fd, const std::string& name) {
  struct stat status = {};
  if ((::flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) ||
      (::fstat(fd, &status) == 0 && status.st_nlink == 0)) {
    ::close(fd);
    throw std::runtime_error(name + ": another backup is writing this file");
  }
}

int CreatePart(const std::string& part_name, const std::string& name) {
  // A leftover would keep its mode.
  const int leftover = ::open(part_name.c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
  if (leftover >= 0) LockPart(leftover, name);
  if (leftover >= 0 || errno != ENOENT) ::unlink(part_name.c_str());
  if (leftover >= 0) ::close(leftover);
  const int fd = ::open(part_name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) throw MakeFileError(errno == EEXIST ? part_name : name);
  LockPart(fd, name);
  return fd;
}

const char* volatile part_to_delete = nullptr;

void DeletePartAndExit(int signal) {
  if (const char* const name = part_to_delete) ::unlink(name);
  static_cast<void>(std::signal(signal, SIG_DFL));
  static_cast<void>(std::raise(signal));
}

void DeleteOnSignals(const std::string& part_name) {
  part_to_delete = part_name.c_str();
  for (const int signal : {SIGHUP, SIGINT, SIGTERM}) {
    if (std::signal(signal, SIG_IGN) != SIG_IGN)
      static_cast<void>(std::signal(signal, DeletePartAndExit));
  }
}

}  // namespace

std::string GetTemporaryFolder() {
  const char* const folder = std::getenv("TMPDIR");
  if (folder != nullptr && *folder != '\0') return folder;
  // In a read-only container, the working directory is the data volume.
  return ::access("/var/tmp", W_OK) == 0 ? "/var/tmp" : ".";
}

std::fstream OpenScratchFile(const std::string& folder) {
  std::string name = folder + "/.ternctl-XXXXXX";
  const int fd = ::mkostemp(name.data(), O_CLOEXEC);
  if (fd < 0) return {};
  std::fstream file(name, std::ios::in | std::ios::out | std::ios::binary);
  ::unlink(name.c_str());
  ::close(fd);
  return file;
}

// ---- Output -----------------------------------------------------------------------------------

BackupOutput::BackupOutput(const std::string& name)
    : name_(name == "-" ? "stdout" : name),
      is_stdout_(IsStdout(name)),
      codec_(MakeCompressor(name)),
      plain_(kBufferBytes),
      encoded_(kBufferBytes) {
  setp(plain_.data(), plain_.data() + plain_.size());
  stream_.exceptions(std::ios::badbit);
  struct stat status = {};
  if (is_stdout_) {
    fd_ = ::dup(STDOUT_FILENO);
  } else if (::stat(name.c_str(), &status) == 0 ? S_ISREG(status.st_mode) : errno == ENOENT) {
    target_ = FollowLinks(name);
    part_name_ = target_ + ".part";
    fd_ = CreatePart(part_name_, name_);
    DeleteOnSignals(part_name_);
  } else {
    fd_ = ::open(name.c_str(), O_WRONLY | O_CLOEXEC);
  }
  if (fd_ < 0) throw MakeFileError(name_);
}

BackupOutput::~BackupOutput() {
  part_to_delete = nullptr;
  // Half a backup is of no use, and may be what has filled the disk.
  if (!part_name_.empty()) ::unlink(part_name_.c_str());
  ::close(fd_);
}

bool BackupOutput::is_terminal() const {
  return ::isatty(fd_) == 1;
}

std::string BackupOutput::GetScratchFolder() const {
  if (target_.empty()) return GetTemporaryFolder();
  return std::filesystem::absolute(target_).parent_path();
}

void BackupOutput::Commit() {
  Flush(true);
  if (target_.empty()) return;
  if (::fsync(fd_) != 0) throw MakeFileError(name_);
  part_to_delete = nullptr;
  if (std::rename(part_name_.c_str(), target_.c_str()) != 0) throw MakeFileError(name_);
  part_name_.clear();
}

BackupOutput::int_type BackupOutput::overflow(int_type next) {
  Flush(false);
  return next == traits_type::eof() ? 0 : sputc(traits_type::to_char_type(next));
}

void BackupOutput::Flush(bool is_last) {
  std::span<const char> input(pbase(), pptr());
  for (bool is_whole = false; is_last ? !is_whole : !input.empty();) {
    std::span<char> room(encoded_);
    is_whole = codec_->Convert(input, room, is_last);
    for (std::span<const char> left(encoded_.data(), room.data()); !left.empty();) {
      const ssize_t written = ::write(fd_, left.data(), left.size());
      if (written < 0 && errno != EINTR) throw MakeFileError(name_);
      if (written > 0) left = left.subspan(static_cast<std::size_t>(written));
    }
  }
  setp(plain_.data(), plain_.data() + plain_.size());
}

// ---- Input ------------------------------------------------------------------------------------

BackupInput::BackupInput(const std::string& name, bool must_seek)
    : name_(name == "-" ? "stdin" : name),
      encoded_(kBufferBytes),
      plain_(kBufferBytes),
      fd_(name == "-" ? ::dup(STDIN_FILENO) : ::open(name.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat status = {};
  if (fd_ < 0 || ::fstat(fd_, &status) != 0) throw MakeFileError(name_);
  const bool is_regular = S_ISREG(status.st_mode);
  if (is_regular) size_ = static_cast<std::uint64_t>(status.st_size);
  sequential_.exceptions(std::ios::badbit);
  while (unread_.size() < kMagicBytes && ReadMore()) continue;
  const std::string_view start(unread_.data(), unread_.size());
  codec_ = MakeDecompressor(start);
  if (!must_seek) return;
  if (name == "-" || !is_regular || IsCompressed(start)) {
    Unpack();
  } else {
    seekable_.open(name, std::ios::in | std::ios::binary);
    if (!seekable_) throw MakeFileError(name_);
  }
}

BackupInput::~BackupInput() {
  ::close(fd_);
}

void BackupInput::Rewind() {
  seekable_.clear();
  seekable_.seekg(0);
}

std::string BackupInput::FormatPercentRead() {
  const std::streamoff position =
      seekable_.is_open()
          ? std::streamoff(seekable_.rdbuf()->pubseekoff(0, std::ios::cur, std::ios::in))
          : static_cast<std::streamoff>(bytes_read_);
  if (size_ == 0 || position < 0) return {};
  return " " + std::to_string(static_cast<std::uint64_t>(position) * 100 / size_) + "%";
}

bool BackupInput::ReadMore() {
  const std::size_t kept = unread_.size();  // Only those at the start of the file are ever left.
  ssize_t count = 0;
  do {
    count = ::read(fd_, encoded_.data() + kept, encoded_.size() - kept);
  } while (count < 0 && errno == EINTR);
  if (count < 0) throw MakeFileError(name_);
  unread_ = {encoded_.data(), kept + static_cast<std::size_t>(count)};
  bytes_read_ += static_cast<std::uint64_t>(count);
  return count > 0;
}

BackupInput::int_type BackupInput::underflow() {
  std::span<char> room(plain_);
  while (room.size() == plain_.size()) {
    const bool is_last = unread_.empty() && !ReadMore();
    if (is_last && is_whole_) return traits_type::eof();
    try {
      is_whole_ = codec_->Convert(unread_, room, is_last);
    } catch (const std::runtime_error& error) {
      throw std::runtime_error(name_ + ": " + error.what());
    }
    if (is_last && !is_whole_ && room.size() == plain_.size()) {
      throw std::runtime_error(name_ + ": the compressed data is truncated");
    }
  }
  setg(plain_.data(), plain_.data(), room.data());
  return traits_type::to_int_type(plain_.front());
}

void BackupInput::Unpack() {
  const std::string folder = GetTemporaryFolder();
  Progress progress;
  std::fstream copy = OpenScratchFile(folder);
  std::uint64_t size = 0;
  while (copy.is_open() && underflow() != traits_type::eof()) {
    copy.write(gptr(), egptr() - gptr());
    if (!copy) break;
    size += static_cast<std::uint64_t>(egptr() - gptr());
    progress.Update([&] { return "unpacking: " + std::to_string(size >> 20U) + " MiB"; });
  }
  if (!copy.is_open() || !copy.flush()) {
    throw std::runtime_error("cannot unpack the backup into " + folder + ": " +
                             std::strerror(errno) + "; set TMPDIR to a directory with room for it");
  }
  seekable_ = std::move(copy);
  size_ = size;
  Rewind();
}

}  // namespace tern::ctl
