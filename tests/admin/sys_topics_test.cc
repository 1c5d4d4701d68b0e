#include "broker/admin/sys_topics.h"

#include <gtest/gtest.h>

#include <map>

namespace tern::admin {
namespace {

std::map<std::string, std::string> Taken(SysTopics& topics, std::uint64_t now_ms) {
  std::map<std::string, std::string> taken;
  for (const SysTopics::Due& due : topics.TakeDue(now_ms)) taken[std::string(due.topic)] = due.text;
  return taken;
}

using Map = std::map<std::string, std::string>;

TEST(SysTopics, EverythingIsDueAtTheFirstLookAndThenWhatHasChanged) {
  std::uint64_t connected = 3;
  SysTopics topics(std::chrono::seconds(10));
  topics.AddText("version", "ternmq version 1.2.3");
  topics.AddCount("clients/connected", [&] { return connected; });
  EXPECT_EQ(Taken(topics, 500), (Map{{"$SYS/broker/version", "ternmq version 1.2.3"},
                                     {"$SYS/broker/clients/connected", "3"}}));
  EXPECT_EQ(Taken(topics, 10'500), Map());
  connected = 4;
  EXPECT_EQ(Taken(topics, 20'500), (Map{{"$SYS/broker/clients/connected", "4"}}));
}

TEST(SysTopics, AValueThatStaysIsPublishedAgainBeforeItExpires) {
  SysTopics topics(std::chrono::seconds(10));
  topics.AddCount("clients/expired", [] { return 0U; });
  ASSERT_EQ(topics.kept_s(), 60U);
  EXPECT_EQ(Taken(topics, 0).size(), 1U);
  EXPECT_EQ(Taken(topics, 29'999).size(), 0U);
  EXPECT_EQ(Taken(topics, 30'000).size(), 1U);
  EXPECT_EQ(Taken(topics, 40'000).size(), 0U);
}

TEST(SysTopics, ALongIntervalKeepsValuesLongerThanItself) {
  const SysTopics topics(std::chrono::seconds(65'535));
  EXPECT_EQ(topics.kept_s(), 6U * 65'535U);
}

TEST(SysTopics, TheHighestStaysWhenTheNumberFalls) {
  std::uint64_t clients = 7;
  SysTopics topics(std::chrono::seconds(10));
  topics.AddHighest("clients/maximum", [&] { return clients; });
  EXPECT_EQ(Taken(topics, 0), (Map{{"$SYS/broker/clients/maximum", "7"}}));
  clients = 2;
  EXPECT_EQ(Taken(topics, 10'000), Map());
  clients = 9;
  EXPECT_EQ(Taken(topics, 20'000), (Map{{"$SYS/broker/clients/maximum", "9"}}));
}

TEST(SysTopics, AnUnknownValueIsNotPublishedAndOthersThatAreNotRetainedAlwaysAre) {
  std::optional<std::uint64_t> count;
  SysTopics topics(std::chrono::seconds(10), /*is_retained=*/false);
  topics.AddOptionalCount("clients/total", [&] { return count; });
  EXPECT_EQ(Taken(topics, 0), Map());
  count = 0;
  EXPECT_EQ(Taken(topics, 10'000), (Map{{"$SYS/broker/clients/total", "0"}}));
  EXPECT_EQ(Taken(topics, 20'000), (Map{{"$SYS/broker/clients/total", "0"}}));
  count.reset();
  EXPECT_EQ(Taken(topics, 30'000), Map());
}

TEST(SysTopics, UptimeCountsFromTheFirstLook) {
  SysTopics topics(std::chrono::seconds(10));
  topics.AddUptime("uptime");
  EXPECT_EQ(Taken(topics, 5'000), (Map{{"$SYS/broker/uptime", "0 seconds"}}));
  EXPECT_EQ(Taken(topics, 16'999), (Map{{"$SYS/broker/uptime", "11 seconds"}}));
}

TEST(SysTopics, LoadIsAMinutesRateUnderThreeNames) {
  std::uint64_t published = 1000;  // before the first look: no part of any rate
  SysTopics topics(std::chrono::seconds(10));
  topics.AddLoad("publish/received", [&] { return published; });
  EXPECT_EQ(Taken(topics, 0), (Map{{"$SYS/broker/load/publish/received/1min", "0.00"},
                                   {"$SYS/broker/load/publish/received/5min", "0.00"},
                                   {"$SYS/broker/load/publish/received/15min", "0.00"}}));
  published += 100;  // 600 a minute for ten seconds: 600 * (1 - exp(-1/6)), and so on
  EXPECT_EQ(Taken(topics, 10'000), (Map{{"$SYS/broker/load/publish/received/1min", "92.11"},
                                        {"$SYS/broker/load/publish/received/5min", "19.67"},
                                        {"$SYS/broker/load/publish/received/15min", "6.63"}}));
}

TEST(LoadAverage, AConstantRateIsReachedAndFallsToNothing) {
  LoadAverage average;
  std::uint64_t count = 0;
  std::uint64_t now_ms = 0;
  average.Update(count, now_ms);
  for (int look = 0; look < 1000; ++look) average.Update(count += 50, now_ms += 10'000);
  for (const double rate : average.per_minute()) EXPECT_NEAR(rate, 300, 0.1);
  for (int look = 0; look < 1000; ++look) average.Update(count, now_ms += 10'000);
  for (const double rate : average.per_minute()) EXPECT_NEAR(rate, 0, 0.1);
}

TEST(LoadAverage, ASecondLookAtTheSameTimeLosesNothing) {
  LoadAverage average;
  average.Update(0, 0);
  average.Update(40, 0);
  average.Update(100, 60'000);
  EXPECT_NEAR(average.per_minute()[0], 100 * (1 - 0.367879), 0.01);
}

}  // namespace
}  // namespace tern::admin
