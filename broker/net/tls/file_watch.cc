#include "broker/net/tls/file_watch.h"

#include <sys/stat.h>

#include <utility>

namespace tern::tls {

FileWatch::FileWatch(std::vector<std::string> paths) : paths_(std::move(paths)) {
  Remember();
}

std::vector<FileWatch::Stamp> FileWatch::Look() const {
  std::vector<Stamp> stamps;
  for (const std::string& path : paths_) {
    Stamp& stamp = stamps.emplace_back();
    struct stat found {};
    if (::stat(path.c_str(), &found) != 0) continue;
    stamp.device = found.st_dev;
    stamp.inode = found.st_ino;
    stamp.size = found.st_size;
    // The time of the inode, which nothing can set back as it can that of the content.
    stamp.changed_ns = std::int64_t{found.st_ctim.tv_sec} * 1'000'000'000 + found.st_ctim.tv_nsec;
  }
  return stamps;
}

void FileWatch::Remember() {
  known_ = Look();
  seen_ = known_;
}

bool FileWatch::IsTruncated() const {
  for (std::size_t i = 0; i < seen_.size(); ++i) {
    const Stamp& now = seen_[i];
    if (now.size < known_[i].size && (now.size == 0 || now.inode == known_[i].inode)) return true;
  }
  return false;
}

bool FileWatch::Changed(int looks_if_truncated) {
  std::vector<Stamp> now = Look();
  stable_looks_ = is_changing() && now == seen_ ? stable_looks_ + 1 : 0;
  seen_ = std::move(now);
  if (stable_looks_ < (IsTruncated() ? looks_if_truncated : 1)) return false;
  known_ = seen_;
  return true;
}

}  // namespace tern::tls
