#include "broker/sink/sink_thread.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace tern::sink {
namespace {

constexpr std::int64_t kSinkSleepMsMax = 3'600'000;

std::int64_t ReadSteadyClockUs() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

std::uint64_t ReadSystemClockUs() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() /
                                    std::chrono::microseconds(1));
}

}  // namespace

SinkThread::SinkThread(config::Sink settings, std::function<void(streams::Call&&)> call,
                       std::uint64_t first_call_id)
    : settings_(std::move(settings)),
      thread_(&SinkThread::Run, this, std::move(call), first_call_id) {}

void SinkThread::Stop() {
  if (!thread_.joinable()) return;
  Post([this](Writer& /*writer*/) { is_stopping_ = true; }, /*cancels=*/true);
  thread_.join();
}

void SinkThread::Assign(const std::shared_ptr<const streams::Catalog>& catalog,
                        const std::vector<bool>& led) {
  const std::uint32_t shard = shared_.active_shard;
  Post([catalog, led](Writer& writer) { writer.Assign(*catalog, led); },
       /*cancels=*/shard < led.size() && !led[shard]);
}

void SinkThread::TakeReply(const std::shared_ptr<const streams::Reply>& reply) {
  Post([reply](Writer& writer) { writer.TakeReply(reply); });
}

void SinkThread::Skip() {
  Post(&Writer::Skip);
}

std::vector<PartitionState> SinkThread::ListStates() const {
  const std::lock_guard lock(mutex_);
  return states_;
}

void SinkThread::Post(Task task, bool cancels) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    if (cancels) shared_.cancelled = true;
  }
  has_tasks_.notify_one();
}

void SinkThread::Run(std::function<void(streams::Call&&)> call, std::uint64_t first_call_id) {
  ::pthread_setname_np(::pthread_self(), "sink");
  const std::unique_ptr<Target> target = MakeTarget(settings_, shared_.cancelled);
  Writer writer({settings_, *target, shared_, std::move(call), &ReadSteadyClockUs,
                 &ReadSystemClockUs, first_call_id});
  const auto show_states = [this, &writer] {
    std::vector<PartitionState> states = writer.ListStates();
    const std::lock_guard lock(mutex_);
    states_.swap(states);
  };
  while (!is_stopping_) {
    const std::int64_t due_ms = writer.Step();
    const std::chrono::milliseconds sleep(
        std::min(due_ms - ReadSteadyClockUs() / 1000, kSinkSleepMsMax));
    show_states();
    std::unique_lock lock(mutex_);
    if (sleep.count() > 0) has_tasks_.wait_for(lock, sleep, [this] { return !tasks_.empty(); });
    const std::vector<Task> tasks = std::exchange(tasks_, {});
    shared_.cancelled = false;
    lock.unlock();
    for (const Task& task : tasks) task(writer);
    if (!tasks.empty()) show_states();
  }
  writer.Assign(streams::Catalog({}, 1), {});
}

}  // namespace tern::sink
