// Lets a test read the broker's log lines.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>

namespace tern::session {

// Redirects the log, which a thread of its own writes to stderr, into memory.
class CapturedLog {
 public:
  CapturedLog() { ::dup2(file_, STDERR_FILENO); }
  CapturedLog(const CapturedLog&) = delete;
  CapturedLog& operator=(const CapturedLog&) = delete;
  ~CapturedLog() {
    ::dup2(saved_, STDERR_FILENO);
    ::close(saved_);
    ::close(file_);
  }

  // The log so far, once it contains `words` or 10 s have passed.
  [[nodiscard]] std::string Await(std::string_view words) const {
    std::string text;
    for (int i = 0; i < 1000 && !text.contains(words); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
      text.resize(std::size_t{1} << 20);
      const ssize_t size = ::pread(file_, text.data(), text.size(), 0);
      text.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    }
    return text;
  }

 private:
  const int saved_ = ::dup(STDERR_FILENO);
  const int file_ = ::memfd_create("log", MFD_CLOEXEC);
};

}  // namespace tern::session
