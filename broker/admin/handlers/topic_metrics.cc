#include "broker/admin/handlers/topic_metrics.h"

#include <algorithm>
#include <utility>

namespace tern::admin {

using session::TopicCounters;

TopicMetrics::Totals TopicMetrics::Series::Sum(Clock::time_point now) const {
  Totals totals{now};
  for (const auto& row : rows) {
    totals.messages += row->messages.Value();
    totals.payload_bytes += row->payload_bytes.Value();
  }
  return totals;
}

std::vector<std::shared_ptr<TopicCounters>> TopicMetrics::Declare(
    std::span<const std::string> filters, std::size_t writers, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  const std::vector<Series> previous = std::exchange(series_, {});
  for (const std::string& filter : filters) {
    if (const auto kept = std::ranges::find(previous, filter, &Series::filter);
        kept != previous.end()) {
      series_.push_back(*kept);
      continue;
    }
    Series& added = series_.emplace_back(Series{filter, {}, {Totals{now}}});
    while (added.rows.size() < writers) {
      added.rows.emplace_back(std::make_shared<TopicCounters::Row>())->filter = filter;
    }
  }
  std::vector<std::shared_ptr<TopicCounters>> counters(writers);
  if (series_.empty()) return counters;
  for (std::size_t writer = 0; writer < writers; ++writer) {
    std::vector<std::shared_ptr<TopicCounters::Row>> rows;
    rows.reserve(series_.size());
    for (const Series& series : series_) rows.push_back(series.rows[writer]);
    counters[writer] = std::make_shared<TopicCounters>(std::move(rows));
  }
  return counters;
}

void TopicMetrics::Sample(Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  for (Series& series : series_) {
    series.samples.push_back(series.Sum(now));
    while (now - series.samples.front().time > kRateWindow) series.samples.pop_front();
  }
}

std::vector<TopicMetrics::Reading> TopicMetrics::Read(Clock::time_point now) const {
  const std::scoped_lock lock(mutex_);
  std::vector<Reading> readings;
  for (const Series& series : series_) {
    const Totals last = series.Sum(now);
    const Totals& first = series.samples.front();
    // A shorter interval would turn the first message into a large rate.
    const double seconds = std::max(1.0, std::chrono::duration<double>(now - first.time).count());
    readings.push_back({series.filter, last.messages, last.payload_bytes,
                        static_cast<double>(last.messages - first.messages) / seconds,
                        static_cast<double>(last.payload_bytes - first.payload_bytes) / seconds});
  }
  return readings;
}

void TopicMetrics::RegisterMetrics(Metrics& metrics) const {
  metrics.AddCollector([this](Metrics& collected) {
    for (const Reading& reading : Read(Clock::now())) {
      const Labels labels = {{"filter", reading.filter}};
      collected.AddCounter("ternmq_topic_messages_total",
                           "Messages published to a filter of admin.topic_metrics.", labels,
                           [count = reading.messages] { return static_cast<double>(count); });
      collected.AddCounter("ternmq_topic_payload_bytes_total",
                           "Payload bytes published to a filter of admin.topic_metrics.", labels,
                           [count = reading.payload_bytes] { return static_cast<double>(count); });
    }
  });
}

}  // namespace tern::admin
