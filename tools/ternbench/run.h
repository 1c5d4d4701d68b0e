// One whole run: sets up, warms up, measures, drains, closes, and says what came out.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tools/ternbench/flow.h"
#include "tools/ternbench/histogram.h"
#include "tools/ternbench/process_sample.h"
#include "tools/ternbench/settings.h"

namespace tern::bench {

struct Result {
  bool set_up = false;       // all clients were connected (and subscribed)
  bool interrupted = false;  // by the signal
  bool failed = false;       // ended early by an error
  double interval_s = 0;     // measured interval; 0 if it was never reached

  // Counted in the measured interval.
  std::uint64_t published = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t delivered = 0;
  std::uint64_t requests = 0;
  // Counted over the whole run.
  std::uint64_t connected = 0;
  std::uint64_t published_in_all = 0;
  std::uint64_t delivered_in_all = 0;

  Histogram latency;  // nanoseconds
  double own_cpu_s = 0;
  // Present where pids were given and readable.
  std::optional<ProcessSample> broker_at_start;  // before the first connection
  std::optional<ProcessSample> broker_set_up;    // when the measured interval began
  std::optional<ProcessSample> broker_at_end;    // when it ended

  Faults faults;
  std::uint64_t failed_tries = 0;  // of clients that came back
  std::uint64_t stalls = 0;
  std::uint64_t backlog = 0;
  std::map<std::string, std::uint64_t> errors;
};

// What the scenario counts: deliveries, messages, requests or connections in the interval.
std::uint64_t Work(const Settings& settings, const Result& result);
std::string WorkName(const Settings& settings);
// True if the result is as it must be: no error, nothing repeated, reordered or wrong, and nothing
// lost unless QoS 0 allows it.
bool Passed(const Settings& settings, const Result& result);

// Runs and blocks until done; `stop` may be set at any time (by a signal handler) to end early with
// what was measured so far. Progress goes to stderr. Throws std::exception on what prevents the
// start: unknown hosts, no resources.
Result Run(const Settings& settings, const std::atomic<bool>& stop);

}  // namespace tern::bench
