#include "tools/ternctl/progress.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <string_view>

namespace tern::ctl {
namespace {

constexpr const char* kEraseLine = "\r\x1b[K";
constexpr auto kProgressInterval = std::chrono::milliseconds(100);

std::size_t GetTerminalWidth() {
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 ? size.ws_col : 80U;
}

}  // namespace

bool Progress::IsTerminal() {
  const char* const type = std::getenv("TERM");
  return ::isatty(STDERR_FILENO) == 1 && (type == nullptr || std::string_view(type) != "dumb");
}

Progress::~Progress() {
  if (shown_) std::cerr << kEraseLine;
}

// A line that wraps could not be erased.
void Progress::Show(const std::string& text) {
  std::cerr << kEraseLine + text.substr(0, GetTerminalWidth() - 1);
  shown_ = true;
  due_ = std::chrono::steady_clock::now() + kProgressInterval;
}

}  // namespace tern::ctl
