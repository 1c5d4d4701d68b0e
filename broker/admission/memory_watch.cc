#include "broker/admission/memory_watch.h"

#include <malloc.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "broker/admission/process_limits.h"
#include "storage/base/log.h"

namespace tern::admission {
namespace {

// In hundredths of the budget.
constexpr std::uint64_t kEnterHigh = 80;
constexpr std::uint64_t kLeaveHigh = 70;
constexpr std::uint64_t kEnterFull = 95;
constexpr std::uint64_t kLeaveFull = 88;

// The second number of /proc/self/statm, in pages.
std::uint64_t ResidentBytes() {
  std::ifstream in("/proc/self/statm");
  std::uint64_t all = 0;
  std::uint64_t resident = 0;
  in >> all >> resident;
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
  return {ResidentBytes, [] { ::malloc_trim(0); }};
}

MemoryWatch::MemoryWatch(net::Loop& home, std::uint64_t budget_bytes, PressureGauge& gauge,
                         Memory memory)
    : home_(home),
      budget_bytes_(budget_bytes),
      gauge_(gauge),
      memory_(std::move(memory)),
      timer_(*this) {}

void MemoryWatch::Begin() {
  home_.ArmAfter(timer_, kPeriodMs);
}

void MemoryWatch::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  const std::uint64_t used = memory_.used_bytes();
  used_bytes_.Set(static_cast<std::int64_t>(used));
  if (growth_.IsTrimDue(used, now_ms)) memory_.give_back();
  const Pressure level = LevelAt(used, budget_bytes(), gauge_.level());
  if (level != gauge_.level()) Enter(level, used);
  if (level != Pressure::kNone && now_ms - relieved_ms_ >= kReliefMs) {
    relieved_ms_ = now_ms;
    memory_.give_back();
  }
  home_.ArmAfter(timer, kPeriodMs);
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
                  ? "memory budget exhausted: rejecting new connections; raise node.memory or "
                    "reduce the load"
                  : "memory budget nearly exhausted: applying backpressure to publishers",
              {{"used_bytes", used}, {"budget_bytes", budget_bytes()}});
  }
}

}  // namespace tern::admission
