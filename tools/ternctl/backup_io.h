// Where a backup goes to and comes from: a file or, as "-", a pipe; plain or compressed. Everything
// here, the streams too, throws std::runtime_error with the name of the file.
#pragma once

#include <cstdint>
#include <fstream>
#include <memory>
#include <streambuf>
#include <string>
#include <vector>

#include "tools/ternctl/compression.h"

namespace tern::ctl {

// $TMPDIR, or else /var/tmp, which unlike /tmp is rarely kept in memory. If that is read-only,
// the working directory.
[[nodiscard]] std::string GetTemporaryFolder();
// A file without a name. If none can be created, it is not open, and errno says why.
[[nodiscard]] std::fstream OpenScratchFile(const std::string& folder);

// The file appears under its name with Commit(). Only its owner may read it. A pipe or a device
// is written directly. At most one instance exists at a time.
class BackupOutput final : private std::streambuf {
 public:
  explicit BackupOutput(const std::string& name);
  ~BackupOutput() override;
  BackupOutput(const BackupOutput&) = delete;
  BackupOutput& operator=(const BackupOutput&) = delete;

  [[nodiscard]] std::ostream& stream() { return stream_; }
  [[nodiscard]] bool is_stdout() const { return is_stdout_; }
  [[nodiscard]] bool is_terminal() const;
  [[nodiscard]] std::string GetScratchFolder() const;
  void Commit();

 private:
  int_type overflow(int_type next) override;
  void Flush(bool is_last);

  const std::string name_;
  const bool is_stdout_;
  std::string target_;     // behind all symbolic links; empty for a pipe or a device
  std::string part_name_;  // empty if there is nothing to delete
  const std::unique_ptr<Codec> codec_;
  std::vector<char> plain_;
  std::vector<char> encoded_;
  std::ostream stream_{this};
  int fd_ = -1;
};

class BackupInput final : private std::streambuf {
 public:
  // With `must_seek`, a pipe or a compressed file is first unpacked into a scratch file.
  BackupInput(const std::string& name, bool must_seek);
  ~BackupInput() override;
  BackupInput(const BackupInput&) = delete;
  BackupInput& operator=(const BackupInput&) = delete;

  [[nodiscard]] std::istream& stream() { return seekable_.is_open() ? seekable_ : sequential_; }
  // Only with `must_seek`.
  void Rewind();
  // " 42%"; empty for a pipe, whose size is unknown.
  [[nodiscard]] std::string FormatPercentRead();

 private:
  int_type underflow() override;
  // Appends to the encoded bytes that are left. Returns false at the end.
  bool ReadMore();
  void Unpack();

  const std::string name_;
  std::unique_ptr<Codec> codec_;
  std::vector<char> encoded_;
  std::span<const char> unread_;  // of `encoded_`
  std::vector<char> plain_;
  bool is_whole_ = true;    // no frame is unfinished
  std::uint64_t size_ = 0;  // of what stream() reads; 0: unknown
  std::uint64_t bytes_read_ = 0;
  std::istream sequential_{this};
  std::fstream seekable_;
  int fd_;
};

}  // namespace tern::ctl
