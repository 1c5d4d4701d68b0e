// Notices that files were replaced, by asking for their times now and then.
//
// Asking costs a few microseconds a file and works for what notifications miss: a secret mounted
// by Kubernetes is swapped by a symbolic link two folders up, and network file systems tell nobody.
// A change counts only when two looks in a row saw the same, so that a set of files that is being
// written is left alone until it is done. Belongs to one thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tern::tls {

class FileWatch {
 public:
  // Takes what is there now for known.
  explicit FileWatch(std::vector<std::string> paths = {});

  // True once for each change, one look after the look that saw it first.
  // A file that was emptied or has shrunk in place must stay the same for `looks_if_truncated`.
  [[nodiscard]] bool Changed(int looks_if_truncated = 1);
  // What is there now is known, e.g. because it has just been read for another reason.
  void Remember();
  // The last look saw a change that Changed() has not reported yet.
  [[nodiscard]] bool is_changing() const { return seen_ != known_; }
  [[nodiscard]] const std::vector<std::string>& paths() const { return paths_; }

 private:
  struct Stamp {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    std::int64_t size = -1;  // -1: not there.
    std::int64_t changed_ns = 0;
    bool operator==(const Stamp&) const = default;
  };
  [[nodiscard]] std::vector<Stamp> Look() const;
  [[nodiscard]] bool IsTruncated() const;

  std::vector<std::string> paths_;
  std::vector<Stamp> known_;
  std::vector<Stamp> seen_;
  int stable_looks_ = 0;  // of the pending change
};

}  // namespace tern::tls
