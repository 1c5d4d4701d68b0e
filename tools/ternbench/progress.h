// The line on stderr that tells once a second what the run is doing.
#pragma once

#include <cstdint>
#include <optional>

#include "tools/ternbench/clock.h"
#include "tools/ternbench/control.h"
#include "tools/ternbench/process_sample.h"
#include "tools/ternbench/settings.h"

namespace tern::bench {

// Sums of all workers' counters.
struct Counts {
  std::uint64_t connected = 0;
  std::uint64_t published = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t delivered = 0;
  std::uint64_t requests = 0;
  std::uint64_t losses = 0;
  std::uint64_t failed_tries = 0;
};

class Progress {
 public:
  explicit Progress(const Settings& settings);

  void Enter(Phase phase) { phase_ = phase; }
  [[nodiscard]] bool Due(std::uint64_t now_ns) const { return now_ns >= next_ns_; }
  [[nodiscard]] std::uint64_t NextDue() const { return next_ns_; }
  void Print(std::uint64_t now_ns, const Counts& counts,
             const std::optional<ProcessSample>& broker);

 private:
  const Settings& settings_;
  Phase phase_ = Phase::kSetup;
  std::uint64_t began_ns_;
  std::uint64_t last_ns_;
  std::uint64_t next_ns_;
  Counts last_;
  std::optional<ProcessSample> last_broker_;
  double last_own_cpu_s_;
};

}  // namespace tern::bench
