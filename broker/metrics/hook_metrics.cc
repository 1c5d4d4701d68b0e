#include "broker/metrics/hook_metrics.h"
#include "broker/metrics/store_sampler.h"

namespace tern::metrics {
namespace {

admin::Labels AppendLabel(admin::Labels labels, const char* name, std::string_view value) {
  labels.emplace_back(name, value);
  return labels;
}

void AddHookCallMetrics(admin::Metrics& metrics, const admin::Labels& labels,
                        const hook::CallStatus& call) {
  metrics.AddCounter("ternmq_hook_calls_total",
                     "Calls to a hook service. One call carries a batch of items.", labels,
                     MakeConstantReader(call.calls));
  metrics.AddGauge("ternmq_hook_calls_in_progress",
                   "Calls that a hook service has not answered yet.", labels,
                   MakeConstantReader(call.in_progress));
  metrics.AddHistogram("ternmq_hook_call_seconds",
                       "Duration of calls to a hook service, including the time in the queue.",
                       labels, [seconds = call.seconds] { return seconds; });
  metrics.AddGauge("ternmq_hook_breaker_open",
                   "1 while the circuit breaker is open, so that items fail without a call.",
                   labels, MakeConstantReader(call.breaker_open));
  metrics.AddCounter("ternmq_hook_cache_hits_total",
                     "Items that a cached response of a hook service decided.", labels,
                     MakeConstantReader(call.cache_hits));
  for (std::size_t i = 0; i < call.items.size(); ++i) {
    metrics.AddCounter("ternmq_hook_items_total",
                       "Logins, access checks, messages and events for a hook service, by result.",
                       AppendLabel(labels, "result", hook::kItemResultNames[i]),
                       MakeConstantReader(call.items[i]));
  }
  for (std::size_t i = 0; i < call.failures.size(); ++i) {
    metrics.AddCounter("ternmq_hook_failures_total",
                       "Items for which a hook service gave no valid answer, by cause.",
                       AppendLabel(labels, "cause", hook::kFailureCauseNames[i]),
                       MakeConstantReader(call.failures[i]));
  }
}

void AddHookStatusMetrics(admin::Metrics& metrics, const hook::Status& status) {
  const admin::Labels labels{{"hook", status.name}};
  metrics.AddGauge("ternmq_hook_queued_bytes", "Size of the items that wait for a hook service.",
                   labels, MakeConstantReader(status.queued_bytes));
  metrics.AddCounter("ternmq_hook_pauses_total",
                     "Times that a hook's full queue paused reading from a connection.", labels,
                     MakeConstantReader(status.pauses));
  metrics.AddCounter("ternmq_hook_events_dropped_total",
                     "Events that were discarded before a hook service acknowledged them.", labels,
                     MakeConstantReader(status.events_dropped));
  for (std::size_t i = 0; i < status.calls.size(); ++i) {
    if (!status.calls[i].used) continue;
    AddHookCallMetrics(metrics, AppendLabel(labels, "call", hook::kCallKindNames[i]),
                       status.calls[i]);
  }
}

}  // namespace

void AddHookMetrics(admin::Metrics& metrics, const hook::Hooks& hooks) {
  metrics.AddCollector([&hooks](admin::Metrics& scrape) {
    for (const hook::Status& status : hooks.GetStatus()) AddHookStatusMetrics(scrape, status);
  });
}

}  // namespace tern::metrics
