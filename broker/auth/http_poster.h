// Posts to one URL, on a thread of its own, over a bounded pool of connections. It serves
// auth.http, VerneMQ's webhooks and sinks.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

namespace tern::auth {

struct HttpResponse {
  enum class Error : std::uint8_t { kNone, kUnreachable, kTimeout, kTooLarge };

  Error error = Error::kNone;
  const char* error_text = nullptr;  // static; null without an error
  long status = 0;                   // 0 after an error
  std::string body = {};
  std::string cache_control = {};
  std::int64_t retry_after_s = 0;
};

struct HttpPost {
  std::string header;  // "name: value", or empty
  std::string body;
  std::size_t response_bytes_max = 0;
  std::chrono::steady_clock::time_point deadline;
  std::function<void(const HttpResponse&)> done;
  std::vector<std::string> other_headers = {"Content-Type: application/json"};
  bool truncates_response = false;  // instead of failing with kTooLarge
  bool only_connects = false;       // and sends no request
};

class HttpPoster {
 public:
  struct Options {
    std::string owner;             // for errors
    const char* thread_name = "";  // static; at most 15 bytes
    std::string url;
    std::size_t max_connections = 1;
    bool allow_http2 = false;
    std::string ca = {};  // empty: the system's CAs
    std::string cert = {};
    std::string key = {};
    std::string server_name = {};  // for SNI and verification; empty: the URL's host
  };

  // Throws std::runtime_error.
  explicit HttpPoster(Options options);
  ~HttpPoster();
  HttpPoster(const HttpPoster&) = delete;
  HttpPoster& operator=(const HttpPoster&) = delete;

  // Any thread: runs `task` on the poster's thread, after the tasks that were scheduled before it.
  void Schedule(std::function<void()> task);
  // The poster's thread. `done` runs there, after this call has returned.
  void Send(HttpPost post) { waiting_.push_back(std::move(post)); }
  // Ends the thread. Tasks and requests are abandoned, also later ones.
  void Stop();

 private:
  struct Transfer;

  void ApplyServerName();
  void Run();
  // Returns false when the thread is to end.
  bool RunScheduledTasks();
  void StartWaitingPosts();
  void StartTransfer(HttpPost post, std::chrono::milliseconds timeout);
  void ConfigureTls(Transfer& transfer) const;
  void FinishTransfers();

  Options options_;
  std::string connect_to_;   // with server_name: the host that the URL had
  std::string host_header_;  // likewise
  void* multi_ = nullptr;    // CURLM
  std::deque<HttpPost> waiting_;
  std::unordered_map<void*, std::unique_ptr<Transfer>> transfers_;  // by CURL handle

  std::mutex mutex_;  // guards the next two
  std::vector<std::function<void()>> tasks_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace tern::auth
