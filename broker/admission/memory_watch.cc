#include "broker/admission/memory_watch.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "broker/admission/allocator.h"
#include "broker/admission/memory_plan.h"
#include "broker/admission/process_limits.h"
#include "storage/base/log.h"

namespace tern::admission {
namespace {

// In hundredths of the budget.
constexpr std::uint64_t kEnterReclaim = 65;
constexpr std::uint64_t kLeaveReclaim = 55;
constexpr std::uint64_t kEnterHigh = 80;
constexpr std::uint64_t kLeaveHigh = 70;
constexpr std::uint64_t kEnterFull = 95;
constexpr std::uint64_t kLeaveFull = 88;

// Releasing memory locks the allocator's arenas, so it must be worth it.
constexpr std::uint64_t kReleaseBytesMin = std::uint64_t{8} << 20U;
constexpr std::uint64_t kReleaseWhileReclaimingMs = 200;
constexpr std::uint64_t kReleaseWhenUnusedMs = 5000;
constexpr std::uint64_t kReclaimLineMs = 60'000;

// Memory use is steady when it has changed by no more than this for that long.
constexpr std::uint64_t kSteadyBytes = std::uint64_t{1} << 20U;
constexpr std::uint64_t kSteadyMs = 1000;
// An assumed bound, 4 GiB a second: above what most networks deliver.
constexpr std::uint64_t kGrowthBytesPerMsMax = std::uint64_t{4} << 20U;

// The second number of /proc/self/statm, in pages.
std::uint64_t ResidentBytes() {
  static const int fd = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  char text[64] = {};
  if (::pread(fd, text, sizeof text - 1, 0) <= 0) return 0;
  const std::uint64_t resident = std::strtoull(text + std::strcspn(text, " "), nullptr, 10);
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

Pressure LevelAt(std::uint64_t used, std::uint64_t budget, Pressure before) noexcept {
  const std::uint64_t hundredths = used / (budget / 100 + 1);
  if (hundredths >= (before == Pressure::kFull ? kLeaveFull : kEnterFull)) return Pressure::kFull;
  if (hundredths >= (before == Pressure::kNone ? kEnterHigh : kLeaveHigh)) return Pressure::kHigh;
  return Pressure::kNone;
}

std::uint64_t BudgetOf(std::uint64_t setting) {
  if (setting != 0) return setting;
  return ReadProcessLimits().memory_bytes / 4 * 3;
}

MemoryWatch::Memory MemoryWatch::OfProcess() {
  return {ResidentBytes, ReleaseFreePages};
}

MemoryWatch::MemoryWatch(net::Loop& home, std::uint64_t budget_bytes, PressureGauge& gauge,
                         Memory memory)
    : home_(home),
      budget_bytes_(budget_bytes),
      gauge_(gauge),
      memory_(std::move(memory)),
      timer_(*this) {}

void MemoryWatch::Begin() {
  gauge_.budget_bytes.Set(static_cast<std::int64_t>(budget_bytes()));
  home_.ArmAfter(timer_, kPeriodMs);
}

void MemoryWatch::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  const std::uint64_t used = memory_.used_bytes();
  used_bytes_.Set(static_cast<std::int64_t>(used));
  gauge_.budget_bytes.Set(static_cast<std::int64_t>(budget_bytes()));
  const Pressure level = LevelAt(used, budget_bytes(), gauge_.level());
  if (level != gauge_.level()) Enter(level, used);
  if (UpdateReclaim(used, now_ms) || IsReleaseDue(used, now_ms)) {
    relieved_ms_ = now_ms;
    store_peak_bytes_ = 0;
    memory_.give_back();
  }
  home_.ArmAfter(timer, ChoosePeriodMs(used, now_ms));
}

std::uint64_t MemoryWatch::ChoosePeriodMs(std::uint64_t used, std::uint64_t now_ms) {
  if (std::max(used, steady_bytes_) - std::min(used, steady_bytes_) > kSteadyBytes) {
    steady_bytes_ = used;
    steady_since_ms_ = now_ms;
  }
  const std::uint64_t threshold = budget_bytes() / 100 * kLeaveReclaim;
  if (now_ms < steady_since_ms_ + kSteadyMs || used >= threshold) return kPeriodMs;
  return std::clamp<std::uint64_t>((threshold - used) / kGrowthBytesPerMsMax, kPeriodMs,
                                   kPeriodMsMax);
}

bool MemoryWatch::UpdateReclaim(std::uint64_t used, std::uint64_t now_ms) {
  const std::uint64_t budget = budget_bytes();
  const std::uint64_t before = gauge_.reclaim_bytes();
  const bool reclaims = used / (budget / 100 + 1) >= (before != 0 ? kLeaveReclaim : kEnterReclaim);
  const std::uint64_t bytes = reclaims ? PlanMemory(budget).reclaim_bytes : 0;
  if (bytes == before) return false;
  gauge_.SetReclaimBytes(bytes);
  if (memory_.wake_store) memory_.wake_store();
  if (before != 0) return false;
  reclaims_.Add();
  if (now_ms >= next_reclaim_line_ms_) {
    next_reclaim_line_ms_ = now_ms + kReclaimLineMs;
    log::Info("memory use is high: checkpointing early and paging queued messages out",
              {{"used_bytes", used}, {"budget_bytes", budget}});
  }
  return true;
}

bool MemoryWatch::IsReleaseDue(std::uint64_t used, std::uint64_t now_ms) {
  const auto held =
      static_cast<std::uint64_t>(gauge_.log_bytes.Value() + gauge_.backlog_bytes.Value());
  store_peak_bytes_ = std::max(store_peak_bytes_, held);
  const std::uint64_t freed = store_peak_bytes_ - held;
  if (freed < std::max(kReleaseBytesMin, used / 8)) near_peak_ms_ = now_ms;
  const std::uint64_t waited_ms = now_ms - relieved_ms_;
  if (gauge_.level() != Pressure::kNone && waited_ms >= kReliefMs) return true;
  const std::uint64_t reclaim_bytes = gauge_.reclaim_bytes();
  if (reclaim_bytes != 0 && freed >= reclaim_bytes) return waited_ms >= kReleaseWhileReclaimingMs;
  return now_ms - near_peak_ms_ >= kReleaseWhenUnusedMs;
}

bool MemoryWatch::CanDrainingRelieve() const noexcept {
  return static_cast<std::uint64_t>(gauge_.backlog_bytes.Value()) >=
         budget_bytes() / 100 * (kEnterFull - kLeaveFull);
}

void MemoryWatch::Enter(Pressure level, std::uint64_t used) {
  const Pressure before = gauge_.level();
  gauge_.Set(level);
  // Who comes from none to full between two looks has passed high.
  if (before == Pressure::kNone) times_high_.Add();
  if (level == Pressure::kFull) times_full_.Add();
  if (level == Pressure::kNone) {
    log::Info("memory is within its budget again",
              {{"used_bytes", used}, {"budget_bytes", budget_bytes()}});
  } else if (level > before) {
    log::Warn(level == Pressure::kFull
                  ? "memory budget exhausted: rejecting clients unless they resume a session; "
                    "raise node.memory or reduce the load"
                  : "memory budget nearly exhausted: applying backpressure to publishers",
              {{"used_bytes", used}, {"budget_bytes", budget_bytes()}});
  } else {
    log::Info("accepting all clients again; publishers still get backpressure",
              {{"used_bytes", used}, {"budget_bytes", budget_bytes()}});
  }
}

std::int64_t MemoryWatch::GetSpareBytes() const {
  return static_cast<std::int64_t>(budget_bytes() / 100 * kEnterHigh) - used_bytes().Value();
}

}  // namespace tern::admission
