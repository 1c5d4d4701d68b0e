#include "broker/admin/handlers/hook_calls.h"

#include <google/protobuf/util/time_util.h>

#include <chrono>
#include <numeric>
#include <utility>

#include "broker/admin/api/escape.h"
#include "broker/admin/nodes/routes.h"
#include "broker/config/redact.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

const char* DescribeHookState(const hook::Status& status, bool called) {
  if (status.breaker_open) return "unavailable";
  const std::chrono::system_clock::time_point failed_at(
      std::chrono::milliseconds(status.last_failure_unix_ms));
  // The failure lies ahead if the clock was set back.
  const auto age = std::chrono::abs(std::chrono::system_clock::now() - failed_at);
  if (age < std::chrono::minutes(1)) return "failing";
  return called ? "ok" : "idle";
}

void DescribeHook(const config::Hook& settings, const hook::Status& status, v1::Hook& report) {
  report.set_name(status.name);
  report.set_address(EscapeControlCharacters(
      settings.grpc.empty() ? config::RedactUrlAndQuery(settings.vernemq.url) : settings.grpc));
  bool called = false;
  for (std::size_t i = 0; i < status.calls.size(); ++i) {
    const hook::CallStatus& call = status.calls[i];
    if (!call.used) continue;
    called |= call.calls != 0;
    report.add_calls(std::string(hook::kCallKindNames[i]));
    report.set_items(std::accumulate(call.items.begin(), call.items.end(), report.items()));
    report.set_failures(
        std::accumulate(call.failures.begin(), call.failures.end(), report.failures()));
  }
  report.set_state(DescribeHookState(status, called));
  report.set_queued_bytes(status.queued_bytes);
  report.set_events_dropped(status.events_dropped);
  if (status.last_failure.empty()) return;
  report.set_last_error(EscapeControlCharacters(status.last_failure));
  *report.mutable_last_error_time() =
      google::protobuf::util::TimeUtil::SecondsToTimestamp(status.last_failure_unix_ms / 1000);
}

}  // namespace

std::vector<v1::Hook> DescribeHooks(const std::vector<config::Hook>& settings,
                                    const hook::Hooks& hooks) {
  const std::vector<hook::Status> statuses = hooks.GetStatus();
  std::vector<v1::Hook> reports(statuses.size());
  for (std::size_t i = 0; i < statuses.size(); ++i)
    DescribeHook(settings[i], statuses[i], reports[i]);
  return reports;
}

void AddHookCalls(const std::vector<config::Hook>& settings, const hook::Hooks& hooks,
                  Cluster& cluster) {
  const auto list_own = [&](const auto&, auto& response) {
    for (v1::Hook& report : DescribeHooks(settings, hooks)) {
      report.set_node(cluster.self());
      *response.add_hooks() = std::move(report);
    }
    return Outcome();
  };
  cluster.Add(rpc::ListHooks, list_own, OnAllNodes());
}

}  // namespace tern::admin
