// Sends JSON to one URL, on a thread of its own, over a bounded pool of connections.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "broker/config/hook_settings.h"
#include "broker/hook/backend.h"

namespace tern::hook::vernemq {

using Clock = std::chrono::steady_clock;

// Of status 200; any other is a Failure.
struct HttpResponse {
  std::string body;
  std::string cache_control;
};

struct HttpPost {
  std::string hook_name;  // for the header vernemq-hook
  std::string body;
  Clock::time_point deadline;
  std::function<void(OrFailure<HttpResponse>)> done;
};

class HttpPoster {
 public:
  explicit HttpPoster(const config::Hook& hook);
  // Abandons tasks and requests.
  ~HttpPoster();
  HttpPoster(const HttpPoster&) = delete;
  HttpPoster& operator=(const HttpPoster&) = delete;

  // Any thread: runs `task` on the poster's thread.
  void Schedule(std::function<void()> task);
  // The poster's thread. `done` runs there, after this call has returned.
  void Send(HttpPost post) { waiting_.push_back(std::move(post)); }

 private:
  struct Transfer;

  void Run();
  // Returns false when the thread is to end.
  bool RunScheduledTasks();
  void StartWaitingPosts();
  void StartTransfer(HttpPost post, std::chrono::milliseconds timeout);
  void FinishTransfers();

  const std::string url_;
  const config::HookTls tls_;
  const std::size_t max_connections_;
  void* multi_ = nullptr;  // CURLM
  std::deque<HttpPost> waiting_;
  std::unordered_map<void*, std::unique_ptr<Transfer>> transfers_;  // by CURL handle

  std::mutex mutex_;  // guards the next two
  std::vector<std::function<void()>> tasks_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace tern::hook::vernemq
