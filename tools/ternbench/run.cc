#include "tools/ternbench/run.h"

#include <sys/prctl.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "tools/ternbench/progress.h"
#include "tools/ternbench/worker.h"

namespace tern::bench {
namespace {

constexpr std::uint64_t kPollEvery = kSecond / 10;  // how soon a signal is noticed
constexpr double kCloseTimeout = 15;

// As many source addresses as keep each below the port counts that are slow to search.
unsigned SourceAddressCount(const Settings& settings) {
  if (settings.source_addresses != 0) return settings.source_addresses;
  if (settings.scenario == Scenario::kConnect) return 250;
  return static_cast<unsigned>(1 + Connections(settings) / 4000);
}

Counts SumOf(const std::vector<std::unique_ptr<Worker>>& workers) {
  Counts sum;
  for (const auto& worker : workers) {
    const Counters& counters = worker->Counts();
    sum.connected += counters.connected.Value();
    sum.published += counters.published.Value();
    sum.acknowledged += counters.acknowledged.Value();
    sum.delivered += counters.delivered.Value();
    sum.requests += counters.requests.Value();
    sum.losses += counters.losses.Value();
    sum.failed_tries += counters.failed_tries.Value();
  }
  return sum;
}

// Owns the workers and their threads for one run, and moves the phases on.
class Conductor {
 public:
  Conductor(const Settings& settings, const std::atomic<bool>& stop)
      : settings_(settings),
        stop_(stop),
        payload_(std::max<std::size_t>(settings.payload_bytes, Payload::kMinBytes), settings.seed,
                 settings.incompressible),
        places_(settings),
        sources_(SourceAddressCount(settings)),
        progress_(settings) {
    const std::uint64_t units = HasFlows(settings) ? settings.flows : settings.clients;
    const auto parts = static_cast<unsigned>(std::min<std::uint64_t>(settings.threads, units));
    for (unsigned part = 0; part < parts; ++part) {
      workers_.push_back(
          std::make_unique<Worker>(settings, payload_, places_, sources_, control_, part, parts));
    }
  }

  Result Conduct() {
    result_.broker_at_start = Sample();
    std::vector<std::thread> threads;
    threads.reserve(workers_.size());
    for (const auto& worker : workers_) {
      threads.emplace_back([&worker] {
        prctl(PR_SET_TIMERSLACK, 1UL, 0, 0, 0);  // open loops send on time
        worker->Run();
      });
    }
    SetUpAndMeasure();
    Enter(Phase::kClose);
    Wait(kCloseTimeout, Phase::kClose);
    for (std::thread& thread : threads) thread.join();
    Collect();
    return result_;
  }

 private:
  void SetUpAndMeasure() {
    Enter(Phase::kSetup);
    Wait(settings_.setup_s, Phase::kSetup);
    result_.set_up = control_.FinishedIn(Phase::kSetup) == workers_.size();
    if (!result_.set_up && !stop_ && !control_.Failed()) {
      control_.Fail("setting up took longer than " + std::to_string(settings_.setup_s) + " s");
    }
    if (!result_.set_up || Ended()) return;
    if (settings_.warmup_s > 0) {
      Enter(Phase::kWarmUp);
      Wait(settings_.warmup_s, Phase::kWarmUp);
    }
    if (!Ended()) Measure();
    if (control_.Failed()) return;
    Enter(Phase::kDrain);
    Wait(settings_.drain_s, Phase::kDrain);
  }

  void Measure() {
    result_.broker_set_up = Sample();
    const double own_cpu = OwnCpuSeconds();
    const Counts before = SumOf(workers_);
    const std::uint64_t began = NowNs();
    Enter(Phase::kMeasure);
    Wait(settings_.seconds, Phase::kMeasure);
    const std::uint64_t ended = NowNs();
    const Counts after = SumOf(workers_);
    result_.own_cpu_s = OwnCpuSeconds() - own_cpu;
    result_.broker_at_end = Sample();
    result_.interval_s = static_cast<double>(ended - began) / static_cast<double>(kSecond);
    result_.published = after.published - before.published;
    result_.acknowledged = after.acknowledged - before.acknowledged;
    result_.delivered = after.delivered - before.delivered;
    result_.requests = after.requests - before.requests;
    if (!settings_.pids.empty() && !result_.broker_at_end) {
      control_.Fail("a broker process (--pid) has exited");
    }
  }

  void Collect() {
    const Counts all = SumOf(workers_);
    result_.connected = all.connected;
    result_.published_in_all = all.published;
    result_.delivered_in_all = all.delivered;
    result_.failed_tries = all.failed_tries;
    if (all.losses > all.requests) {
      control_.Note(std::to_string(all.losses - all.requests) + " clients did not reconnect");
    }
    for (const auto& worker : workers_) {
      result_.latency.Merge(worker->Latency());
      result_.faults += worker->CountFaults();
      result_.stalls += worker->Stalls();
      result_.backlog += worker->Backlog();
    }
    result_.interrupted = stop_;
    result_.failed = control_.Failed();
    result_.errors = control_.Notes();
  }

  void Enter(Phase phase) {
    progress_.Enter(phase);
    control_.Enter(phase);
  }

  // Waits until all workers have finished what `phase` asks, at most `seconds`. A failure ends it
  // at once; the signal does so before draining, which is needed to know what is lost.
  void Wait(double seconds, Phase phase) {
    const std::uint64_t deadline = NowNs() + ToNs(seconds);
    while (control_.FinishedIn(phase) < workers_.size()) {
      const std::uint64_t now = NowNs();
      if (now >= deadline || (phase < Phase::kDrain && stop_)) return;
      if (phase != Phase::kClose && control_.Failed()) return;
      if (progress_.Due(now)) progress_.Print(now, SumOf(workers_), Sample());
      control_.WaitForNews(std::min({deadline, now + kPollEvery, progress_.NextDue()}));
    }
  }

  [[nodiscard]] bool Ended() const { return stop_ || control_.Failed(); }

  [[nodiscard]] std::optional<ProcessSample> Sample() const {
    if (settings_.pids.empty()) return std::nullopt;
    return SampleProcesses(settings_.pids);
  }

  const Settings& settings_;
  const std::atomic<bool>& stop_;
  Payload payload_;
  Places places_;
  SourceAddresses sources_;
  Control control_;
  Progress progress_;
  std::vector<std::unique_ptr<Worker>> workers_;
  Result result_;
};

}  // namespace

std::uint64_t Work(const Settings& settings, const Result& result) {
  switch (settings.scenario) {
    case Scenario::kPublish:
      return result.acknowledged;
    case Scenario::kConnect:
    case Scenario::kReconnect:
    case Scenario::kSubscribe:
      return result.requests;
    case Scenario::kIdle:
      return result.connected;
    default:
      return result.delivered;
  }
}

std::string WorkName(const Settings& settings) {
  switch (settings.scenario) {
    case Scenario::kPublish:
      return "message";
    case Scenario::kConnect:
      return "connect + close";
    case Scenario::kReconnect:
      return "return";
    case Scenario::kSubscribe:
      return "subscription";
    case Scenario::kIdle:
      return "connection";
    default:
      return "delivery";
  }
}

bool Passed(const Settings& settings, const Result& result) {
  const Faults& faults = result.faults;
  if (!result.errors.empty() || result.failed) return false;
  if (!result.set_up && !result.interrupted) return false;
  if (faults.repeated + faults.out_of_order + faults.wrong_payload + faults.stray_acks != 0) {
    return false;
  }
  return faults.lost == 0 || std::min(settings.qos, settings.subscriber_qos) == 0;
}

Result Run(const Settings& settings, const std::atomic<bool>& stop) {
  const auto conductor = std::make_unique<Conductor>(settings, stop);
  return conductor->Conduct();
}

}  // namespace tern::bench
