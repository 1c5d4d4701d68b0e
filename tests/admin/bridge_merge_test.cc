#include "broker/admin/handlers/bridge_merge.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace tern::admin {
namespace {

ternmq::admin::v1::Bridge MergeReports(const std::vector<std::string>& reports) {
  ternmq::admin::v1::Bridge merged;
  for (const std::string& text : reports) {
    ternmq::admin::v1::Bridge report;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &report)) << text;
    MergeBridge(report, merged);
  }
  return merged;
}

TEST(MergeBridge, TakesEachFieldFromTheNodeThatKnowsItInAnyOrder) {
  std::vector<std::string> reports{
      R"(name: "b" state: "connected" node: "n1" configured_on: "n1" rules {filter: "new"}
         connects: 1 outgoing {messages: 5 drops {reason: "loop" count: 1}})",
      R"(name: "b" state: "standby" last_error: "old" configured_on: "n2" differs_on: "n2"
         rules {filter: "old"} connects: 2 outgoing {messages: 7 drops {reason: "loop" count: 2}})",
      R"(name: "b" state: "unconfigured" queue {messages: 9} first_message {topic: "t"})"};
  do {
    const ternmq::admin::v1::Bridge merged = MergeReports(reports);
    EXPECT_EQ(merged.state(), "connected");
    EXPECT_EQ(merged.node(), "n1");
    EXPECT_EQ(merged.last_error(), "");
    ASSERT_EQ(merged.rules_size(), 1);
    EXPECT_EQ(merged.rules(0).filter(), "new");
    EXPECT_EQ(merged.queue().messages(), 9U);
    EXPECT_EQ(merged.first_message().topic(), "t");
    EXPECT_EQ(merged.connects(), 3U);
    EXPECT_EQ(merged.outgoing().messages(), 12U);
    ASSERT_EQ(merged.outgoing().drops_size(), 1);
    EXPECT_EQ(merged.outgoing().drops(0).count(), 3U);
    EXPECT_THAT(merged.configured_on(), testing::UnorderedElementsAre("n1", "n2"));
    EXPECT_THAT(merged.differs_on(), testing::ElementsAre("n2"));
  } while (std::ranges::next_permutation(reports).found);
}

TEST(MergeBridge, SaysWhyNoNodeMayRunIt) {
  const ternmq::admin::v1::Bridge merged = MergeReports(
      {R"(name: "b" state: "blocked" last_error: "why")", R"(name: "b" state: "unconfigured")"});
  EXPECT_EQ(merged.state(), "blocked");
  EXPECT_EQ(merged.last_error(), "why");
  EXPECT_FALSE(merged.has_queue());
}

}  // namespace
}  // namespace tern::admin
