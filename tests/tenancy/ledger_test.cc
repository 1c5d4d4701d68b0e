// The ledgers of three nodes, on virtual time and a network that delays, reorders and loses.

#include "broker/tenancy/usage/ledger.h"

#include <gtest/gtest.h>

#include <random>

namespace tern::tenancy {
namespace {

// Node n leads shard n.
class Ledgers : public testing::Test {
 protected:
  struct Node {
    std::unique_ptr<Ledger> ledger;  // null: dead
    std::uint64_t incarnation = 0;
    std::uint64_t coverage = 0;
    ShardUsage stored;
  };

  void Start(const Quotas& quotas) {
    tenant_.quotas = quotas;
    for (std::size_t node = 0; node < nodes_.size(); ++node) Restart(node);
    Pass(2000);
  }
  void Restart(std::size_t node) {
    nodes_[node] = {std::make_unique<Ledger>(3), ++revision_, WeighShard(node), {}};
    Define(node);
    UpdateNodes();
  }
  void Define(std::size_t node) {
    const Tenant* const row = &tenant_;
    At(node).SetTenants(++revision_, {&row, 1});
  }
  void UpdateNodes() {
    for (const Node& node : nodes_) {
      std::map<std::uint64_t, bool> peers;
      for (const Node& other : nodes_) {
        if (other.ledger != nullptr && &other != &node) peers[other.incarnation] = true;
      }
      if (node.ledger != nullptr) node.ledger->SetNodes(node.incarnation, peers, now_ms_);
    }
  }
  void Pass(std::uint64_t ms) {
    for (const std::uint64_t end_ms = now_ms_ + ms; now_ms_ < end_ms; ++now_ms_) {
      while (!tasks_.empty() && tasks_.begin()->first <= now_ms_) {
        tasks_.extract(tasks_.begin()).mapped()();
      }
      for (const Node& node : nodes_) {
        if (node.ledger == nullptr) continue;
        static_cast<void>(node.ledger->TakeUncounted());
        node.ledger->SetStored("acme", node.stored, node.coverage, 0, now_ms_);
        for (const auto& report : node.ledger->Poll(now_ms_)) Broadcast(report.second);
      }
    }
  }
  // Nodes must ignore what is not for them.
  void Broadcast(const std::vector<std::uint8_t>& bytes) {
    if (random_() % 100 < loss_percent_) return;
    RunSoon([this, bytes] {
      for (const Node& node : nodes_) {
        EXPECT_TRUE(node.ledger == nullptr || node.ledger->ReadReport(bytes, now_ms_));
      }
    });
  }
  void RunSoon(std::function<void()> task) {
    tasks_.emplace(now_ms_ + 1 + random_() % 4, std::move(task));
  }
  // Reserves and uses room, as a client does. Sessions go to the shard of the next node.
  void Ask(std::size_t node, Quota quota, std::uint32_t count = 1) {
    ++undecided_;
    const auto use = [=, this](Reservation room) {
      RunSoon([=, this] {
        const bool is_in_shard = quota == kSessions;
        if (is_in_shard) nodes_[(node + 1) % 3].stored.sessions += room.granted;
        At(node).Settle(*At(node).Find("acme"), quota, room.reserved,
                        is_in_shard ? 0 : room.granted, is_in_shard, now_ms_);
        granted_ += room.granted;
        --undecided_;
      });
    };
    if (const auto result = At(node).Reserve(*At(node).Find("acme"), quota, count, use, now_ms_)) {
      use(*result);
    }
  }
  std::uint64_t AwaitGranted() {
    for (int ms = 0; ms < 11'000 && undecided_ != 0; ++ms) Pass(1);
    EXPECT_EQ(undecided_, 0);
    return std::exchange(granted_, 0);
  }
  Ledger& At(std::size_t node) { return *nodes_[node].ledger; }

  std::array<Node, 3> nodes_;
  Tenant tenant_{"acme", 1};
  std::uint64_t now_ms_ = 1000;
  std::uint64_t loss_percent_ = 0;

 private:
  std::mt19937 random_{52};
  std::multimap<std::uint64_t, std::function<void()>> tasks_;
  std::uint64_t revision_ = 0;
  std::uint64_t granted_ = 0;
  int undecided_ = 0;
};

TEST_F(Ledgers, ABurstThroughAllNodesExceedsAQuotaByAtMostOnePercentAndOneEach) {
  loss_percent_ = 5;
  for (const std::uint64_t limit : {1U, 20U, 900U}) {
    Start({limit, limit, limit});
    for (const Quota quota : {kConnections, kSessions, kSubscriptions}) {
      for (std::size_t i = 0; i < 3 * limit; ++i)
        Ask(i % 3, quota, quota == kSubscriptions ? 7 : 1);
      const std::uint64_t granted = AwaitGranted();
      EXPECT_GE(granted, limit) << kQuotaKeys[quota];
      EXPECT_LE(granted, limit + limit / 100 + 3) << kQuotaKeys[quota];
    }
  }
}

TEST_F(Ledgers, OneNodeCanUseAWholeQuotaDespiteLoss) {
  loss_percent_ = 30;
  Start({.max_sessions = 20});
  for (int i = 0; i < 25; ++i) {
    Ask(0, kSessions);
    EXPECT_EQ(AwaitGranted(), i < 20 ? 1U : 0U) << i;
  }
  Pass(10'000);
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(At(node).Read("acme").sessions, 20U);
    EXPECT_EQ(At(node).Read("acme").totals[figure::kReserved + kSessions], 0U);
    EXPECT_EQ(At(node).next_due_ms(), UINT64_MAX) << "an idle tenant causes no work";
  }
}

TEST_F(Ledgers, ADeadNodeFreesItsConnectionsAndKeepsItsTraffic) {
  Start({.max_connections = 2});
  for (const std::size_t node : {1U, 2U}) Ask(node, kConnections);
  Figures traffic = {};
  traffic[figure::kReceived] = 7;
  At(2).Add(*At(2).Find("acme"), traffic, now_ms_);
  Pass(1000);
  EXPECT_EQ(AwaitGranted(), 2U);

  nodes_[2].ledger.reset();
  Ask(0, kConnections);
  Pass(3000);
  EXPECT_EQ(At(0).waiting().Value(), 1) << "old figures refuse nobody";
  UpdateNodes();
  EXPECT_EQ(AwaitGranted(), 1U);
  EXPECT_EQ(At(0).Read("acme").totals[figure::kReceived], 7U);

  Restart(2);
  Pass(100);
  EXPECT_EQ(At(2).Read("acme").connections, 2U);
}

TEST_F(Ledgers, AReservationDoesNotWaitForEver) {
  Start({.max_connections = 10});
  loss_percent_ = 100;
  for (int i = 0; i < 5; ++i) Ask(0, kConnections);
  EXPECT_EQ(AwaitGranted(), 1U);
}

TEST_F(Ledgers, FiguresAreSteadyWhileAShardHasTwoLeadersOrNone) {
  Start({.max_sessions = 6, .max_stored_bytes = 150});
  FullTenants full;
  const auto lead = [&](std::size_t node, std::uint64_t coverage, const ShardUsage& stored) {
    nodes_[node].coverage = coverage;
    nodes_[node].stored = stored;
    Pass(600);
    At(0).Refresh(full);
    return At(0).Read("acme").stored_bytes;
  };
  EXPECT_EQ(lead(2, WeighShard(2), {4, 0, 100}), 100U);
  EXPECT_EQ(lead(1, WeighShard(1) + WeighShard(2), {4, 0, 100}), 100U);
  EXPECT_FALSE(full.Contains("$tenant/acme/t"));
  EXPECT_EQ(lead(1, WeighShard(1), {}), 100U);
  EXPECT_EQ(lead(2, 0, {}), 100U);
  for (int i = 0; i < 5; ++i) Ask(0, kSessions);
  EXPECT_EQ(AwaitGranted(), 2U);
  EXPECT_EQ(lead(2, WeighShard(2), {4, 0, 150}), 150U);
  EXPECT_TRUE(full.Contains("$tenant/acme/t"));
  EXPECT_FALSE(full.Contains("$tenant/acme2/t"));
}

TEST_F(Ledgers, ANewTenantWithAnOldNameStartsEmpty) {
  Start({.max_connections = 5});
  for (const std::size_t node : {0U, 1U}) Ask(node, kConnections);
  EXPECT_EQ(AwaitGranted(), 2U);
  const auto deleted = At(0).Find("acme");
  ++tenant_.id;
  Define(0);
  At(0).Settle(*deleted, kConnections, 0, -1, false, now_ms_);
  Pass(1000);
  EXPECT_EQ(At(0).Read("acme").connections, 0U);
  At(0).SetTenants(1, {});
  EXPECT_NE(At(0).Find("acme"), nullptr) << "an older revision changes nothing";
}

TEST_F(Ledgers, NodesShareARateByTheirPublishers) {
  loss_percent_ = 5;
  for (const std::uint64_t rate : {10U, 5000U}) {
    for (const auto& publishers : {std::array{1U, 0U, 0U}, {1U, 1U, 1U}, {7U, 2U, 1U}}) {
      Start({.publish_rate = rate});
      std::array<Credit, 3> credits;
      std::array<std::uint64_t, 3> wake_ms = {};
      for (int ms = 0; ms < 10'000; ++ms, Pass(1)) {
        for (std::size_t node = 0; node < 3; ++node) {
          if (publishers[node] == 0 || now_ms_ < wake_ms[node]) continue;
          Tally& tally = *At(node).Find("acme");
          Credit& credit = credits[node];
          At(node).SetPaused(tally, credit, publishers[node], now_ms_);
          wake_ms[node] =
              now_ms_ + At(node).Draw(tally, credit, {credit.tokens[0] + 1, 0}, now_ms_);
        }
      }
      const auto due = static_cast<double>(10 * rate);
      double sum = 0;
      for (std::size_t node = 0; node < 3; ++node) {
        const auto drawn = static_cast<double>(credits[node].tokens[0]);
        const double share =
            due * publishers[node] / (publishers[0] + publishers[1] + publishers[2]);
        EXPECT_NEAR(drawn, share, 0.3 * share) << rate;
        sum += drawn;
      }
      EXPECT_NEAR(sum, due, 0.07 * due);
    }
  }
}

TEST_F(Ledgers, EveryNodeKnowsWhichRateABurstHasUsedUp) {
  Start({.publish_rate = 150, .publish_bytes_rate = 1'000'000});
  for (const auto& [bytes, rate] : {std::pair{10U, kMessageRate}, {100'000U, kByteRate}}) {
    Credit credit;
    while (At(0).Draw(*At(0).Find("acme"), credit, {1, bytes}, now_ms_) == 0) {
      credit.tokens = {credit.tokens[0] - 1, credit.tokens[1] - bytes};
    }
    Pass(2000);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(At(node).Read("acme").scarce_rate, rate);
  }
}

TEST(Ledger, AddsUpWhatEachLoopCounts) {
  Ledger ledger(2, /*loops=*/2);
  std::vector<std::uint32_t> woken;
  ledger.SetWake([&woken](std::uint32_t loop) { woken.push_back(loop); });
  ledger.SetNodes(1, {}, 1000);
  const Tenant tenant{"acme", 1};
  const Tenant* const row = &tenant;
  ledger.SetTenants(1, {&row, 1});
  EXPECT_EQ(woken, (std::vector<std::uint32_t>{0, 1}));
  for (const std::uint32_t loop : {0U, 1U}) {
    EXPECT_EQ(ledger.TakeUncounted(loop), std::vector<std::string>{"acme"});
    ledger.SetStored("acme", {3, 0, 100}, WeighShard(loop), 0, 1000, loop);
  }
  EXPECT_EQ(ledger.Read("acme").sessions, 6U);

  ledger.RecountAll(1);
  EXPECT_FALSE(ledger.HasUncounted(0));
  EXPECT_TRUE(ledger.HasUncounted(1));
  ledger.SetStored("acme", {1, 0, 20}, WeighShard(1), 0, 1000, 1);
  EXPECT_EQ(ledger.Read("acme").sessions, 4U);
  EXPECT_EQ(ledger.Read("acme").stored_bytes, 120U);
}

TEST_F(Ledgers, TheNewKindsOfStoredBytesCrossNodesOnlyAtFormat13AndEndWithTheirNode) {
  Start({});
  ASSERT_TRUE(At(1).AddText(*At(1).Find("acme"), 3000, 4000, now_ms_));
  Pass(2000);
  EXPECT_EQ(At(0).Read("acme").stored_bytes, 0U);
  At(1).UseFormat13();
  Pass(2000);
  EXPECT_EQ(At(0).Read("acme").stored_bytes, 3000U);
  EXPECT_FALSE(At(0).AddText(*At(0).Find("acme"), 1, 4000, now_ms_));
  Restart(1);
  Pass(2000);
  EXPECT_EQ(At(0).Read("acme").stored_bytes, 0U);
}

TEST(UsageReport, HasTheBytesOfItsFormat) {
  const std::vector<std::uint8_t> bytes = EncodeReport({3, 4, {{"a", 5, 6, 7, true, {0, 0, 9}}}});
  std::vector<std::uint8_t> expected;
  for (const auto& [width, value] : {std::pair{1U, 2},
                                     {8, 3},
                                     {8, 4},
                                     {4, 1},
                                     {2, 1},
                                     {1, 'a'},
                                     {8, 5},
                                     {8, 6},
                                     {8, 7},
                                     {3, 4},
                                     {1, 128},
                                     {8, 9}}) {
    expected.push_back(static_cast<std::uint8_t>(value));
    expected.resize(expected.size() + width - 1);
  }
  ASSERT_EQ(bytes, expected);
  EXPECT_EQ(EncodeReport(DecodeReport(bytes).value()), bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeReport(std::span(bytes).first(size)));
  }
  EXPECT_FALSE(DecodeReport(EncodeReport({3, 4, {{"a/b"}}})));
}

}  // namespace
}  // namespace tern::tenancy
