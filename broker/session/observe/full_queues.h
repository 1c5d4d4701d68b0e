// The clients whose queues overflowed in the last minute, for the list of problems.
//
// LimitLog notes a client when it logs its drops, which is at most every ten seconds, so a message
// costs nothing. Like the log, there is one list per process. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace tern::session {

class FullQueues {
 public:
  static constexpr std::uint64_t kMemoryMs = 60'000;
  static constexpr std::size_t kClientsMax = 10;
  static constexpr std::size_t kIdBytesMax = 256;

  [[nodiscard]] static FullQueues& OfProcess();

  // Times are those of the steady clock. A listed client keeps its place while it is noted.
  void Note(std::string_view client_id, std::uint64_t now_ms);

  struct List {
    std::vector<std::string> client_ids;
    bool has_more = false;
  };
  [[nodiscard]] List Read(std::uint64_t now_ms) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::uint64_t, std::less<>> until_ms_;
  std::uint64_t more_until_ms_ = 0;
};

}  // namespace tern::session
