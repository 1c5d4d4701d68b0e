#include "broker/admin/metrics.h"

#include <gmock/gmock.h>
#include <stdlib.h>
#include <sys/wait.h>

#include <cstdio>
#include <thread>

namespace tern::admin {
namespace {

using testing::HasSubstr;
using testing::MatchesRegex;
using testing::Not;

constexpr double kBounds[] = {0.5, 1};

TEST(Metrics, AnUnknownGaugeHasNoSeries) {
  bool is_known = false;
  Metrics metrics;
  for (const char* kind : {"durable", "ephemeral"}) {
    metrics.AddGauge("ternmq_sessions", "Sessions.", {{"kind", kind}}, [] { return 2.0; });
  }
  metrics.HideGaugeUnless("ternmq_sessions", {{"kind", "durable"}}, [&] { return is_known; });
  metrics.AddOptionalGauge("ternmq_optional", "Optional.",
                           [&] { return is_known ? std::optional(0.0) : std::nullopt; });
  EXPECT_THAT(metrics.Text(), HasSubstr("\nternmq_sessions{kind=\"ephemeral\"} 2"));
  EXPECT_THAT(metrics.Text(), Not(HasSubstr("durable")));
  EXPECT_THAT(metrics.Text(), Not(HasSubstr("\nternmq_optional")));
  is_known = true;
  EXPECT_THAT(metrics.Text(), HasSubstr("\nternmq_sessions{kind=\"durable\"} 2"));
  EXPECT_THAT(metrics.Text(), HasSubstr("\nternmq_optional 0"));
}

TEST(Metrics, ValuesOfAllLoopsAreAddedUp) {
  Counter first;
  Counter second;
  first.Add(3);
  second.Add(4);
  Gauge gauge;
  gauge.Set(-2);
  Metrics metrics;
  metrics.AddCounter("ternmq_bytes_received_total", "Bytes read from clients.", {}, first);
  metrics.AddCounter("ternmq_bytes_received_total", "Bytes read from clients.", {}, second);
  metrics.AddGauge("ternmq_connections", "Open connections.", {}, gauge);
  metrics.AddGauge("ternmq_connections", "Open connections.", {}, [] { return 5.0; });
  const std::string text = metrics.Text();
  EXPECT_THAT(text, HasSubstr("# HELP ternmq_bytes_received_total Bytes read from clients.\n"
                              "# TYPE ternmq_bytes_received_total counter\n"
                              "ternmq_bytes_received_total 7\n"));
  EXPECT_THAT(text, HasSubstr("# TYPE ternmq_connections gauge\nternmq_connections 3\n"));
}

TEST(Metrics, CollectedSeriesComeAndGo) {
  Metrics metrics;
  std::vector<std::string> names;
  metrics.AddCollector([&names](Metrics& scrape) {
    for (const std::string& name : names) {
      scrape.AddGauge("ternmq_things", "Things.", {{"name", name}}, [] { return 2.0; });
    }
  });
  EXPECT_EQ(metrics.Text(), "");
  names = {"a", "b"};
  EXPECT_EQ(metrics.Text(),
            "# HELP ternmq_things Things.\n# TYPE ternmq_things gauge\n"
            "ternmq_things{name=\"a\"} 2\nternmq_things{name=\"b\"} 2\n");
  names.clear();
  EXPECT_EQ(metrics.Text(), "");
}

TEST(Metrics, SeriesAreToldApartByTheirLabels) {
  Metrics metrics;
  const auto add = [&](const char* qos, double value) {
    metrics.AddCounter("ternmq_messages_sent_total", "Messages sent to clients.", {{"qos", qos}},
                       [value] { return value; });
  };
  add("0", 1);
  add("1", 10);
  add("1", 5);
  const std::string text = metrics.Text();
  EXPECT_THAT(text, HasSubstr("ternmq_messages_sent_total{qos=\"0\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("ternmq_messages_sent_total{qos=\"1\"} 15\n"));
}

TEST(Metrics, HistogramsOfAllLoopsAreAddedUp) {
  Histogram first(kBounds);
  Histogram second(kBounds);
  first.Observe(0.25);
  first.Observe(0.75);
  second.Observe(8);
  Metrics metrics;
  metrics.AddHistogram("ternmq_turn_seconds", "Length of a turn.", {}, first);
  metrics.AddHistogram("ternmq_turn_seconds", "Length of a turn.", {}, second);
  EXPECT_THAT(metrics.Text(), HasSubstr("ternmq_turn_seconds_count 3\n"
                                        "ternmq_turn_seconds_sum 9\n"
                                        "ternmq_turn_seconds_bucket{le=\"0.5\"} 1\n"
                                        "ternmq_turn_seconds_bucket{le=\"1\"} 2\n"
                                        "ternmq_turn_seconds_bucket{le=\"+Inf\"} 3\n"));
}

TEST(Metrics, ReadingBesideCountingIsSafe) {
  Counter counter;
  Histogram histogram;
  Metrics metrics;
  metrics.AddCounter("ternmq_a_total", "A.", {}, counter);
  metrics.AddHistogram("ternmq_b_seconds", "B.", {}, histogram);
  std::thread loop([&] {
    for (int i = 0; i < 100'000; ++i) {
      counter.Add();
      histogram.Observe(0.001 * i);
    }
  });
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(metrics.Text().empty());
  loop.join();
  EXPECT_THAT(metrics.Text(), HasSubstr("ternmq_a_total 100000\n"));
}

TEST(Metrics, TheProcessIsDescribed) {
  Metrics metrics;
  AddProcessMetrics(metrics);
  const std::string text = metrics.Text();
  for (const char* name : {"process_cpu_seconds_total", "process_resident_memory_bytes",
                           "process_virtual_memory_bytes", "process_open_fds", "process_max_fds",
                           "process_start_time_seconds"}) {
    EXPECT_THAT(text, HasSubstr("\n" + std::string(name) + " "));
    EXPECT_THAT(text, Not(HasSubstr("\n" + std::string(name) + " 0\n")));
  }
  EXPECT_THAT(text, HasSubstr("ternmq_build_info{compiler=\""));
}

TEST(Metrics, PromtoolFindsNothingWrong) {
  if (system("command -v promtool >/dev/null") != 0) {
    GTEST_SKIP() << "promtool (Debian package prometheus) is not installed";
  }
  Metrics metrics;
  AddProcessMetrics(metrics);
  const Histogram histogram;
  metrics.AddHistogram("ternmq_turn_seconds", "Length of a turn.", {{"path", "direct"}}, histogram);
  metrics.AddCounter("ternmq_bytes_sent_total", "Bytes sent.", {{"x", "quote \" and \\ and \n"}},
                     [] { return 1e15; });
  FILE* promtool = popen("promtool check metrics", "w");
  ASSERT_NE(promtool, nullptr);
  const std::string text = metrics.Text();
  EXPECT_EQ(fwrite(text.data(), 1, text.size(), promtool), text.size());
  EXPECT_EQ(pclose(promtool), 0) << text;
}

TEST(MetricsDeathTest, NamesThatBreakTheRulesBreakAPromise) {
  const auto zero = [] { return 0.0; };
  Metrics metrics;
  metrics.AddGauge("ternmq_a", "A.", {{"x", "1"}}, zero);
  EXPECT_DEATH(metrics.AddCounter("ternmq_b", "B.", {}, zero), "_total");
  EXPECT_DEATH(metrics.AddGauge("ternmq_b_total", "B.", {}, zero), "_total");
  EXPECT_DEATH(metrics.AddGauge("other", "B.", {}, zero), "ternmq_");
  EXPECT_DEATH(metrics.AddGauge("ternmq_a", "Another.", {{"x", "1"}}, zero), "one help");
  EXPECT_DEATH(metrics.AddGauge("ternmq_a", "A.", {{"y", "1"}}, zero), "label names");
  (void)metrics.Text();
  EXPECT_DEATH(metrics.AddGauge("ternmq_c", "C.", {}, zero), "before the first is read");
}

}  // namespace
}  // namespace tern::admin
