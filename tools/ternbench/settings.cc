#include "tools/ternbench/settings.h"

#include <sys/resource.h>

#include <cstdio>

#include "tools/ternbench/endpoint.h"
#include "tools/ternbench/payload.h"

namespace tern::bench {

std::string_view Name(Scenario scenario) {
  switch (scenario) {
    case Scenario::kConnect:
      return "connect";
    case Scenario::kIdle:
      return "idle";
    case Scenario::kReconnect:
      return "reconnect";
    case Scenario::kPublish:
      return "publish";
    case Scenario::kSubscribe:
      return "subscribe";
    case Scenario::kOneToOne:
      return "one-to-one";
    case Scenario::kFanIn:
      return "fan-in";
    case Scenario::kFanOut:
      return "fan-out";
  }
  return "?";
}

std::uint64_t Connections(const Settings& settings) {
  if (!HasFlows(settings)) return settings.clients;
  return std::uint64_t{settings.flows} * (settings.publishers + settings.subscribers);
}

std::string RunName(const Settings& settings) {
  char name[20];
  std::snprintf(name, sizeof name, "%llx", static_cast<unsigned long long>(settings.seed));
  return name;
}

namespace {

std::string HostProblem(const Settings& settings) {
  for (const auto* list : {&settings.hosts, &settings.publish_hosts, &settings.subscribe_hosts}) {
    for (const std::string& text : *list) {
      if (!SplitHostPort(text)) return "host '" + text + "' is not HOST:PORT";
    }
  }
  if (settings.hosts.empty()) return "--host needs at least one HOST:PORT";
  return {};
}

std::string TimeProblem(const Settings& settings) {
  constexpr double kDay = 86400;
  const auto bad = [](double value, double least) { return !(value >= least && value <= kDay); };
  if (bad(settings.seconds, 0.05)) return "--seconds must be between 0.05 and 86400";
  if (bad(settings.warmup_s, 0)) return "--warmup must be between 0 and 86400";
  if (bad(settings.setup_s, 0.1)) return "--setup-timeout must be between 0.1 and 86400";
  if (bad(settings.drain_s, 0.1)) return "--drain must be between 0.1 and 86400";
  if (bad(settings.stall_s, 0.1)) return "--stall must be between 0.1 and 86400";
  if (!(settings.rate >= 0 && settings.rate <= 1e8)) return "--rate must be between 0 and 1e8";
  return {};
}

std::string FileLimitProblem(const Settings& settings) {
  constexpr std::uint64_t kOtherFiles = 32;  // standard streams, epoll, what a resolver opens
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  if (Connections(settings) + kOtherFiles * settings.threads <= limit.rlim_cur) return {};
  return std::to_string(Connections(settings)) + " connections exceed the limit of " +
         std::to_string(limit.rlim_cur) + " open files (ulimit -n)";
}

}  // namespace

std::string Problem(const Settings& settings) {
  if (std::string problem = HostProblem(settings); !problem.empty()) return problem;
  if (std::string problem = TimeProblem(settings); !problem.empty()) return problem;
  if (settings.tls.cert.empty() != settings.tls.key.empty()) {
    return "--cert and --key must be given together";
  }
  if (settings.qos > 2 || settings.subscriber_qos > 2) return "QoS must be 0, 1 or 2";
  if (settings.window == 0 || settings.window > 32768) return "--window must be 1 to 32768";
  if (settings.threads == 0 || settings.threads > 64) return "--threads must be 1 to 64";
  if (HasFlows(settings)) {
    if (settings.payload_bytes < Payload::kMinBytes || settings.payload_bytes > 256'000'000) {
      return "--payload must be 24 to 256000000: 24 bytes identify a message";
    }
    if (settings.flows == 0 || settings.publishers == 0 || settings.topics == 0) {
      return "at least one publisher with one topic is needed";
    }
    if (Delivers(settings) && settings.subscribers == 0) return "at least one subscriber is needed";
    const std::uint64_t streams =
        std::uint64_t{settings.flows} * settings.publishers * settings.topics;
    if (streams * settings.subscribers > 50'000'000) {
      return "publishers x topics x subscribers must stay below 50 million";
    }
  } else if (settings.clients == 0) {
    return "--clients must be at least 1";
  }
  if (settings.prefix.find_first_of("+#") != std::string::npos || settings.prefix.empty()) {
    return "--prefix must be a topic name without wildcards";
  }
  if (settings.source_addresses > 60000) return "--source-addresses must be 0 to 60000";
  return FileLimitProblem(settings);
}

}  // namespace tern::bench
