#include "broker/admission/batch_scheduling.h"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "storage/base/log.h"

namespace tern::admission {
namespace {

constexpr double kLatencyRiseMax = 1.4;
constexpr auto kBatchRetryMin = std::chrono::seconds(1);
constexpr auto kBatchRetryMax = std::chrono::minutes(10);

void WarnUnavailable(std::string_view error) {
  log::Warn(
      "cannot switch to batch scheduling, so high loads take more CPU; allow the system call "
      "sched_setscheduler, or set node.batch_scheduling_rate to 0",
      {{"error", error}});
}

// A process cannot read its seccomp filter, which may kill it, so a child process tries the calls.
bool ProbeSystemCallFilter() {
  const pid_t child = ::fork();
  if (child < 0) return false;
  if (child == 0) {
    ::prctl(PR_SET_DUMPABLE, 0);  // No core file.
    const sched_param parameters{};
    ::sched_getscheduler(0);
    ::sched_setscheduler(0, SCHED_BATCH, &parameters);
    ::_exit(0);
  }
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return false;
  }
  return WIFEXITED(status);
}

bool IsTemporary(std::error_code error) {
  return error == std::errc::too_many_files_open ||
         error == std::errc::too_many_files_open_in_system || error == std::errc::not_enough_memory;
}

}  // namespace

std::error_code SetBatchPolicy(bool is_batch) {
  const int from = is_batch ? SCHED_OTHER : SCHED_BATCH;
  const int to = is_batch ? SCHED_BATCH : SCHED_OTHER;
  const sched_param parameters{};
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error), end; task != end;
       task.increment(error)) {
    const pid_t thread = std::stoi(task->path().filename().string());
    if (::sched_getscheduler(thread) != from) continue;
    // ESRCH: the thread has just ended.
    if (::sched_setscheduler(thread, to, &parameters) != 0 && errno != ESRCH) {
      return {errno, std::generic_category()};
    }
  }
  return error;
}

bool MaySwitchPolicy() {
  if (::prctl(PR_GET_SECCOMP) > 0 && !ProbeSystemCallFilter()) {
    WarnUnavailable("a child process could not make the call under the system call filter");
    return false;
  }
  return ::sched_getscheduler(0) == SCHED_OTHER;
}

BatchScheduling::BatchScheduling(std::uint32_t rate_min, Clock::time_point now,
                                 SetPolicy set_policy)
    : rate_min_(rate_min), set_policy_(std::move(set_policy)), last_update_(now) {}

void BatchScheduling::Update(const PublishTotals& totals, Clock::time_point now) {
  if (rate_min_ == 0 || now <= last_update_) return;
  const Clock::duration elapsed = now - std::exchange(last_update_, now);
  const PublishTotals last = std::exchange(last_totals_, totals);
  const auto count = static_cast<double>(totals.count - last.count);
  const double rate = count / std::chrono::duration<double>(elapsed).count();
  const double latency_s = (totals.latency_s - last.latency_s) / std::max(count, 1.0);
  if (active_.Value() == 0) {
    if (rate >= rate_min_ && now >= retry_at_) Start(latency_s);
  } else if (latency_s > usual_latency_s_ * kLatencyRiseMax) {
    backoff_ = std::clamp<Clock::duration>(backoff_ * 4, kBatchRetryMin, kBatchRetryMax);
    retry_at_ = now + backoff_;
    Stop();
  } else if (rate < rate_min_ / 2.0) {
    Stop();
  } else {
    backoff_ /= 2;
    // It follows only downwards, in case it was taken during a spike.
    usual_latency_s_ -= std::max(usual_latency_s_ - latency_s, 0.0) / 8;
  }
}

void BatchScheduling::Start(double latency_s) {
  usual_latency_s_ = latency_s;
  const std::error_code error = set_policy_(true);
  if (!error) return active_.Set(1);
  if (IsTemporary(error)) return;
  rate_min_ = 0;
  WarnUnavailable(error.message());
}

// After an error a later update tries again.
void BatchScheduling::Stop() {
  if (const std::error_code error = set_policy_(false); !error) active_.Set(0);
}

}  // namespace tern::admission
