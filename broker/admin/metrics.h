// What /metrics shows, gathered from all over the broker.
//
// Every loop keeps its own single-writer counters (storage/base/counter.h, histogram.h) and
// registers here, at start-up, how to read them. Values of the same name and labels that were
// registered several times (once by each reactor) are added up when somebody asks. There are no
// labels per client or topic, so the size of the answer does not grow with the load.
//
// Life: made by the composition root, filled before the admin server starts, read by the server's
// threads. Whatever a registered function reads must outlive the admin server and be safe to read
// from another thread; registering after the first Text() breaks a promise.
//
//   metrics.AddCounter("ternmq_bytes_received_total", "Bytes read from clients.", {},
//                      [&c = reactor.counters()] { return double(c.bytes_received.Value()); });
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::admin {

using Labels = std::vector<std::pair<std::string, std::string>>;  // name, value

class Metrics {
 public:
  Metrics();
  ~Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  // A counter's name ends in _total, a gauge's and a histogram's does not; the help is one
  // sentence. The same name always comes with the same help, type and label names. A name that
  // breaks these rules breaks a promise of ours (TERN_CHECK).
  void AddCounter(std::string_view name, std::string_view help, Labels labels,
                  std::function<double()> read);
  void AddGauge(std::string_view name, std::string_view help, Labels labels,
                std::function<double()> read);
  void AddHistogram(std::string_view name, std::string_view help, Labels labels,
                    std::function<HistogramSnapshot()> read);

  // The same for what a loop already keeps; the object must outlive the admin server.
  void AddCounter(std::string_view name, std::string_view help, Labels labels,
                  const Counter& counter);
  void AddGauge(std::string_view name, std::string_view help, Labels labels, const Gauge& gauge);
  void AddHistogram(std::string_view name, std::string_view help, Labels labels,
                    const Histogram& histogram);

  // A gauge without labels that is absent while `read` returns nothing.
  void AddOptionalGauge(std::string_view name, std::string_view help,
                        std::function<std::optional<double>()> read);
  // Makes a gauge that is already registered absent while `is_known` returns false.
  void HideGaugeUnless(std::string_view name, const Labels& labels, std::function<bool()> is_known);

  // For series that come and go: at each Text(), `collect` registers them with an empty Metrics.
  void AddCollector(std::function<void(Metrics&)> collect);

  // The Prometheus text format of everything registered, read now. Any thread.
  [[nodiscard]] std::string Text() const;

 private:
  class Exposition;
  std::unique_ptr<Exposition> exposition_;
  std::vector<std::function<void(Metrics&)>> collectors_;
};

// CPU seconds, resident memory, open files and their limit, start time of this process, dropped log
// lines, and ternmq_build_info.
void AddProcessMetrics(Metrics& metrics);

}  // namespace tern::admin
