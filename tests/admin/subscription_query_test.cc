#include "broker/admin/calls/subscription_query.h"

#include <gtest/gtest.h>

#include <functional>

#include "broker/mqtt/topic.h"

namespace tern::admin {
namespace {

bool Covers(const std::string& filter, std::string_view subscription) {
  return SubscriptionQuery(filter, "").Wants(subscription);
}

TEST(SubscriptionQuery, AFilterCoversNarrowerOnes) {
  EXPECT_TRUE(Covers("a/#", "a"));
  EXPECT_TRUE(Covers("a/#", "a/+/c"));
  EXPECT_TRUE(Covers("a/#", "a/b/#"));
  EXPECT_TRUE(Covers("a/+", "a/+"));
  EXPECT_TRUE(Covers("#", "+/b"));
  EXPECT_FALSE(Covers("a/+", "a/#"));
  EXPECT_FALSE(Covers("a/#", "#"));
  EXPECT_FALSE(Covers("a/b", "a/+"));
  EXPECT_FALSE(Covers("#", "$SYS/#"));
}

// By definition: whatever topic the narrow one matches, the wide one matches, too.
TEST(SubscriptionQuery, CoveringIsWhatMatchingSays) {
  std::vector<std::string> filters;
  std::vector<std::string> topics;
  const std::function<void(const std::string&, int)> grow = [&](const std::string& before,
                                                                int levels) {
    for (const char* level : {"a", "b", "", "+", "#"}) {
      const std::string text = before + level;
      if (!mqtt::ValidTopicFilter(text)) continue;
      filters.push_back(text);
      if (mqtt::ValidTopicName(text)) topics.push_back(text);
      if (levels > 1 && *level != '#') grow(text + "/", levels - 1);
    }
  };
  grow("", 3);
  // One level more than any filter has, so that "#" is told from "+".
  for (std::size_t i = 0, n = topics.size(); i < n; ++i) topics.push_back(topics[i] + "/a");
  for (const std::string& wide : filters) {
    for (const std::string& narrow : filters) {
      bool all = true;
      for (const std::string& topic : topics) {
        all = all && (!mqtt::Matches(narrow, topic) || mqtt::Matches(wide, topic));
      }
      // "+/#" is everything that "#" is, written longer: that is not looked through.
      if (all && wide.ends_with("+/#")) continue;
      EXPECT_EQ(Covers(wide, narrow), all) << wide << " covers " << narrow;
    }
  }
}

TEST(SubscriptionQuery, ATopicWantsWhoeverGetsItsMessages) {
  const SubscriptionQuery query("", "a/b");
  EXPECT_TRUE(query.Wants("a/+"));
  EXPECT_TRUE(query.Wants("$share/g/a/#"));
  EXPECT_FALSE(query.Wants("a"));
  const SubscriptionQuery both("a/#", "a/b");
  EXPECT_TRUE(both.Wants("a/+"));
  EXPECT_FALSE(both.Wants("#"));
}

TEST(SubscriptionQuery, AShareNameWantsItsGroup) {
  EXPECT_TRUE(Covers("$share/g/a/#", "$share/g/a/b"));
  EXPECT_FALSE(Covers("$share/g/a/#", "$share/h/a/b"));
  EXPECT_FALSE(Covers("$share/g/a/#", "a/b"));
  EXPECT_TRUE(Covers("a/#", "$share/g/a/b"));
  EXPECT_FALSE(SubscriptionQuery::Problem("$share/#", ""));
  EXPECT_TRUE(Covers("$share/#", "$share/g/$SYS/#"));
  EXPECT_FALSE(Covers("$share/#", "a/b"));
}

TEST(SubscriptionQuery, ProblemsNameTheParameter) {
  EXPECT_FALSE(SubscriptionQuery::Problem("a/#", "a/b"));
  EXPECT_TRUE(SubscriptionQuery::Problem("a#", "")->starts_with("filter: "));
  EXPECT_TRUE(SubscriptionQuery::Problem("", "a/+")->starts_with("topic: "));
}

}  // namespace
}  // namespace tern::admin
