#include "tools/ternbench/progress.h"

#include <cstdio>

namespace tern::bench {
namespace {

const char* PhaseName(Phase phase) {
  switch (phase) {
    case Phase::kSetup:
      return "setting up";
    case Phase::kWarmUp:
      return "warming up";
    case Phase::kMeasure:
      return "measuring";
    case Phase::kDrain:
      return "draining";
    case Phase::kClose:
      return "closing";
  }
  return "?";
}

}  // namespace

Progress::Progress(const Settings& settings)
    : settings_(settings),
      began_ns_(NowNs()),
      last_ns_(began_ns_),
      next_ns_(settings.quiet ? ~std::uint64_t{0} : began_ns_ + kSecond),
      last_own_cpu_s_(OwnCpuSeconds()) {}

void Progress::Print(std::uint64_t now_ns, const Counts& counts,
                     const std::optional<ProcessSample>& broker) {
  const double seconds = static_cast<double>(now_ns - last_ns_) / static_cast<double>(kSecond);
  const auto rate = [seconds](std::uint64_t now, std::uint64_t before) {
    return static_cast<double>(now - before) / seconds;
  };
  const double own_cpu = OwnCpuSeconds();
  std::fprintf(stderr, "%6.1f s  %-10s  %llu connected",
               static_cast<double>(now_ns - began_ns_) / static_cast<double>(kSecond),
               PhaseName(phase_), static_cast<unsigned long long>(counts.connected));
  if (HasFlows(settings_)) {
    std::fprintf(stderr, "  %.0f published/s  %.0f delivered/s",
                 rate(counts.published, last_.published), rate(counts.delivered, last_.delivered));
  } else if (settings_.scenario == Scenario::kReconnect) {
    std::fprintf(stderr, "  %llu lost  %llu back", static_cast<unsigned long long>(counts.losses),
                 static_cast<unsigned long long>(counts.requests));
  } else if (settings_.scenario != Scenario::kIdle) {
    std::fprintf(stderr, "  %.0f requests/s", rate(counts.requests, last_.requests));
  }
  if (broker && last_broker_) {
    std::fprintf(stderr, "  broker %.0f %% CPU, %.1f MiB",
                 100 * (broker->cpu_s - last_broker_->cpu_s) / seconds,
                 static_cast<double>(broker->rss_bytes) / (1 << 20));
  }
  std::fprintf(stderr, "  own %.0f %% CPU\n", 100 * (own_cpu - last_own_cpu_s_) / seconds);
  last_ns_ = now_ns;
  next_ns_ = now_ns + kSecond;
  last_ = counts;
  last_broker_ = broker;
  last_own_cpu_s_ = own_cpu;
}

}  // namespace tern::bench
