// One process at a time in a data directory.
//
// Made first thing at start-up, before anything there is read, and kept until the process ends: the
// lock is the kernel's (flock on DIR/LOCK), so a crash leaves nothing to clean up. The pid in the
// file is for people only. The directory is made where missing, for the owner alone (0700).
#pragma once

#include <filesystem>
#include <stdexcept>
#include <string>

#include "storage/base/status.h"

namespace tern::disk {

class DataDirError : public std::runtime_error {
 public:
  enum class Kind { kLocked, kNotADirectory, kNotWritable, kCorrupt, kOther };

  DataDirError(Kind kind, const std::string& sentence)
      : std::runtime_error(sentence), kind_(kind) {}
  explicit DataDirError(const Status& status)
      : DataDirError(status.kind() == Status::Kind::kCorrupt ? Kind::kCorrupt : Kind::kOther,
                     status.sentence()) {}
  [[nodiscard]] Kind kind() const { return kind_; }

 private:
  Kind kind_;
};

class DataDirLock {
 public:
  // Throws DataDirError with a sentence that names the directory and what is wrong; then nothing is
  // locked. Without `write_pid` an existing LOCK is not modified.
  explicit DataDirLock(const std::filesystem::path& directory, bool write_pid = true);
  ~DataDirLock();
  DataDirLock(const DataDirLock&) = delete;
  DataDirLock& operator=(const DataDirLock&) = delete;

  [[nodiscard]] const std::filesystem::path& directory() const { return directory_; }

 private:
  std::filesystem::path directory_;
  int fd_ = -1;
};

}  // namespace tern::disk
