// Takes code that is no longer used out of the resident set.
#pragma once

#include <chrono>
#include <ctime>

namespace tern::admission {

// Unmaps the unmodified, read-only pages of the program and its libraries. They stay in the page
// cache, and one that is used again costs a minor fault. Any thread.
void ReleaseCodePages();

// A fault maps up to 2 MiB around the page that is needed, so one checkpoint brings most of RocksDB
// back. This releases the pages again when many are mapped, unless the process is busy.
class CodePageWatch {
 public:
  // Call about once a second.
  void Poll();

 private:
  std::clock_t cpu_time_ = 0;
  std::chrono::steady_clock::time_point next_release_;
};

}  // namespace tern::admission
