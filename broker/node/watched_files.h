// A set of files that is reloaded when it has changed, and on request. Used by the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/net/tls/file_watch.h"
#include "storage/base/counter.h"

namespace tern::node {

class WatchedFiles {
 public:
  using Clock = std::chrono::steady_clock;
  // Puts the files into force, or else changes nothing, and logs and adds the problems.
  using Load = std::function<void(std::vector<std::string>& problems)>;

  // The cause of a refusal may lie outside the files, such as a lack of descriptors. The retries
  // also keep the alert firing.
  static constexpr int kRetrySeconds = 30;
  // Half of a password or ACL file is valid too, so a writer that truncates gets this long.
  static constexpr int kTruncatedSeconds = 10;

  explicit WatchedFiles(Load load, int truncated_seconds = kTruncatedSeconds)
      : load_(std::move(load)), truncated_seconds_(truncated_seconds) {}

  // Create `watch` before the files are first read, so that no change is missed.
  void Watch(tls::FileWatch watch) { watch_ = std::move(watch); }
  // Checks the files, at most once a second. True if it has put them into force.
  bool Poll(Clock::time_point now = Clock::now());
  void Reload(std::vector<std::string>& problems);

  // Any thread.
  [[nodiscard]] std::uint64_t failures() const { return failures_.Value(); }
  [[nodiscard]] bool is_refused() const { return is_refused_.Value() != 0; }

 private:
  const Load load_;
  const int truncated_seconds_;
  tls::FileWatch watch_;
  Clock::time_point next_check_;
  Gauge is_refused_;
  int refused_seconds_ = 0;
  Counter failures_;
};

// Skips the empty paths of settings that are not set.
[[nodiscard]] tls::FileWatch WatchPaths(std::vector<std::string> paths);

}  // namespace tern::node
