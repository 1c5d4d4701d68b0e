// One node's message counts and rates for the filters of admin.topic_metrics.
//
// Any thread. The loops that publish only write their session::TopicCounters, and take no lock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "broker/admin/metrics.h"
#include "broker/session/observe/topic_counters.h"

namespace tern::admin {

class TopicMetrics {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr auto kRateWindow = std::chrono::seconds(10);

  struct Reading {
    std::string filter;
    std::uint64_t messages = 0;
    std::uint64_t payload_bytes = 0;
    double messages_per_s = 0;
    double payload_bytes_per_s = 0;
  };

  // Replaces the filters; those that stay keep their counts. Returns the counters for each writer,
  // which are null without filters. `writers` is the same in every call.
  [[nodiscard]] std::vector<std::shared_ptr<session::TopicCounters>> Declare(
      std::span<const std::string> filters, std::size_t writers, Clock::time_point now);

  // Records the counts from which rates are calculated. Call it about once a second.
  void Sample(Clock::time_point now);
  [[nodiscard]] std::vector<Reading> Read(Clock::time_point now) const;

  // This object must outlive the readers of `metrics`.
  void RegisterMetrics(Metrics& metrics) const;

 private:
  struct Totals {
    Clock::time_point time;
    std::uint64_t messages = 0;
    std::uint64_t payload_bytes = 0;
  };
  struct Series {
    std::string filter;
    std::vector<std::shared_ptr<session::TopicCounters::Row>> rows;  // by writer
    std::deque<Totals> samples;                                      // oldest first; never empty

    [[nodiscard]] Totals Sum(Clock::time_point now) const;
  };

  mutable std::mutex mutex_;
  std::vector<Series> series_;
};

}  // namespace tern::admin
