#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/admin/explain/match_result.h"
#include "broker/admin/explain/near_miss.h"
#include "broker/admin/explain/summary.h"
#include "broker/mqtt/topic.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using session::Forecast;

TEST(FilterDifference, NamesTheMistakeAndRanksIt) {
  struct Case {
    const char* filter;
    const char* topic;
    const char* words;
    bool is_likely_mistake = true;
  };
  // By rising distance.
  const std::vector<Case> cases = {
      {"Plant/+/Heat", "plant/7/heat", "letter case"},
      {"/plant/#", "plant/7/heat", "the filter has a leading slash"},
      {"+/7/heat", "/plant/7/heat", "the topic has a leading slash"},
      {"plant/7/heat/", "plant/7/heat", "the filter has a trailing or doubled slash"},
      {"plant//7/#", "plant/7/heat", "the filter has a trailing or doubled slash"},
      {"plant/7/heat", "plant/7/heat/", "the topic has a trailing or doubled slash"},
      {"plant/7/heat ", "plant/7/heat", "white space"},
      {"#", "$SYS/broker/uptime", "begins with $"},
      {"plant/*", "plant/7/heat", "* is no wildcard"},
      {"plant/+", "plant/7/heat", "ends before the topic's level 3, 'heat'"},
      {"plant/heat", "plant/7/heat", "lacks the topic's level 2, '7'"},
      {"site/plant/+/heat", "plant/7/heat", "the topic lacks the filter's level 1, 'site'"},
      {"plant/8/#", "plant/7/heat", "level 2 is '8' in the filter and '7' in the topic", false},
      {"plant/+", "a", "later levels differ too", false},
      {"plant/8/cold", "plant/7/heat", "later levels differ too", false},
      {"plant/7/heat/a/b", "plant/7", "level 3 is 'heat' in the filter and missing", false},
  };
  std::uint32_t previous_rank = 0;
  for (const Case& each : cases) {
    SCOPED_TRACE(each.filter);
    ASSERT_FALSE(mqtt::Matches(each.filter, each.topic));
    const FilterDifference difference(each.filter, each.topic);
    EXPECT_NE(difference.Describe().find(each.words), std::string::npos) << difference.Describe();
    EXPECT_EQ(difference.is_likely_mistake(), each.is_likely_mistake);
    EXPECT_GE(difference.distance() / 100, previous_rank);
    previous_rank = difference.distance() / 100;
  }
}

class FakeSubscriber final : public MatchedSubscriber {
 public:
  FakeSubscriber(session::Forecast forecast, bool is_connected, bool may_read)
      : forecast_(forecast), is_connected_(is_connected), may_read_(may_read) {}

  [[nodiscard]] Facts GetFacts() const override { return {"user", is_connected_, true}; }
  [[nodiscard]] bool MayRead() const override { return may_read_; }
  [[nodiscard]] bool MayUseStream(std::string_view /*subscription*/) const override { return true; }
  void ExplainReadAccess(v1::Recipient& /*row*/) const override {}
  [[nodiscard]] session::Forecast Forecast(mqtt::QoS /*qos*/) const override { return forecast_; }

 private:
  const session::Forecast forecast_;
  const bool is_connected_;
  const bool may_read_;
};

class MatchOfTwoNodes : public ::testing::Test {
 protected:
  static v1::ExplainMessageRequest MakeQuery() {
    v1::ExplainMessageRequest query;
    query.set_topic("a/b");
    query.set_qos(1);
    query.set_limit(3);
    return query;
  }

  void Add(std::size_t node, const std::string& client_id, const std::vector<std::string>& filters,
           Forecast forecast, bool is_connected = true, bool may_read = true) {
    MatchResult& result = nodes_[node];
    for (const std::string& filter : filters) {
      result.AddSubscription(client_id, filter, mqtt::QoS::k2, false);
    }
    if (!result.EndSubscriptions(client_id)) return;
    result.EndClient(client_id, FakeSubscriber(forecast, is_connected, may_read));
  }

  [[nodiscard]] v1::ExplainMessageResponse Merge() const {
    MatchResult whole(MakeQuery());
    for (const MatchResult& node : nodes_) {
      v1::MatchTopicResponse part;
      node.WritePart(part);
      whole.Merge(part);
    }
    v1::ExplainMessageResponse response;
    whole.WriteWhole(response);
    return response;
  }

 private:
  std::vector<MatchResult> nodes_ = {MatchResult(MakeQuery()), MatchResult(MakeQuery())};
};

TEST_F(MatchOfTwoNodes, CountsEverybodyAndListsDropsAndBridgesFirst) {
  for (int i = 0; i < 50; ++i) Add(0, "c" + std::to_string(i), {"a/#", "+/b"}, Forecast::kSent);
  Add(0, "$bridge/up", {"#"}, Forecast::kSent);
  Add(1, "full", {"a/b"}, Forecast::kQueueFull);
  const v1::ExplainMessageResponse response = Merge();
  EXPECT_EQ(SummarizeMessage(response),
            "It would be sent to 51 subscribers and dropped for 1 subscriber.");
  ASSERT_EQ(response.recipients_size(), 3);
  EXPECT_EQ(response.recipients(0).reason(), "queue_full");
  EXPECT_EQ(response.recipients(1).client_id(), "$bridge/up");
  EXPECT_EQ(response.recipients(2).filters_size(), 2);
  EXPECT_EQ(response.recipients(2).qos(), 1U);
}

TEST_F(MatchOfTwoNodes, AListedGroupHasTheMembersOfAllNodes) {
  for (const char* name : {"e", "d", "c", "b"}) {
    Add(0, name, {std::string("$share/") + name + "/#"}, Forecast::kQueued, false);
  }
  Add(1, "denied", {"$share/a/#", "$share/b/#"}, Forecast::kSent, true, false);
  Add(1, "full", {"$share/c/#"}, Forecast::kQueueFull);
  const v1::ExplainMessageResponse response = Merge();
  EXPECT_TRUE(response.more_groups());
  std::vector<std::string> groups;
  for (const v1::MatchedGroup& group : response.groups()) {
    groups.push_back(group.filter() + " " + std::to_string(group.members()) + " " +
                     group.outcome() + " " + group.reason());
  }
  EXPECT_EQ(groups,
            (std::vector<std::string>{"$share/a/# 1 dropped not_authorized", "$share/b/# 2 queued ",
                                      "$share/c/# 2 dropped queue_full"}));
}

TEST_F(MatchOfTwoNodes, NearMissesAreTheLikelyMistakesOfClientsThatGetNothing) {
  for (int i = 0; i < 20; ++i) Add(0, "short" + std::to_string(i), {"a"}, Forecast::kSent);
  Add(0, "other", {"a/c"}, Forecast::kSent);
  Add(1, "slash", {"/a/b"}, Forecast::kSent);
  Add(1, "served", {"A/b", "a/B", "A/B", "A/+", "A/#", "a/b"}, Forecast::kSent);
  const v1::ExplainMessageResponse response = Merge();
  ASSERT_EQ(response.near_misses_size(), 5);
  EXPECT_EQ(response.near_misses(0).client_id(), "slash");
  EXPECT_EQ(response.near_misses(4).filter(), "a");
}

}  // namespace
}  // namespace tern::admin
