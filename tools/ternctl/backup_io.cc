#include "tools/ternctl/backup_io.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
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

int CreatePrivateFile(const std::string& name) {
  ::unlink(name.c_str());  // A leftover would keep its mode.
  const int fd = ::open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) throw MakeFileError(name);
  return fd;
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
    : name_(name),
      part_name_(is_stdout() ? "stdout" : name + ".part"),
      codec_(MakeCompressor(name)),
      plain_(kBufferBytes),
      encoded_(kBufferBytes),
      fd_(is_stdout() ? STDOUT_FILENO : CreatePrivateFile(part_name_)) {
  setp(plain_.data(), plain_.data() + plain_.size());
  stream_.exceptions(std::ios::badbit);
}

BackupOutput::~BackupOutput() {
  if (is_stdout()) return;
  ::close(fd_);
  // Half a backup is of no use, and may be what has filled the disk.
  ::unlink(part_name_.c_str());
}

bool BackupOutput::is_terminal() const {
  return ::isatty(fd_) == 1;
}

std::string BackupOutput::GetScratchFolder() const {
  if (is_stdout()) return GetTemporaryFolder();
  return std::filesystem::absolute(name_).parent_path();
}

void BackupOutput::Commit() {
  Flush(true);
  if (is_stdout()) return;
  if (::fsync(fd_) != 0) throw MakeFileError(part_name_);
  if (std::rename(part_name_.c_str(), name_.c_str()) != 0) throw MakeFileError(name_);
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
      if (written < 0 && errno != EINTR) throw MakeFileError(part_name_);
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
