#include "broker/bridge/topic_map.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace tern::bridge {
namespace {

class TopicMapTest : public ::testing::Test {
 protected:
  static constexpr auto kOut = config::BridgeDirection::kOut;
  static constexpr auto kIn = config::BridgeDirection::kIn;
  static constexpr auto kBoth = config::BridgeDirection::kBoth;

  static TopicMap MakeMap(const std::vector<config::BridgeTopic>& rules) { return TopicMap(rules); }

  std::string buffer;
};

TEST_F(TopicMapTest, RulesApplyOnlyInTheirDirection) {
  const TopicMap map = MakeMap({{"up/#", kOut}, {"down/+", kIn}, {"chat", kBoth}});
  EXPECT_EQ(map.ToRemote("up/a", buffer), "up/a");
  EXPECT_EQ(map.ToLocal("up/a", buffer), std::nullopt);
  EXPECT_EQ(map.ToLocal("down/a", buffer), "down/a");
  EXPECT_EQ(map.ToRemote("down/a", buffer), std::nullopt);
  EXPECT_EQ(map.ToLocal("down/a/b", buffer), std::nullopt);
  EXPECT_EQ(map.ToRemote("chat", buffer), "chat");
  EXPECT_EQ(map.ToLocal("chat", buffer), "chat");
  EXPECT_EQ(MakeMap({}).ToRemote("a", buffer), std::nullopt);
}

TEST_F(TopicMapTest, PrefixesAreSwappedAsPlainText) {
  const TopicMap map = MakeMap({{"s/#", kBoth, 0, "here/", "there/7/"},
                                {"temp", kBoth, 0, "in-", "out-"},
                                {"add/#", kBoth, 0, "", "r/"}});
  EXPECT_EQ(map.ToRemote("here/s/a", buffer), "there/7/s/a");
  EXPECT_EQ(map.ToLocal("there/7/s", buffer), "here/s");
  EXPECT_EQ(map.ToRemote("s/a", buffer), std::nullopt);
  EXPECT_EQ(map.ToRemote("in-temp", buffer), "out-temp");
  EXPECT_EQ(map.ToRemote("add/a", buffer), "r/add/a");
  EXPECT_EQ(map.ToLocal("r/add/a", buffer), "add/a");
}

TEST_F(TopicMapTest, DeliveriesOfRemoteQueuesAndStreamsKeepTheirTopics) {
  const TopicMap map = MakeMap({{"heat/#", kIn, 1, "past/", "$stream/log@-1h/plant/"},
                                {"$queue/jobs", kIn, 1, "todo/"},
                                {"news", kIn}});
  EXPECT_EQ(map.ToLocal("plant/heat/7", buffer), "past/heat/7");
  EXPECT_EQ(map.ToLocal("resize/1", buffer), "todo/resize/1");
  EXPECT_EQ(map.ToLocal("news", buffer), "news");
  EXPECT_EQ(map.ToLocal("$queue/jobs", buffer), "todo/$queue/jobs");
  EXPECT_EQ(map.RemoteFilters().size(), 3U);
  EXPECT_EQ(MakeMap({{"$queue/jobs/a/#", kIn}, {"$queue/#", kIn}}).ToLocal("b", buffer),
            std::nullopt);
}

TEST_F(TopicMapTest, AnEmptyFilterMapsOneTopic) {
  const TopicMap map = MakeMap({{"", kBoth, 0, "shadow", "$aws/things/7/shadow"}});
  EXPECT_EQ(map.ToRemote("shadow", buffer), "$aws/things/7/shadow");
  EXPECT_EQ(map.ToLocal("$aws/things/7/shadow", buffer), "shadow");
  EXPECT_EQ(map.ToRemote("shadow/a", buffer), std::nullopt);
}

TEST_F(TopicMapTest, TheFirstMatchingRuleWithAPrefixWins) {
  const TopicMap map = MakeMap({{"#", kOut},
                                {"a/#", kIn, 0, "", "incoming/"},
                                {"a/b", kOut, 0, "", "first/"},
                                {"a/#", kOut, 0, "", "second/"}});
  EXPECT_EQ(map.ToRemote("a/b", buffer), "first/a/b");
  EXPECT_EQ(map.ToRemote("a/c", buffer), "second/a/c");
  EXPECT_EQ(map.ToRemote("b", buffer), "b");
}

TEST_F(TopicMapTest, ATopicWithoutThePrefixOnlyGetsTheOther) {
  const TopicMap map = MakeMap({{"#", kBoth, 0, "l/", "r/"}, {"#", kBoth}});
  EXPECT_EQ(map.ToRemote("l", buffer), "r/l");
  EXPECT_EQ(map.ToLocal("r", buffer), "l/r");
  EXPECT_EQ(map.ToRemote("l/", buffer), "r/");
}

TEST_F(TopicMapTest, AShareNameIsPartOfTheSubscriptionAndOfNoTopic) {
  const TopicMap map = MakeMap({{"$share/g/a/#", kIn},
                                {"b/#", kBoth, 0, "l/", "$share/g/r/"},
                                {"$share/h/c", kOut, 0, "", "r/"}});
  EXPECT_EQ(map.RemoteFilters(), (std::vector<Filter>{{"$share/g/a/#"}, {"$share/g/r/b/#"}}));
  EXPECT_EQ(map.LocalFilters(), (std::vector<Filter>{{"l/b/#"}, {"$share/h/c"}}));
  EXPECT_EQ(map.ToLocal("a/1", buffer), "a/1");
  EXPECT_EQ(map.ToLocal("r/b/1", buffer), "l/b/1");
  EXPECT_EQ(map.ToRemote("l/b/1", buffer), "r/b/1");
  EXPECT_EQ(map.ToRemote("c", buffer), "r/c");
}

TEST_F(TopicMapTest, AnEmptyOrOversizedResultIsDropped) {
  const TopicMap map = MakeMap({{"#", kBoth, 0, "", "r/"}});
  EXPECT_EQ(map.ToLocal("r/", buffer), std::nullopt);
  EXPECT_EQ(map.ToRemote(std::string(65'533, 'a'), buffer).value_or("").size(), 65'535U);
  EXPECT_EQ(map.ToRemote(std::string(65'534, 'a'), buffer), std::nullopt);
}

TEST_F(TopicMapTest, DollarTopicsLeaveOnlyByNameAndNeverEnter) {
  const TopicMap map = MakeMap({{"#", kBoth, 0, "", "r/"}, {"$SYS/broker/#", kOut, 0, "", "r/"}});
  EXPECT_EQ(map.ToRemote("$SYS/other", buffer), std::nullopt);
  EXPECT_EQ(map.ToRemote("$SYS/broker/uptime", buffer), "r/$SYS/broker/uptime");
  EXPECT_EQ(map.ToLocal("r/$SYS/broker/uptime", buffer), std::nullopt);
  EXPECT_EQ(map.ToLocal("r/a/$b", buffer), "a/$b");
}

TEST_F(TopicMapTest, UnchangedTopicsAreNotCopiedAndTheBufferIsReused) {
  const TopicMap map =
      MakeMap({{"a", kOut}, {"#", kOut, 0, "b/", "b/"}, {"c/#", kOut, 0, "", "r/"}});
  for (const std::string_view topic : {"a", "b/x"}) {
    EXPECT_TRUE(map.ToRemote(topic, buffer).value_or("").data() == topic.data()) << topic;
  }
  EXPECT_EQ(buffer, "");
  const char* grown = map.ToRemote(std::string("c/").append(200, 'x'), buffer).value_or("").data();
  EXPECT_TRUE(grown == buffer.data());
  EXPECT_TRUE(map.ToRemote(std::string("c/").append(100, 'x'), buffer).value_or("").data() ==
              grown);
}

TEST_F(TopicMapTest, FiltersHavePrefixesAndMergeToTheHighestQos) {
  const TopicMap map = MakeMap({{"#", kBoth, 1, "l/", "r/"},
                                {"x", kOut, 0},
                                {"l/#", kOut, 2},
                                {"r/#", kIn, 0},
                                {"", kIn, 2, "one", "two"}});
  EXPECT_EQ(map.LocalFilters(),
            (std::vector<Filter>{{"l/#", mqtt::QoS::k2}, {"x", mqtt::QoS::k0}}));
  EXPECT_EQ(map.RemoteFilters(),
            (std::vector<Filter>{{"r/#", mqtt::QoS::k1}, {"two", mqtt::QoS::k2}}));
}

}  // namespace
}  // namespace tern::bridge
