#include "tools/ternbench/report.h"

#include <cstdarg>
#include <cstdio>
#include <vector>

namespace tern::bench {
namespace {

#if defined(__GNUC__)
__attribute__((format(printf, 2, 3)))
#endif
void Line(std::string& text, const char* format, ...) {
  char line[512];
  va_list arguments;
  va_start(arguments, format);
  std::vsnprintf(line, sizeof line, format, arguments);
  va_end(arguments);
  text += line;
  text += '\n';
}

std::string Join(const std::vector<std::string>& parts) {
  std::string joined;
  for (const std::string& part : parts) joined += (joined.empty() ? "" : ",") + part;
  return joined;
}

unsigned long long Number(std::uint64_t value) {
  return value;
}

std::string Time(double nanoseconds) {
  char text[32];
  if (nanoseconds < 1e6) {
    std::snprintf(text, sizeof text, "%.1f us", nanoseconds / 1e3);
  } else {
    std::snprintf(text, sizeof text, "%.2f ms", nanoseconds / 1e6);
  }
  return text;
}

std::string LoadText(const Settings& settings) {
  char text[64];
  if (settings.scenario == Scenario::kIdle || settings.scenario == Scenario::kReconnect)
    return "none";
  if (settings.rate > 0) {
    std::snprintf(text, sizeof text, "open loop, %.0f/s", settings.rate);
  } else {
    std::snprintf(text, sizeof text, "closed loop, window %u", settings.window);
  }
  return text;
}

void Head(std::string& text, const Settings& settings) {
  Line(text, "machine      %s", MachineText().c_str());
  Line(text, "build        %s", BuildText().c_str());
  Line(text, "scenario     %s%s%s", std::string(Name(settings.scenario)).c_str(),
       settings.label.empty() ? "" : "  ", settings.label.c_str());
  if (HasFlows(settings)) {
    Line(text, "clients      %u x (%u publishers, %u subscribers), %u topics each%s%s%s",
         settings.flows, settings.publishers, settings.subscribers, settings.topics,
         settings.wildcard ? ", wildcard" : "", settings.shared ? ", shared" : "",
         settings.durable ? ", durable" : "");
    Line(text, "messages     QoS %u (subscribed with %u), %zu byte payload%s", settings.qos,
         settings.subscriber_qos, static_cast<std::size_t>(settings.payload_bytes),
         settings.retain ? ", retained" : "");
  } else {
    Line(text, "clients      %u%s%s", settings.clients,
         settings.with_subscription ? ", one subscription each" : "",
         settings.durable ? ", durable" : "");
  }
  Line(text, "load         %s, MQTT %s%s, %u threads, seed %llu", LoadText(settings).c_str(),
       settings.version == Version::k5 ? "5.0" : "3.1.1", settings.tls.enabled ? " over TLS" : "",
       settings.threads, Number(settings.seed));
  Line(text, "hosts        %s%s%s", Join(settings.hosts).c_str(),
       settings.publish_hosts.empty() ? "" : (" publish " + Join(settings.publish_hosts)).c_str(),
       settings.subscribe_hosts.empty() ? ""
                                        : (" subscribe " + Join(settings.subscribe_hosts)).c_str());
}

void Throughput(std::string& text, const Settings& settings, const Result& result) {
  Line(text, "interval     %.2f s after %.2f s of warm-up", result.interval_s, settings.warmup_s);
  const std::uint64_t work = Work(settings, result);
  if (settings.scenario == Scenario::kIdle) {
    Line(text, "held         %llu connections", Number(work));
    return;
  }
  if (settings.scenario == Scenario::kReconnect) {
    Line(text, "came back    %llu times, after %llu tries that failed", Number(work),
         Number(result.failed_tries));
    return;
  }
  Line(text, "throughput   %.0f/s (%s), %llu in the interval",
       static_cast<double>(work) / result.interval_s, WorkName(settings).c_str(), Number(work));
  if (settings.rate > 0 && result.backlog > 0) {
    Line(text, "backlog      %llu could not be sent in time: the rate was not held",
         Number(result.backlog));
  }
}

void Latency(std::string& text, const Result& result) {
  const Histogram& latency = result.latency;
  if (latency.Count() == 0) return;
  const auto quantile = [&latency](double fraction) {
    return Time(static_cast<double>(latency.Quantile(fraction)));
  };
  Line(text, "latency      p50 %s  p90 %s  p99 %s  p99.9 %s  max %s", quantile(0.5).c_str(),
       quantile(0.9).c_str(), quantile(0.99).c_str(), quantile(0.999).c_str(),
       Time(static_cast<double>(latency.Max())).c_str());
}

void CostLines(std::string& text, const Settings& settings, const Result& result) {
  const Cost cost = CostOf(settings, result);
  const std::string unit = WorkName(settings);
  if (result.broker_at_end) {
    constexpr double kMebibyte = 1 << 20;
    if (settings.scenario != Scenario::kIdle) {
      Line(text, "broker CPU   %.2f us per %s (%.2f s, %.0f %% of one processor)",
           cost.broker_us_per_work, unit.c_str(), cost.broker_cpu_s,
           100 * cost.broker_cpu_s / result.interval_s);
    }
    Line(text, "broker RSS   %.1f MiB at the start, %.1f MiB set up, %.1f MiB at the end",
         static_cast<double>(result.broker_at_start->rss_bytes) / kMebibyte,
         static_cast<double>(result.broker_set_up->rss_bytes) / kMebibyte,
         static_cast<double>(result.broker_at_end->rss_bytes) / kMebibyte);
    if (settings.scenario == Scenario::kIdle) {
      Line(text, "memory       %.0f bytes per connection (%.0f resident)", cost.anon_per_connection,
           cost.rss_per_connection);
    }
  }
  if (settings.scenario == Scenario::kIdle) return;
  Line(text, "own CPU      %.2f us per %s (%.2f s)", cost.own_us_per_work, unit.c_str(),
       result.own_cpu_s);
}

void Verdict(std::string& text, const Settings& settings, const Result& result) {
  const Faults& faults = result.faults;
  if (HasFlows(settings)) {
    Line(text,
         "checks       %llu published, %llu delivered in all: %llu lost, %llu repeated, "
         "%llu out of order, %llu wrong",
         Number(result.published_in_all), Number(result.delivered_in_all), Number(faults.lost),
         Number(faults.repeated), Number(faults.out_of_order), Number(faults.wrong_payload));
    if (faults.stray_acks > 0) {
      Line(text, "             %llu unexpected acknowledgements", Number(faults.stray_acks));
    }
    if (result.stalls > 0) Line(text, "stalls       %llu", Number(result.stalls));
    if (result.failed) Line(text, "             (ended early: in-flight messages count as lost)");
  }
  for (const auto& [error, times] : result.errors) {
    Line(text, "error        %s (%llu times)", error.c_str(), Number(times));
  }
  if (result.interrupted) Line(text, "interrupted  results are partial");
  Line(text, "verdict      %s", Passed(settings, result) ? "passed" : "FAILED");
}

}  // namespace

Cost CostOf(const Settings& settings, const Result& result) {
  Cost cost;
  const auto work = static_cast<double>(Work(settings, result));
  if (work == 0) return cost;
  cost.own_us_per_work = result.own_cpu_s * 1e6 / work;
  if (!result.broker_at_end || !result.broker_set_up || !result.broker_at_start) return cost;
  cost.broker_cpu_s = result.broker_at_end->cpu_s - result.broker_set_up->cpu_s;
  cost.broker_us_per_work = cost.broker_cpu_s * 1e6 / work;
  const auto grown = [work](std::uint64_t before, std::uint64_t after) {
    return (static_cast<double>(after) - static_cast<double>(before)) / work;
  };
  cost.rss_per_connection =
      grown(result.broker_at_start->rss_bytes, result.broker_at_end->rss_bytes);
  cost.anon_per_connection =
      grown(result.broker_at_start->anon_bytes, result.broker_at_end->anon_bytes);
  return cost;
}

std::string ReportText(const Settings& settings, const Result& result) {
  std::string text;
  Head(text, settings);
  if (result.interval_s > 0) {
    Throughput(text, settings, result);
    Latency(text, result);
    CostLines(text, settings, result);
  }
  Verdict(text, settings, result);
  return text;
}

}  // namespace tern::bench
