#include "broker/node/watched_files.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

namespace tern::node {

bool WatchedFiles::Poll(Clock::time_point now) {
  if (now < next_check_ || watch_.paths().empty()) return false;
  next_check_ = now + std::chrono::seconds(1);
  const bool is_due =
      watch_.Changed(truncated_seconds_) ||
      (is_refused() && !watch_.is_changing() && ++refused_seconds_ >= kRetrySeconds);
  // A second read of a pipe blocks, or finds it empty.
  const auto is_pipe = [](const std::string& path) {
    std::error_code ignored;
    return std::filesystem::is_fifo(path, ignored);
  };
  if (!is_due || std::ranges::any_of(watch_.paths(), is_pipe)) return false;
  std::vector<std::string> problems;
  Reload(problems);
  return problems.empty();
}

void WatchedFiles::Reload(std::vector<std::string>& problems) {
  watch_.Remember();
  const std::size_t before = problems.size();
  load_(problems);
  is_refused_.Set(problems.size() > before ? 1 : 0);
  refused_seconds_ = 0;
  if (is_refused()) failures_.Add();
}

tls::FileWatch WatchPaths(std::vector<std::string> paths) {
  std::erase(paths, "");
  return tls::FileWatch(std::move(paths));
}

}  // namespace tern::node
