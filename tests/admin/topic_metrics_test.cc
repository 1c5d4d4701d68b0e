// Counts and rates of declared topic filters, across reloads.
#include "broker/admin/handlers/topic_metrics.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

namespace tern::admin {
namespace {

class TopicMetricsTest : public testing::Test {
 protected:
  static TopicMetrics::Clock::time_point AtSecond(int second) {
    return TopicMetrics::Clock::time_point(std::chrono::seconds(second));
  }
  void Declare(const std::vector<std::string>& filters) {
    writers_ = topics_.Declare(filters, 2, AtSecond(0));
  }
  void Publish(std::size_t writer, std::string_view topic) {
    const std::vector<std::uint8_t> payload(3);
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = payload;
    writers_[writer]->Count(message);
  }
  [[nodiscard]] std::string FormatCounts() const {
    std::string text;
    for (const TopicMetrics::Reading& reading : topics_.Read(AtSecond(0))) {
      text += reading.filter + "=" + std::to_string(reading.messages) + " ";
    }
    return text;
  }

  TopicMetrics topics_;
  std::vector<std::shared_ptr<session::TopicCounters>> writers_;
};

TEST_F(TopicMetricsTest, WithoutFiltersNoLoopCounts) {
  Declare({"a"});
  Declare({});
  EXPECT_THAT(writers_, testing::ElementsAre(nullptr, nullptr));
  EXPECT_EQ(FormatCounts(), "");
}

TEST_F(TopicMetricsTest, AReloadKeepsTheCountsOfFiltersThatStay) {
  Declare({"a/#", "+/1"});
  Publish(0, "a/1");
  Publish(1, "a/2");
  EXPECT_EQ(FormatCounts(), "a/#=2 +/1=1 ");
  const auto slow_loop = writers_[1];
  Declare({"#", "a/#"});
  Publish(0, "a/1");
  writers_[1] = slow_loop;
  Publish(1, "a/1");
  EXPECT_EQ(FormatCounts(), "#=1 a/#=4 ");
  Declare({"+/1"});
  EXPECT_EQ(FormatCounts(), "+/1=0 ");
}

TEST_F(TopicMetricsTest, ARateIsTheAverageOfTheLastTenSeconds) {
  Declare({"a"});
  EXPECT_EQ(topics_.Read(AtSecond(0))[0].messages_per_s, 0);
  std::vector<double> rates;
  for (int second = 1; second <= 30; ++second) {
    for (std::size_t writer = 0; writer < 2 && second <= 20; ++writer) Publish(writer, "a");
    topics_.Sample(AtSecond(second));
    const TopicMetrics::Reading reading = topics_.Read(AtSecond(second))[0];
    EXPECT_DOUBLE_EQ(reading.payload_bytes_per_s, 3 * reading.messages_per_s);
    if (second % 5 == 0) rates.push_back(reading.messages_per_s);
  }
  EXPECT_THAT(rates, testing::ElementsAre(2, 2, 2, 2, 1, 0));
}

TEST_F(TopicMetricsTest, TheFilterLabelIsEscaped) {
  Metrics metrics;
  topics_.RegisterMetrics(metrics);
  Declare({"a\"\\\n/#"});
  Publish(0, "a\"\\\n/1");
  EXPECT_THAT(metrics.Text(),
              testing::HasSubstr(R"(ternmq_topic_messages_total{filter="a\"\\\n/#"} 1)"));
  EXPECT_THAT(metrics.Text(),
              testing::HasSubstr(R"(ternmq_topic_payload_bytes_total{filter="a\"\\\n/#"} 3)"));
}

}  // namespace
}  // namespace tern::admin
