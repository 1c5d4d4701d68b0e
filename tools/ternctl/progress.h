// One self-erasing status line on stderr. Shows nothing unless stderr is a terminal.
#pragma once

#include <chrono>
#include <string>

namespace tern::ctl {

class Progress {
 public:
  explicit Progress(bool wanted = true) : enabled_(wanted && IsTerminal()) {}
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  [[nodiscard]] static bool IsTerminal();

  // Calls `describe` for the new text, at most ten times a second.
  template <typename Describe>
  void Update(const Describe& describe) {
    if (enabled_ && std::chrono::steady_clock::now() >= due_) Show(describe());
  }

 private:
  void Show(const std::string& text);

  const bool enabled_;
  bool shown_ = false;
  std::chrono::steady_clock::time_point due_;
};

}  // namespace tern::ctl
