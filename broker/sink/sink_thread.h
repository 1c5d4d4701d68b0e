// The thread of one sink, which runs its Writer. All functions may be called from any thread, and
// only Stop() waits for the target.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "broker/sink/writer.h"

namespace tern::sink {

class SinkThread {
 public:
  // `call` is called on the new thread.
  SinkThread(config::Sink settings, std::function<void(streams::Call&&)> call,
             std::uint64_t first_call_id);
  ~SinkThread() { Stop(); }

  // Cancels the batch and the open calls. One thread at a time.
  void Stop();

  // See Writer. A batch of a shard that is no longer led is cancelled.
  void Assign(const std::shared_ptr<const streams::Catalog>& catalog, const std::vector<bool>& led);
  void TakeReply(const std::shared_ptr<const streams::Reply>& reply);
  void Skip();

  [[nodiscard]] const config::Sink& settings() const { return settings_; }
  void SetBufferBytes(std::size_t bytes) { shared_.buffer_bytes = bytes; }
  [[nodiscard]] const WriterShared& counters() const { return shared_; }
  // As of the last step, so a partition that is paused has no batch in flight.
  [[nodiscard]] std::vector<PartitionState> ListStates() const;

 private:
  using Task = std::function<void(Writer&)>;

  void Post(Task task, bool cancels = false);
  void Run(std::function<void(streams::Call&&)> call, std::uint64_t first_call_id);

  const config::Sink settings_;
  WriterShared shared_;
  mutable std::mutex mutex_;
  std::condition_variable has_tasks_;
  std::vector<Task> tasks_;             // under the mutex; one reply for each open call
  std::vector<PartitionState> states_;  // under the mutex
  bool is_stopping_ = false;            // of the thread
  std::thread thread_;
};

}  // namespace tern::sink
