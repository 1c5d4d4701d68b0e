#include "broker/admin/metrics.h"

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <atomic>
#include <cmath>
#include <deque>
#include <limits>
#include <map>
#include <sstream>
#include <utility>

#include "storage/base/check.h"

namespace tern::admin {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

using ReadValue = std::function<double()>;
using ReadHistogram = std::function<HistogramSnapshot()>;

// Makes the sum of a gauge unknown, so that its series is left out.
constexpr double kUnknownValue = std::numeric_limits<double>::quiet_NaN();

// Metrics that are also exposed under the name that earlier releases gave them.
constexpr std::pair<std::string_view, std::string_view> kFormerMetricNames[] = {
    {"ternmq_auth_http_breaker_open", "ternmq_auth_http_broken"},
    {"ternmq_clients_rejected_total", "ternmq_clients_turned_away_total"},
    {"ternmq_connections_rejected_total", "ternmq_connections_turned_away_total"},
    {"ternmq_dirty_bytes", "ternmq_young_rows_bytes"},
    {"ternmq_replica_divergences_total", "ternmq_replicas_differ_total"},
    {"ternmq_replicas_resyncing", "ternmq_replicas_mending"},
    {"ternmq_shards", "ternmq_shard_sets"},
};

void AddFormerNames(std::vector<MetricFamily>& families) {
  for (const auto& [name, former_name] : kFormerMetricNames) {
    const auto family = std::ranges::find(families, name, &MetricFamily::name);
    if (family == families.end()) continue;
    MetricFamily alias = *family;
    alias.name = former_name;
    alias.help = std::string("Alias of ").append(name).append(".");
    families.push_back(std::move(alias));
  }
}

// All registrations of one name and one set of labels; their values are added up.
struct Series {
  std::vector<ReadValue> values;
  std::vector<ReadHistogram> histograms;
};

struct Family {
  std::string name;
  std::string help;
  MetricType type = MetricType::Gauge;
  std::map<Labels, Series> series;
};

bool IsMetricName(std::string_view name) {
  return name.starts_with("ternmq_") || name.starts_with("process_");
}

bool SameLabelNames(const Labels& a, const Labels& b) {
  return std::ranges::equal(a, b, {}, &Labels::value_type::first, &Labels::value_type::first);
}

double Sum(const std::vector<ReadValue>& values) {
  double sum = 0;
  for (const ReadValue& read : values) sum += read();
  return sum;
}

ClientMetric::Histogram Sum(const std::vector<ReadHistogram>& histograms) {
  HistogramSnapshot total = histograms.front()();
  for (std::size_t i = 1; i < histograms.size(); ++i) {
    const HistogramSnapshot part = histograms[i]();
    TERN_CHECK(std::ranges::equal(part.bounds, total.bounds),
               "histograms of one name have the same bounds");
    for (std::size_t bucket = 0; bucket < total.counts.size(); ++bucket) {
      total.counts[bucket] += part.counts[bucket];
    }
    total.sum += part.sum;
  }
  ClientMetric::Histogram result;
  for (std::size_t i = 0; i < total.bounds.size(); ++i) {
    result.sample_count += total.counts[i];
    result.bucket.push_back({result.sample_count, total.bounds[i]});
  }
  // The serializer adds the bucket of infinity from the count.
  result.sample_count += total.counts.back();
  result.sample_sum = total.sum;
  return result;
}

}  // namespace

class Metrics::Exposition : public prometheus::Collectable {
 public:
  Series& At(std::string_view name, std::string_view help, MetricType type, Labels labels) {
    TERN_CHECK(!read_.load(), "all metrics are registered before the first is read");
    TERN_CHECK(IsMetricName(name) && !help.empty(), "metrics are named ternmq_... and explained");
    TERN_CHECK(name.ends_with("_total") == (type == MetricType::Counter),
               "counters and only counters are named ..._total");
    auto family = std::ranges::find(families_, name, &Family::name);
    if (family == families_.end()) {
      families_.push_back({std::string(name), std::string(help), type, {}});
      family = families_.end() - 1;
    }
    TERN_CHECK(family->type == type && family->help == help,
               "one name comes with one type and one help");
    std::ranges::sort(labels);
    TERN_CHECK(family->series.empty() || SameLabelNames(family->series.begin()->first, labels),
               "one name comes with one set of label names");
    return family->series[std::move(labels)];
  }

  Series& FindGauge(std::string_view name, const Labels& labels) {
    const auto family = std::ranges::find(families_, name, &Family::name);
    TERN_CHECK(family != families_.end() && family->series.contains(labels),
               "the gauge is registered");
    return At(name, family->help, MetricType::Gauge, labels);
  }

  [[nodiscard]] std::vector<MetricFamily> Collect() const override {
    read_.store(true);
    std::vector<MetricFamily> result;
    result.reserve(families_.size());
    for (const Family& family : families_) {
      MetricFamily& out = result.emplace_back();
      out.name = family.name;
      out.help = family.help;
      out.type = family.type;
      for (const auto& [labels, series] : family.series) {
        ClientMetric& metric = out.metric.emplace_back();
        for (const auto& [label, value] : labels) metric.label.push_back({label, value});
        switch (family.type) {
          case MetricType::Counter:
            metric.counter.value = Sum(series.values);
            break;
          case MetricType::Histogram:
            metric.histogram = Sum(series.histograms);
            break;
          default:
            metric.gauge.value = Sum(series.values);
            if (std::isnan(metric.gauge.value)) out.metric.pop_back();
        }
      }
    }
    AddFormerNames(result);
    return result;
  }

 private:
  std::deque<Family> families_;  // in the order of their first registration
  mutable std::atomic<bool> read_{false};
};

Metrics::Metrics() : exposition_(std::make_unique<Exposition>()) {}
Metrics::~Metrics() = default;

void Metrics::AddCounter(std::string_view name, std::string_view help, Labels labels,
                         std::function<double()> read) {
  exposition_->At(name, help, MetricType::Counter, std::move(labels))
      .values.push_back(std::move(read));
}

void Metrics::AddGauge(std::string_view name, std::string_view help, Labels labels,
                       std::function<double()> read) {
  exposition_->At(name, help, MetricType::Gauge, std::move(labels))
      .values.push_back(std::move(read));
}

void Metrics::AddHistogram(std::string_view name, std::string_view help, Labels labels,
                           std::function<HistogramSnapshot()> read) {
  exposition_->At(name, help, MetricType::Histogram, std::move(labels))
      .histograms.push_back(std::move(read));
}

void Metrics::AddCounter(std::string_view name, std::string_view help, Labels labels,
                         const Counter& counter) {
  AddCounter(name, help, std::move(labels),
             [&counter] { return static_cast<double>(counter.Value()); });
}

void Metrics::AddGauge(std::string_view name, std::string_view help, Labels labels,
                       const Gauge& gauge) {
  AddGauge(name, help, std::move(labels), [&gauge] { return static_cast<double>(gauge.Value()); });
}

void Metrics::AddHistogram(std::string_view name, std::string_view help, Labels labels,
                           const Histogram& histogram) {
  AddHistogram(name, help, std::move(labels), [&histogram] { return histogram.Snapshot(); });
}

void Metrics::AddOptionalGauge(std::string_view name, std::string_view help,
                               std::function<std::optional<double>()> read) {
  AddGauge(name, help, {}, [read = std::move(read)] { return read().value_or(kUnknownValue); });
}

void Metrics::HideGaugeUnless(std::string_view name, const Labels& labels,
                              std::function<bool()> is_known) {
  exposition_->FindGauge(name, labels).values.emplace_back([is_known = std::move(is_known)] {
    return is_known() ? 0.0 : kUnknownValue;
  });
}

void Metrics::AddCollector(std::function<void(Metrics&)> collect) {
  collectors_.push_back(std::move(collect));
}

std::string Metrics::Text() const {
  std::ostringstream out;
  prometheus::TextSerializer().Serialize(out, exposition_->Collect());
  for (const auto& collect : collectors_) {
    Metrics collected;
    collect(collected);
    prometheus::TextSerializer().Serialize(out, collected.exposition_->Collect());
  }
  return std::move(out).str();
}

}  // namespace tern::admin
