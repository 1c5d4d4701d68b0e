// Whether the node may take messages that have to be stored: one word that the watch writes and
// that every reactor reads for each such message.
#pragma once

#include <atomic>

namespace tern::admission {

class DiskGauge {
 public:
  [[nodiscard]] bool full() const noexcept { return full_.load(std::memory_order_relaxed); }
  void Set(bool full) noexcept { full_.store(full, std::memory_order_relaxed); }

 private:
  std::atomic<bool> full_{false};
};

}  // namespace tern::admission
