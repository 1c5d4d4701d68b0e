#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "broker/admin/overview/history.h"
#include "broker/admin/overview/history_point.h"
#include "broker/admin/overview/totals.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::array<double, 2> kTestAckBounds{0.1, 0.2};
constexpr std::int64_t kTestNowSeconds = 1'800'000'000;

// Adds a node with one client, and ten retained messages per shard that it leads.
v1::NodeReport& AddServingNode(v1::GetOverviewResponse& overview, const std::string& name,
                               std::initializer_list<std::uint32_t> led_shards) {
  overview.set_node("a");
  overview.set_shards(3);
  v1::OverviewNode& node = *overview.add_nodes();
  node.set_node(name);
  v1::NodeReport& report = *node.mutable_report();
  report.set_serving(true);
  report.set_uptime_s(100);
  for (const std::uint32_t shard : led_shards) report.add_led_shards(shard);
  report.mutable_share()->set_connections(1);
  report.mutable_share()->set_retained(10 * led_shards.size());
  return report;
}

v1::HistoryPoint MakeTestPoint(std::int64_t time_s, double connections, bool partial = false) {
  v1::HistoryPoint point;
  point.mutable_time()->set_seconds(time_s);
  point.set_connections(connections);
  point.set_partial(partial);
  return point;
}

TEST(OverviewTotals, AddsUpAllLeadersAndIgnoresANodeThatIsDown) {
  v1::GetOverviewResponse overview;
  AddServingNode(overview, "a", {1});
  AddServingNode(overview, "b", {0, 2});
  overview.add_nodes()->set_node("down");
  AddUpTotals(overview);
  EXPECT_FALSE(overview.partial());
  EXPECT_EQ(overview.totals().connections(), 2U);
  EXPECT_EQ(overview.totals().retained(), 30U);
  EXPECT_TRUE(overview.totals().has_queued());
}

TEST(OverviewTotals, StoreFiguresAreUnknownUnlessEachShardIsReportedOnce) {
  for (const std::uint32_t second : {0U, 4'000'000'000U}) {
    v1::GetOverviewResponse overview;
    AddServingNode(overview, "a", {0, 1});
    AddServingNode(overview, "b", {second});
    AddUpTotals(overview);
    EXPECT_TRUE(overview.partial());
    EXPECT_EQ(overview.shards_without_leader(), 1U);
    EXPECT_EQ(overview.totals().ShortDebugString(), "connections: 2 ephemeral_sessions: 0");
  }
  v1::GetOverviewResponse overview;
  AddServingNode(overview, "a", {0, 1, 2});
  AddServingNode(overview, "b", {2});
  AddUpTotals(overview);
  EXPECT_FALSE(overview.totals().has_retained());
}

TEST(OverviewTotals, AMissingNodeMakesClientFiguresUnknown) {
  v1::GetOverviewResponse overview;
  AddServingNode(overview, "a", {0, 1, 2});
  overview.add_missing()->set_node("b");
  AddUpTotals(overview);
  EXPECT_TRUE(overview.partial());
  EXPECT_EQ(overview.totals().ShortDebugString(),
            "durable_sessions: 0 retained: 30 retained_bytes: 0");
}

TEST(OverviewTotals, ShardsThatAMissingNodeMayLeadAreNotReportedAsLeaderless) {
  v1::GetOverviewResponse overview;
  AddServingNode(overview, "a", {0});
  overview.add_missing()->set_node("b");
  AddUpTotals(overview);
  EXPECT_FALSE(overview.has_shards_without_leader());
}

TEST(OverviewTotals, ANodeWithoutLeaseKnowsNothing) {
  v1::GetOverviewResponse overview;
  AddServingNode(overview, "a", {}).set_serving(false);
  AddServingNode(overview, "b", {0, 1, 2});
  AddUpTotals(overview);
  EXPECT_TRUE(overview.partial());
  EXPECT_EQ(overview.totals().ShortDebugString(), "");
}

TEST(HistoryPoint, HasRatesAndPercentilesOfAllNodesDuringTheStep) {
  v1::GetOverviewResponse before;
  for (const char* name : {"a", "b"}) {
    v1::NodeReport& report = AddServingNode(before, name, {});
    report.set_received(1000);
    report.add_drops()->set_reason("expired");
    report.mutable_drops(0)->set_count(7);
    for (const unsigned count : {500U, 0U, 0U}) report.add_ack_buckets(count);
  }
  v1::GetOverviewResponse now = before;
  v1::NodeReport& first = *now.mutable_nodes(0)->mutable_report();
  v1::NodeReport& second = *now.mutable_nodes(1)->mutable_report();
  first.set_received(1080);
  first.set_ack_buckets(0, 580);
  second.set_received(1020);
  second.set_ack_buckets(1, 18);
  second.set_ack_buckets(2, 2);
  second.add_drops()->set_reason("queue_full");
  second.mutable_drops(1)->set_count(5);

  const v1::HistoryPoint point = MakeHistoryPoint(before, now, 10, kTestAckBounds);
  EXPECT_FALSE(point.partial());
  EXPECT_DOUBLE_EQ(point.received_per_s(), 10);
  ASSERT_EQ(point.drops_size(), 1);
  EXPECT_EQ(point.drops(0).reason(), "queue_full");
  EXPECT_DOUBLE_EQ(point.drops(0).per_s(), 0.5);
  EXPECT_NEAR(point.ack_p50_s(), 0.1 * 50 / 80, 1e-9);
  EXPECT_NEAR(point.ack_p95_s(), 0.1 + 0.1 * 15 / 18, 1e-9);
  EXPECT_NEAR(point.ack_p99_s(), 0.2, 1e-9);
  EXPECT_FALSE(MakeHistoryPoint(now, now, 10, kTestAckBounds).has_ack_p50_s());
}

TEST(HistoryPoint, IsPartialWhenANodeRestartsDiesOrHasNoEarlierSample) {
  v1::GetOverviewResponse before;
  AddServingNode(before, "a", {});
  const v1::GetOverviewResponse alone = before;
  AddServingNode(before, "b", {}).set_received(1000);

  v1::GetOverviewResponse restarted = before;
  restarted.mutable_nodes(1)->mutable_report()->set_uptime_s(4);
  restarted.mutable_nodes(1)->mutable_report()->set_received(30);
  EXPECT_TRUE(MakeHistoryPoint(before, restarted, 10, kTestAckBounds).partial());
  EXPECT_DOUBLE_EQ(MakeHistoryPoint(before, restarted, 10, kTestAckBounds).received_per_s(), 3);
  EXPECT_FALSE(MakeHistoryPoint(alone, restarted, 10, kTestAckBounds).partial());

  EXPECT_TRUE(MakeHistoryPoint(before, alone, 10, kTestAckBounds).partial());
  const v1::HistoryPoint reappeared = MakeHistoryPoint(alone, before, 10, kTestAckBounds);
  EXPECT_TRUE(reappeared.partial());
  EXPECT_DOUBLE_EQ(reappeared.received_per_s(), 0);
  EXPECT_EQ(MakeHistoryPoint({}, before, 10, kTestAckBounds).ShortDebugString(), "partial: true");
}

TEST(History, ShowsGapsAndPrefersTheCompletePoint) {
  History history;
  history.Add(MakeTestPoint(kTestNowSeconds - 30, 1, /*partial=*/true), kTestNowSeconds);
  history.Add(MakeTestPoint(kTestNowSeconds - 30, 2), kTestNowSeconds);
  history.Add(MakeTestPoint(kTestNowSeconds - 30, 3), kTestNowSeconds);
  history.Add(MakeTestPoint(kTestNowSeconds - 10, 4), kTestNowSeconds);
  v1::GetHistoryResponse response;
  history.Read(kTestNowSeconds + 5, 40, response);
  ASSERT_EQ(response.points_size(), 3);
  EXPECT_DOUBLE_EQ(response.points(0).connections(), 2);
  EXPECT_EQ(response.points(1).ShortDebugString(), "time { seconds: 1799999980 } partial: true");
  EXPECT_DOUBLE_EQ(response.points(2).connections(), 4);
}

TEST(History, KeepsOneHourWhateverTheClocksSay) {
  History history;
  for (std::int64_t time_s = kTestNowSeconds - 7200; time_s <= kTestNowSeconds; time_s += 10) {
    history.Add(MakeTestPoint(time_s, 1), time_s);
  }
  for (const std::int64_t time_s : {INT64_MIN, kTestNowSeconds + 10, INT64_MAX}) {
    history.Add(MakeTestPoint(time_s, 1), kTestNowSeconds);
  }
  const auto count_samples = [&history](std::int64_t now_s) {
    v1::GetHistoryResponse response;
    history.Read(now_s, UINT32_MAX, response);
    int count = 0;
    for (const v1::HistoryPoint& point : response.points()) count += point.partial() ? 0 : 1;
    return count;
  };
  EXPECT_EQ(count_samples(kTestNowSeconds), 360);
  EXPECT_EQ(count_samples(kTestNowSeconds - 3600), 0);
  EXPECT_EQ(count_samples(kTestNowSeconds + 3600), 0);
}

}  // namespace
}  // namespace tern::admin
