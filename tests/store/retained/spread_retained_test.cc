// Retained messages in several shards: where they are, merged scans, and the shared limits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/session/presence.h"
#include "broker/store/forward/shard_proxy.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/retained/retained_scanner.h"
#include "broker/store/retained/retained_usage_exchange.h"
#include "broker/store/retained/retained_view.h"

namespace tern::replica {
namespace {

mqtt::MessageView MakeRetainedView(std::string_view topic, std::string_view payload) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = AsBytes(payload);
  message.retain = true;
  return message;
}

TEST(ShardMap, AnOlderClusterKeepsItsRetainedMessagesInEveryThirdShard) {
  const ShardMap older{16, 3};
  EXPECT_EQ(older.CountRetainedShards(), 6U);
  for (int number = 0; number < 200; ++number) {
    const std::string topic = "t/" + std::to_string(number);
    EXPECT_EQ(older.ShardOfRetained(topic), 3 * ShardOf(topic, 6));
    EXPECT_EQ((ShardMap{16, 1}.ShardOfRetained(topic)), ShardOf(topic, 16));
  }
}

// A scanner with real proxies. Each shard's leader is a RetainedView that answers when told to.
class ScannedShards {
 public:
  static constexpr net::ConnectionHandle kReader{0, 1, 1};

  explicit ScannedShards(const ShardMap& layout)
      : layout_(layout),
        scanner_(
            NodeNumber(0),
            [this](std::uint32_t shard, request::ScanRetained&& scan) {
              shards_[shard]->proxy.Submit(std::move(scan));
            },
            results_) {
    for (std::uint32_t shard = 0; shard < layout.shards; ++shard) {
      shards_.push_back(std::make_unique<ScannedShard>(*this));
    }
  }

  void Put(const std::string& topic, const std::string& payload = "v") {
    for (RetainedView* view : {&whole_, &shards_[layout_.ShardOfRetained(topic)]->view}) {
      ASSERT_EQ(view->Show(MakeRetainedView(topic, payload), {}, 0), mqtt::Reason::kSuccess);
    }
  }
  // Of a single tree with all topics.
  [[nodiscard]] std::vector<std::string> ListExpected(std::string_view filter) const {
    std::vector<std::string> topics;
    for (const auto& message : whole_.Scan(filter, {}, 100'000, 0).messages) {
      topics.emplace_back(message->view().topic);
    }
    return topics;
  }
  void Scan(std::string_view filter, std::string_view cursor = {}, std::uint32_t count = 64) {
    scanner_.Scan(layout_, {kReader, 1, count, std::string(filter), std::string(cursor)});
  }
  // Last come, first served.
  void AnswerAll() {
    while (!requests_.empty()) {
      in_flight_max = std::max(in_flight_max, requests_.size());
      const auto [shard, scan] = std::move(requests_.back());
      requests_.pop_back();
      const auto page = shard->view.ScanBounded(scan.filter, scan.cursor, scan.count, 0);
      Event event{scan.connection, event::RetainedPage{scan.scan, page.messages, page.next}};
      if (shard->proxy.Accept(event)) results_.Submit(std::move(event));
    }
  }
  std::vector<std::string> ListAll(std::string_view filter, std::uint32_t count) {
    std::vector<std::string> topics;
    for (std::optional<std::string> cursor = ""; cursor; cursor = pages.back().next) {
      pages.clear();
      Scan(filter, *cursor, count);
      AnswerAll();
      if (pages.size() != 1) return {"not one page"};
      EXPECT_LE(pages.back().messages.size(), count);
      for (const auto& message : pages.back().messages) topics.emplace_back(message->view().topic);
    }
    return topics;
  }
  [[nodiscard]] RetainedScanner& scanner() { return scanner_; }

  std::vector<RetainedView::Page> pages;
  std::size_t requests = 0;
  std::size_t in_flight_max = 0;

 private:
  // Hands pages to the scanner, and keeps those that it returns.
  struct Results final : EventSink {
    explicit Results(ScannedShards& shards) : owner(shards) {}
    void Submit(Event&& event) override {
      const auto& page = std::get<event::RetainedPage>(event.body);
      if (owner.scanner_.TakePage(event.connection, page.scan, page.messages, page.next)) return;
      owner.pages.push_back({page.messages, page.next});
    }
    ScannedShards& owner;
  };
  struct ScannedShard final : ShardProxy::Transport {
    explicit ScannedShard(ScannedShards& shards)
        : owner(shards), proxy(NodeNumber(0), unused_events, shards.counters_) {
      proxy.SetLeader(this);
    }
    void Send(const Request& request) override {
      const auto* const scan = std::get_if<request::ScanRetained>(&request);
      if (scan == nullptr) return;
      owner.requests_.emplace_back(this, *scan);
      ++owner.requests;
    }
    ScannedShards& owner;
    std::vector<Event> unused_events;
    ShardProxy proxy;
    RetainedView view{{UINT32_MAX, UINT32_MAX}};
  };

  const ShardMap layout_;
  session::Counters counters_;
  Results results_{*this};
  RetainedScanner scanner_;
  std::deque<std::pair<ScannedShard*, request::ScanRetained>> requests_;
  std::vector<std::unique_ptr<ScannedShard>> shards_;
  RetainedView whole_{{UINT32_MAX, UINT32_MAX}};
};

TEST(RetainedScanner, ReturnsWhatOneTreeWouldInEveryLayout) {
  for (const ShardMap& layout :
       {ShardMap{1, 1}, ShardMap{3, 1}, ShardMap{16, 3}, ShardMap{1024, 1}}) {
    SCOPED_TRACE(layout.shards);
    ScannedShards shards(layout);
    // "!" is below "/" as a byte, and above it in the tree; the last suffix has bytes above 127.
    for (int number = 0; number < 30; ++number) {
      for (const char* suffix : {"", "/x", "!/x", "/", "\xC3\xA4/x"}) {
        shards.Put("a/" + std::to_string(number) + suffix);
      }
    }
    shards.Put("$dollar/x");
    for (const char* filter : {"#", "a/+/x", "a/7/#", "$#", "none/#"}) {
      EXPECT_EQ(shards.ListAll(filter, 64), shards.ListExpected(filter)) << filter;
    }
    EXPECT_EQ(shards.ListAll("a/7/#", 1), shards.ListExpected("a/7/#"));
    EXPECT_LE(shards.in_flight_max, RetainedScanner::kShardsInFlightMax);
    EXPECT_TRUE(shards.scanner().idle());
  }
}

TEST(RetainedScanner, AnExactFilterCostsOneRequest) {
  ScannedShards shards({16, 1});
  shards.Put("a/b");
  EXPECT_THAT(shards.ListAll("a/b", 64), testing::ElementsAre("a/b"));
  EXPECT_EQ(shards.requests, 1U);
}

TEST(RetainedScanner, AMergedPageIsBoundedInBytes_G9) {
  ScannedShards shards({16, 1});
  for (int number = 0; number < 24; ++number) {
    shards.Put("a/" + std::to_string(number), std::string(number == 5 ? 2'000'000 : 100'000, 'v'));
  }
  shards.Scan("#");
  shards.AnswerAll();
  EXPECT_THAT(shards.pages.at(0).messages.size(),
              testing::AllOf(testing::Ge(1U), testing::Le(10U)));
  EXPECT_EQ(shards.ListAll("#", 64), shards.ListExpected("#"));
}

TEST(RetainedScanner, AScanThatWasGivenUpIsNotAnswered) {
  ScannedShards shards({16, 1});
  shards.Put("a/1");
  shards.Put("b/1");
  shards.Scan("a/#");
  shards.Scan("b/#");
  shards.AnswerAll();
  ASSERT_EQ(shards.pages.size(), 1U);
  EXPECT_EQ(shards.pages[0].messages.at(0)->view().topic, "b/1");
  shards.Scan("a/#");
  shards.scanner().Cancel(ScannedShards::kReader);
  shards.AnswerAll();
  EXPECT_EQ(shards.pages.size(), 1U);
  EXPECT_TRUE(shards.scanner().idle());
}

// Three nodes, of which node n leads shard n.
class ReportingNodes {
 public:
  static constexpr ShardMap kLayout{3, 1};

  explicit ReportingNodes(RetainedLimits limits) {
    for (std::uint32_t shard = 0; shard < kLayout.shards; ++shard) {
      RetainedBudget& budget = budgets.emplace_back();
      exchanges.emplace_back(budget, life::ShardRange(kLayout.shards));
      budget.Configure(kLayout, limits);
      views.emplace_back(limits).ShareBudget(budget, shard);
      views.back().SetLed(true);
    }
  }
  bool Write(int number, const std::string& payload = "v", const std::string& prefix = "t/") {
    const std::string topic = prefix + std::to_string(number);
    RetainedView& view = views[kLayout.ShardOfRetained(topic)];
    const auto reason = view.Show(MakeRetainedView(topic, payload), {}, 0);
    view.UpdateBudget();
    return reason == mqtt::Reason::kSuccess;
  }
  void Report(std::uint64_t now_ms = 0) {
    for (RetainedUsageExchange& from : exchanges) {
      const std::vector<std::uint8_t> report = from.TakeReport(now_ms);
      if (report.empty()) continue;
      ++reports;
      for (RetainedUsageExchange& to : exchanges) EXPECT_TRUE(to.ReadReport(report));
    }
  }
  // Returns how many were admitted.
  int WriteMany(int count, bool with_reports, const std::string& payload = "v") {
    int admitted = 0;
    for (int number = 0; number < count; ++number) {
      admitted += Write(number, payload) ? 1 : 0;
      if (with_reports) Report();
    }
    return admitted;
  }

  std::deque<RetainedBudget> budgets;
  std::deque<RetainedUsageExchange> exchanges;
  std::deque<RetainedView> views;
  int reports = 0;
};

TEST(RetainedBudget, IsExactWhileReportsKeepUp_G9) {
  for (const int limit : {1, 10, 2000}) {
    ReportingNodes nodes({static_cast<std::uint64_t>(limit), UINT32_MAX});
    EXPECT_EQ(nodes.WriteMany(limit + 50, true), limit);
    EXPECT_LT(nodes.reports, 250) << "far from the limit, few changes are reported";
    EXPECT_TRUE(nodes.Write(0, "replaced"));
    EXPECT_TRUE(nodes.Write(0, ""));
    nodes.Report();
    EXPECT_TRUE(nodes.Write(-1)) << "a deletion makes room in every shard";
  }
}

TEST(RetainedBudget, BoundsABurstWithoutAnyReport_G9) {
  ReportingNodes by_count({2000, UINT32_MAX});
  EXPECT_THAT(by_count.WriteMany(9000, false),
              testing::AllOf(testing::Ge(2000), testing::Le(2350)));
  EXPECT_TRUE(by_count.Write(0, "w")) << "values can be replaced above the limit";

  const std::uint64_t cost = RetainedStore::CostOf(MakeRetainedView("t/1000", "v"));
  ReportingNodes by_bytes({UINT32_MAX, 2000 * cost});
  EXPECT_THAT(by_bytes.WriteMany(9000, false),
              testing::AllOf(testing::Ge(2000), testing::Le(2400)));
  by_bytes.Report();
  EXPECT_TRUE(by_bytes.Write(0, "w"));
  EXPECT_FALSE(by_bytes.Write(0, "larger"));
}

TEST(RetainedBudget, OneShardMayHoldAMessageOfMostOfTheLimit_G9) {
  ReportingNodes nodes({1000, 100'000});
  EXPECT_TRUE(nodes.Write(-1, std::string(80'000, 'v')));
  nodes.Report();
  EXPECT_EQ(nodes.WriteMany(30, true, std::string(4000, 'v')), 4);
}

TEST(RetainedBudget, PresenceTakesHalfOfTheTotal_G9) {
  ReportingNodes nodes({20, UINT32_MAX});
  for (int number = 0; number < 10; ++number) {
    EXPECT_TRUE(nodes.views[0].HasRoomForPresence());
    EXPECT_TRUE(nodes.Write(number, "v", std::string(session::kPresenceTopicPrefix)));
    nodes.Report();
  }
  for (const RetainedView& view : nodes.views) EXPECT_FALSE(view.HasRoomForPresence());
}

TEST(RetainedBudget, AShardCountsWhileItHasNoLeaderAndALostReportIsRepeated_G9) {
  ReportingNodes nodes({30, UINT32_MAX});
  EXPECT_EQ(nodes.WriteMany(30, false), 30);
  for (RetainedUsageExchange& exchange : nodes.exchanges) static_cast<void>(exchange.TakeReport(0));
  nodes.Report(999);
  EXPECT_TRUE(nodes.budgets[0].HasRoom(0, 1));
  nodes.Report(1000);
  EXPECT_FALSE(nodes.budgets[0].HasRoom(0, 1));
  nodes.views[1].SetLed(false);
  Slice slice(SIZE_MAX);
  ASSERT_TRUE(nodes.views[1].Clear(slice));
  nodes.views[1].UpdateBudget();
  nodes.Report(2000);
  for (const RetainedBudget& budget : nodes.budgets) EXPECT_FALSE(budget.HasRoom(0, 1));
}

TEST(RetainedUsageExchange, RejectsDamageAndIgnoresOtherLayouts) {
  ReportingNodes nodes({30, UINT32_MAX});
  nodes.WriteMany(30, false);
  std::vector<std::uint8_t> report = nodes.exchanges[1].TakeReport(0);
  RetainedUsageExchange& reader = nodes.exchanges[0];
  for (std::size_t size = 0; size < report.size(); ++size) {
    EXPECT_FALSE(reader.ReadReport(std::span(report).first(size)));
  }
  report[1] = 1;  // fewer shards than the number of the reported one
  EXPECT_FALSE(reader.ReadReport(report));
  report[1] = 16;
  EXPECT_TRUE(reader.ReadReport(report));
  EXPECT_EQ(nodes.budgets[0].GetUsage(1), RetainedUsage());
}

}  // namespace
}  // namespace tern::replica
