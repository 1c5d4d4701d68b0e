// The periodic samples of OverviewService, and the metrics and $SYS topics that read them.
#include <algorithm>
#include <ctime>
#include <string_view>
#include <utility>

#include "broker/admin/handlers/overview_service.h"
#include "broker/admin/overview/history_point.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// The main thread handles no signal meanwhile.
constexpr auto kSamplePatience = std::chrono::seconds(1);
// After a partial sample, so that figures return soon after a failover.
constexpr auto kSampleRetryInterval = std::chrono::seconds(1);
// How much later than planned the next sample may come before the last one is no longer shown.
constexpr auto kSampleGrace = std::chrono::seconds(3);

using OptionalCount = std::optional<std::uint64_t>;
using ReadTotal = OptionalCount (*)(const v1::Totals&);

template <bool (v1::Totals::*kHas)() const, std::uint64_t (v1::Totals::*kGet)() const>
OptionalCount GetTotal(const v1::Totals& totals) {
  return (totals.*kHas)() ? OptionalCount((totals.*kGet)()) : std::nullopt;
}

constexpr ReadTotal kConnectionsTotal =
    &GetTotal<&v1::Totals::has_connections, &v1::Totals::connections>;
constexpr ReadTotal kDurableTotal =
    &GetTotal<&v1::Totals::has_durable_sessions, &v1::Totals::durable_sessions>;
constexpr ReadTotal kSubscriptionsTotal =
    &GetTotal<&v1::Totals::has_subscriptions, &v1::Totals::subscriptions>;
constexpr ReadTotal kQueuedTotal = &GetTotal<&v1::Totals::has_queued, &v1::Totals::queued>;
constexpr ReadTotal kRetainedTotal = &GetTotal<&v1::Totals::has_retained, &v1::Totals::retained>;
constexpr ReadTotal kRetainedBytesTotal =
    &GetTotal<&v1::Totals::has_retained_bytes, &v1::Totals::retained_bytes>;

OptionalCount CountAllSessions(const v1::Totals& totals) {
  if (!totals.has_durable_sessions() || !totals.has_ephemeral_sessions()) return std::nullopt;
  return totals.durable_sessions() + totals.ephemeral_sessions();
}

OptionalCount CountStoredMessages(const v1::Totals& totals) {
  if (!totals.has_retained() || !totals.has_queued()) return std::nullopt;
  return totals.retained() + totals.queued();
}

OptionalCount CountOfflineSessions(const v1::Totals& totals) {
  const OptionalCount all = CountAllSessions(totals);
  if (!all) return std::nullopt;
  return *all - std::min(*all, totals.connections());
}

}  // namespace

void OverviewService::Poll() {
  const Clock::time_point now = Clock::now();
  const std::int64_t step_s = History::RoundDownToStep(std::time(nullptr));
  const bool is_new_step = step_s != last_step_.time_s;
  if (!is_new_step && now < next_sample_) return;
  Overview overview;
  const bool is_sampled = reporter_.HasLease() && CollectOverview(kSamplePatience, overview).done();
  if (is_sampled) {
    problems_.CheckSample(overview, kSamplePatience);
  } else {
    problems_.CheckLocalView();
    overview.Clear();
  }
  next_sample_ =
      now + (is_sampled && !overview.partial() ? sample_interval_ : kSampleRetryInterval);
  StoreTotals(overview, now);
  if (is_new_step) RecordStep(std::move(overview), step_s, now);
  if (!is_sampled) return;
  if (history_copy_attempts_left_ > 0) CopyHistoryFromPeers();
  problems_.MaybeCopyFromPeers(kSamplePatience);
}

void OverviewService::StoreTotals(const Overview& overview, Clock::time_point taken) {
  std::uint64_t peak = CountAllSessions(overview.totals()).value_or(0);
  for (const v1::OverviewNode& node : overview.nodes()) {
    peak = std::max(peak, node.report().peak_sessions());
  }
  const std::scoped_lock lock(totals_mutex_);
  totals_ = overview.totals();
  totals_taken_ = taken;
  peak_sessions_ = std::max(peak_sessions_, peak);
}

void OverviewService::RecordStep(Overview overview, std::int64_t step_s, Clock::time_point taken) {
  const double cpu_s = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
  const double elapsed_s = std::chrono::duration<double>(taken - last_step_.taken).count();
  if (last_step_.time_s != 0 && elapsed_s > 0) {
    const std::scoped_lock lock(totals_mutex_);
    cpu_ = (cpu_s - last_step_.cpu_s) / elapsed_s;
  }
  if (!overview.nodes().empty()) {
    // An average over several steps would be shown as the rate of one.
    if (step_s != last_step_.time_s + History::kStepSeconds) last_step_.overview.Clear();
    v1::HistoryPoint point =
        MakeHistoryPoint(last_step_.overview, overview, elapsed_s, session::kPublishAckBounds);
    point.mutable_time()->set_seconds(step_s);
    const std::scoped_lock lock(history_mutex_);
    history_.Add(point, step_s);
  }
  last_step_ = {step_s, taken, cpu_s, std::move(overview)};
}

void OverviewService::CopyHistoryFromPeers() {
  v1::GetHistoryResponse merged;
  const bool is_complete = CollectHistory(History::kSpanSeconds, kSamplePatience, merged).done() &&
                           merged.missing().empty();
  history_copy_attempts_left_ = is_complete ? 0 : history_copy_attempts_left_ - 1;
  const std::int64_t now_s = std::time(nullptr);
  const std::scoped_lock lock(history_mutex_);
  for (const v1::HistoryPoint& point : merged.points()) history_.Add(point, now_s);
}

v1::Totals OverviewService::GetFreshTotals() const {
  if (!reporter_.HasLease()) return {};
  const Clock::time_point oldest = Clock::now() - sample_interval_ - kSampleGrace;
  const std::scoped_lock lock(totals_mutex_);
  return totals_taken_ < oldest ? Totals() : totals_;
}

void OverviewService::AddClusterMetrics(Metrics& metrics) const {
  const auto add = [this, &metrics](const std::string& name, const std::string& subject,
                                    ReadTotal read) {
    metrics.AddOptionalGauge(
        "ternmq_clusterwide_" + name,
        subject + " in the whole cluster, sampled every 5 seconds. Absent while unknown.",
        [this, read]() -> std::optional<double> {
          const OptionalCount count = read(GetFreshTotals());
          if (!count) return std::nullopt;
          return static_cast<double>(*count);
        });
  };
  add("connections", "Connected clients", kConnectionsTotal);
  add("durable_sessions", "Durable sessions", kDurableTotal);
  add("subscriptions", "Subscriptions", kSubscriptionsTotal);
  add("queued_messages", "Messages in session queues", kQueuedTotal);
  add("retained_messages", "Retained messages", kRetainedTotal);
  add("retained_bytes", "Bytes of retained messages", kRetainedBytesTotal);
}

void OverviewService::AddClusterSysTopics(SysTopics& topics) const {
  const auto add = [this, &topics](std::string_view name, ReadTotal read) {
    topics.AddOptionalCount(name, [this, read] { return read(GetFreshTotals()); });
  };
  add("clients/total", &CountAllSessions);
  add("clients/connected", kConnectionsTotal);
  add("clients/active", kConnectionsTotal);
  add("clients/disconnected", &CountOfflineSessions);
  add("clients/inactive", &CountOfflineSessions);
  add("subscriptions/count", kSubscriptionsTotal);
  add("retained messages/count", kRetainedTotal);
  add("store/messages/count", &CountStoredMessages);
  add("messages/stored", &CountStoredMessages);
  topics.AddOptionalCount("clients/maximum", [this]() -> OptionalCount {
    if (!CountAllSessions(GetFreshTotals())) return std::nullopt;
    const std::scoped_lock lock(totals_mutex_);
    return peak_sessions_;
  });
}

}  // namespace tern::admin
