#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/admin/overview/node_problems.h"
#include "broker/admin/overview/problem_detector.h"
#include "broker/admin/overview/problem_kinds.h"
#include "broker/admin/overview/problem_log.h"
#include "broker/admin/overview/request_age.h"
#include "broker/session/observe/full_queues.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::int64_t kProblemEpoch = 1'800'000'000;

std::vector<std::string> NameProblems(
    const google::protobuf::RepeatedPtrField<v1::ProblemItem>& items) {
  std::vector<std::string> names;
  for (const v1::ProblemItem& item : items) {
    names.push_back(item.severity() + " " + item.kind() + " " + item.subject());
  }
  return names;
}

class NodeProblems : public ::testing::Test {
 protected:
  NodeProblems() {
    facts_.node = "a";
    facts_.now_s = kProblemEpoch;
  }
  [[nodiscard]] std::vector<std::string> Find() const {
    return NameProblems(FindNodeProblems(facts_).items());
  }
  void AddBridge(const std::string& state, const std::string& error) {
    v1::Bridge& bridge = facts_.bridges.emplace_back();
    bridge.set_name(state);
    bridge.set_state(state);
    bridge.set_last_error(error);
  }

  NodeFacts facts_;
};

TEST_F(NodeProblems, MemoryAndDisk) {
  EXPECT_THAT(Find(), IsEmpty());
  facts_.is_memory_high = true;
  EXPECT_THAT(Find(), ElementsAre("warning memory_high a"));
  facts_.is_memory_full = true;
  facts_.is_disk_full = true;
  EXPECT_THAT(Find(), ElementsAre("critical disk_full a", "critical memory_full a"));
}

TEST_F(NodeProblems, AGrowingCounterIsListedForAMinute) {
  CounterProblems counters;
  const auto check_after = [&](std::int64_t seconds) {
    facts_.now_s += seconds;
    v1::NodeFindings findings;
    counters.Check(facts_, findings);
    return NameProblems(findings.items());
  };
  AddBridge("connected", "");
  v1::BridgeTraffic::Drop& drop = *facts_.bridges[0].mutable_outgoing()->add_drops();
  drop.set_reason("loop");
  drop.set_count(1);
  facts_.drops = {{"no_subscriber", 5}, {"offline_qos0", 5}};
  EXPECT_THAT(check_after(0), IsEmpty());
  drop.set_reason("refused");
  facts_.drops["slow_subscriber"] = 1;
  facts_.discarded_snapshots = 1;
  EXPECT_THAT(check_after(5),
              ElementsAre("warning messages_dropped a", "warning under_replicated a",
                          "warning bridge_dropping connected"));
  drop.set_count(2);
  EXPECT_EQ(check_after(CounterProblems::kListedSeconds - 1).size(), 3U);
  EXPECT_THAT(check_after(1), ElementsAre("warning bridge_dropping connected"));
  EXPECT_THAT(check_after(CounterProblems::kListedSeconds), IsEmpty());
}

TEST_F(NodeProblems, ATenantJustBelowItsQuotaIsListedWhileItIsRejected) {
  CounterProblems counters;
  const auto check = [&](std::int64_t seconds, std::uint64_t rejections) {
    facts_.now_s += seconds;
    facts_.quota_rejections["acme"][tenancy::kStoredBytes] = rejections;
    v1::NodeFindings findings;
    counters.Check(facts_, findings);
    return NameProblems(findings.items());
  };
  EXPECT_THAT(check(0, 7), IsEmpty());
  EXPECT_THAT(check(5, 8), ElementsAre("warning tenant_full acme"));
  EXPECT_THAT(check(CounterProblems::kListedSeconds, 8), IsEmpty());
  facts_.full_tenants["acme"] = "max_stored_bytes";
  EXPECT_THAT(check(5, 9), IsEmpty()) << "FindNodeProblems lists it";
}

TEST_F(NodeProblems, ATenantThatReachedAQuotaBetweenTwoChecksIsListedForAMinute) {
  for (const auto quota : {tenancy::kConnections, tenancy::kMessageRate, tenancy::kByteRate}) {
    CounterProblems counters;
    facts_.quota_rejections["acme"] = {};
    facts_.tenants_at_quota.clear();
    const auto check = [&](std::int64_t seconds, std::uint64_t rejections) {
      facts_.now_s += seconds;
      facts_.quota_rejections["acme"][quota] = rejections;
      v1::NodeFindings findings;
      counters.Check(facts_, findings);
      return findings;
    };
    EXPECT_THAT(check(0, 0).items(), IsEmpty());
    const v1::NodeFindings findings = check(10, 3);
    ASSERT_THAT(NameProblems(findings.items()), ElementsAre("warning tenant_at_quota acme"));
    EXPECT_THAT(findings.ShortDebugString(),
                testing::HasSubstr(std::string(tenancy::kQuotaKeys[quota])));
    EXPECT_THAT(check(CounterProblems::kListedSeconds, 3).items(), IsEmpty());
    facts_.tenants_at_quota["acme"] = tenancy::kQuotaKeys[quota];
    EXPECT_THAT(check(10, 4).items(), IsEmpty()) << "FindNodeProblems lists it";
  }
}

TEST_F(NodeProblems, AQuotaThatStaysReachedHidesNoBurstAtAnother) {
  CounterProblems counters;
  facts_.tenants_at_quota["acme"] = "max_sessions (1 of 1)";
  facts_.quota_rejections["acme"] = {};
  v1::NodeFindings findings;
  counters.Check(facts_, findings);
  facts_.quota_rejections["acme"] = {0, 1, 6, 149, 0, 0};
  findings = FindNodeProblems(facts_);
  counters.Check(facts_, findings);
  ASSERT_THAT(NameProblems(findings.items()), ElementsAre("warning tenant_at_quota acme"));
  EXPECT_EQ(findings.items(0).message(),
            "the tenant has reached max_sessions (1 of 1); it was also rejected at "
            "max_subscriptions, slowed down at publish_rate in the last minute");
}

TEST_F(NodeProblems, RefusedFilesAreListedUntilTheyLoad) {
  facts_.has_refused_files = true;
  EXPECT_THAT(Find(), ElementsAre("warning reload_refused a"));
  facts_.has_refused_files = false;
  EXPECT_THAT(Find(), IsEmpty());
}

TEST_F(NodeProblems, FullTenantsAreListedUpToALimit) {
  facts_.full_tenants["acme"] = "max_stored_bytes";
  EXPECT_THAT(Find(), ElementsAre("warning tenant_full acme"));
  for (int i = 0; i < 1000; ++i) facts_.full_tenants[std::to_string(i)] = "max_stored_bytes";
  EXPECT_EQ(Find().size(), 20U);
}

TEST_F(NodeProblems, AnOpenBreakerAndADifferingBridge) {
  facts_.is_auth_breaker_open = true;
  AddBridge("standby", "");
  facts_.bridges[0].add_differs_on("a");
  EXPECT_THAT(Find(), ElementsAre("critical auth_unavailable a",
                                  "warning bridge_definitions_differ standby"));
}

TEST_F(NodeProblems, TheExpiringFilesOfASubjectAreOneProblem) {
  facts_.invalid_tls_listeners = {"l"};
  facts_.expiring = {{"listener", "l", "one", true},
                     {"listener", "l", "two", false},
                     {"bridge", "up", "three", false}};
  EXPECT_THAT(Find(), ElementsAre("warning tls_files_invalid l", "warning certificate_expiring up",
                                  "critical certificate_expiring l"));
  EXPECT_THAT(FindNodeProblems(facts_).items(2).message(), HasSubstr("node a, one; two"));
}

TEST_F(NodeProblems, StuckRequestsAreListedByTheNodeThatOwesTheResponse) {
  facts_.waits = {
      {30, "b", "shard 1"}, {20, "", "shard 2"}, {11, "b", "shard 3"}, {10, "c", "shard 4"}};
  EXPECT_THAT(Find(), ElementsAre("critical store_stuck a", "critical store_stuck b"));
  EXPECT_EQ(FindNodeProblems(facts_).items(1).message(),
            "node a has waited 30 s for shard 1; 11 s for shard 3");
}

TEST_F(NodeProblems, ANodeThatIsCutOffListsOnlyItsOwnThreadAsStuck) {
  facts_.has_lease = false;
  facts_.broken_links = {"b"};
  facts_.waits = {{30, "b", "shard 1"}, {20, "", "shard 2"}, {11, "", "its thread", true}};
  EXPECT_THAT(Find(), ElementsAre("critical store_stuck a"));
  EXPECT_EQ(FindNodeProblems(facts_).items(0).message(), "node a has waited 11 s for its thread");
}

TEST(OldestRequestAge, FollowsAQueueThatMovesLagsAndStalls) {
  RequestAge age;
  std::uint64_t now = 1;  // One request is made each second.
  const auto sample = [&](std::uint64_t oldest) {
    return age.Update(oldest, now + 1, static_cast<double>(now));
  };
  for (; now <= 100; ++now) EXPECT_EQ(sample(now), 0);
  for (; now < 300; ++now) EXPECT_EQ(sample(100), static_cast<double>(now - 100));
  for (; now < 1000; ++now) EXPECT_NEAR(sample(now - 200), 193, 7);
  EXPECT_EQ(sample(now + 1), 0);
}

TEST_F(NodeProblems, ABridgeThatIsLeftToOtherNodesIsNoProblem) {
  AddBridge("connected", "an earlier error");
  AddBridge("standby", "");
  AddBridge("blocked", "this node is drained");
  EXPECT_THAT(Find(), IsEmpty());
  AddBridge("blocked", "its user is disabled");
  AddBridge("connecting", "");
  EXPECT_THAT(Find(), ElementsAre("warning bridge_disconnected blocked",
                                  "warning bridge_disconnected connecting"));
}

TEST_F(NodeProblems, BridgeQueues) {
  facts_.bridge_queues.push_back({"up", {}});
  v1::BridgeQueue& queue = facts_.bridge_queues.back().queue;
  queue.set_max_bytes(100);
  queue.set_bytes(80);
  queue.set_age_s(900);
  EXPECT_THAT(Find(), IsEmpty());
  queue.set_bytes(81);
  queue.set_age_s(901);
  EXPECT_THAT(Find(), ElementsAre("critical bridge_queue_full up", "warning bridge_queue_old up"));
}

TEST(FullQueueList, IsBoundedKeepsItsClientsAndForgetsThem) {
  using session::FullQueues;
  FullQueues queues;
  const std::string start(FullQueues::kIdBytesMax - 1, 'a');
  queues.Note(start + "\xC3\xA4", 0);
  EXPECT_THAT(queues.Read(0).client_ids, ElementsAre(start));
  for (int i = 0; i < 100; ++i) queues.Note(std::to_string(i), 0);
  EXPECT_EQ(queues.Read(0).client_ids.size(), FullQueues::kClientsMax);
  EXPECT_TRUE(queues.Read(0).has_more);
  queues.Note("0", 1);
  EXPECT_THAT(queues.Read(FullQueues::kMemoryMs).client_ids, ElementsAre("0"));
  EXPECT_FALSE(queues.Read(FullQueues::kMemoryMs).has_more);
}

// Three healthy nodes, as node a sees them.
class ClusterProblems : public ::testing::Test {
 protected:
  ClusterProblems() {
    overview_.set_node("a");
    overview_.set_shards(4);
    overview_.set_shards_without_leader(0);
    for (const char* const name : {"a", "b", "c"}) {
      v1::OverviewNode& row = *overview_.add_nodes();
      row.set_node(name);
      row.set_duty("full");
      row.set_replicas(4);
      SetState(overview_.nodes_size() - 1, "up");
    }
  }
  v1::OverviewNode& Row(int node) { return *overview_.mutable_nodes(node); }
  void SetState(int node, const std::string& state) {
    Row(node).set_state(state);
    Row(node).clear_report();
    if (state != "up") return;
    Row(node).mutable_report()->set_serving(true);
  }
  void Report(int node, const ProblemKind& kind, const std::string& subject) {
    *Row(node).mutable_report()->mutable_findings()->add_items() =
        MakeProblem(kind, subject, "text", Row(node).node());
  }
  std::vector<std::string> CheckAfter(std::int64_t seconds) {
    log_.Update(detector_.CheckCluster(overview_, under_replicated_, excluded_), now_s_ += seconds);
    return NameProblems(Read().problems());
  }
  [[nodiscard]] v1::ListProblemsResponse Read() const {
    v1::ListProblemsResponse response;
    log_.Read(response);
    return response;
  }
  // Returns what the node knew before.
  v1::ListProblemsResponse Restart() {
    v1::ListProblemsResponse before = Read();
    log_ = {};
    detector_ = {};
    return before;
  }

  v1::GetOverviewResponse overview_;
  std::uint64_t under_replicated_ = 0;
  std::int64_t now_s_ = kProblemEpoch;
  ProblemDetector::Excluded excluded_;
  ProblemDetector detector_;
  ProblemLog log_;
};

TEST_F(ClusterProblems, TheNewShardOfASplitIsNotCountedBeforeItServes) {
  overview_.set_shards(20);
  under_replicated_ = 21;
  CheckAfter(0);
  ASSERT_THAT(CheckAfter(3600), ElementsAre("warning under_replicated "));
  EXPECT_THAT(Read().problems(0).message(), testing::StartsWith("20 of 20 shards"));
}

TEST_F(ClusterProblems, ThePausesOfASplitAreAnOutageOnlyIfOneOfThemLasts) {
  overview_.set_target_shards(32);
  overview_.set_shards_without_leader(1);
  for (std::uint32_t shards = 16; shards < 24; ++shards) {
    overview_.set_shards(shards);
    EXPECT_THAT(CheckAfter(5), IsEmpty());
  }
  CheckAfter(5);
  ASSERT_THAT(CheckAfter(15), ElementsAre("critical shards_without_leader "));
  EXPECT_THAT(Read().problems(0).message(), testing::HasSubstr("no leader during a split"));
}

TEST_F(ClusterProblems, ANodeIsDownUntilItServesAgainAndIsRememberedForADay) {
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  SetState(2, "down");
  under_replicated_ = 4;
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical node_down c", "warning under_replicated "));
  SetState(2, "joining");
  EXPECT_EQ(CheckAfter(5).size(), 2U);
  SetState(2, "up");
  under_replicated_ = 0;
  EXPECT_THAT(CheckAfter(5), IsEmpty());
  ASSERT_EQ(Read().resolved_size(), 2);
  EXPECT_EQ(Read().resolved(0).since().seconds(), kProblemEpoch + 5);
  EXPECT_EQ(Read().resolved(0).until().seconds(), kProblemEpoch + 15);
  CheckAfter(ProblemLog::kSpanSeconds - 1);
  EXPECT_EQ(Read().resolved_size(), 2);
  CheckAfter(1);
  EXPECT_EQ(Read().resolved_size(), 0);
}

TEST_F(ClusterProblems, ARestartBetweenTwoSamplesIsRemembered) {
  Row(2).mutable_report()->set_uptime_s(100);
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  Row(2).mutable_report()->set_uptime_s(2);
  EXPECT_THAT(CheckAfter(5), IsEmpty()) << "it is up again";
  EXPECT_THAT(NameProblems(Read().resolved()), ElementsAre("critical node_down c"));
}

TEST_F(ClusterProblems, NodesGetAMinuteToStart) {
  SetState(1, "joining");
  SetState(2, "down");
  under_replicated_ = 4;
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  EXPECT_THAT(CheckAfter(59), IsEmpty());
  SetState(1, "up");
  EXPECT_THAT(CheckAfter(1), ElementsAre("critical node_down c", "warning under_replicated "));
  EXPECT_EQ(Read().problems(0).since().seconds(), kProblemEpoch);
  EXPECT_EQ(Read().resolved_size(), 0);
}

TEST_F(ClusterProblems, ADrainAndALeaveAreNoProblems) {
  CheckAfter(0);
  Row(1).set_duty("draining");
  Row(2).set_duty("leaving");
  overview_.set_shards_without_leader(1);
  under_replicated_ = 4;
  CheckAfter(1);
  overview_.set_shards_without_leader(0);
  SetState(2, "down");
  EXPECT_THAT(CheckAfter(600), IsEmpty());
  overview_.mutable_nodes()->RemoveLast();
  under_replicated_ = 0;
  EXPECT_THAT(CheckAfter(600), IsEmpty());
  EXPECT_EQ(Read().resolved_size(), 0);
}

TEST_F(ClusterProblems, AnArbiterServesNobody) {
  CheckAfter(0);
  Row(0).set_role("arbiter");
  Row(1).set_duty("draining");
  Row(2).set_duty("draining");
  SetState(2, "down");
  EXPECT_THAT(CheckAfter(1), ElementsAre("critical no_serving_node ", "warning node_down c"));
}

TEST_F(ClusterProblems, TransientStatesCountOnlyIfTheyLast) {
  CheckAfter(0);
  SetState(1, "unreachable");
  Row(2).mutable_report()->set_serving(false);
  overview_.set_shards_without_leader(2);
  EXPECT_THAT(CheckAfter(1), IsEmpty());
  EXPECT_THAT(CheckAfter(ProblemDetector::kTransientSeconds),
              ElementsAre("critical node_cut_off c", "critical node_unreachable b",
                          "critical shards_without_leader "));
}

TEST_F(ClusterProblems, TheProblemsOfADownNodeStayUntilItLeaves) {
  Report(2, problem::kDiskFull, "c");
  CheckAfter(0);
  SetState(2, "down");
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical disk_full c", "critical node_down c"));
  overview_.mutable_nodes()->RemoveLast();
  EXPECT_THAT(CheckAfter(5), IsEmpty());
}

TEST_F(ClusterProblems, ABridgesProblemOutlastsASampleThatItsNodeMisses) {
  *Row(2).mutable_report()->mutable_findings()->add_items() =
      MakeProblem(problem::kBridgeQueueFull, "up", "text");
  CheckAfter(0);
  SetState(2, "unreachable");
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical bridge_queue_full up"));
  SetState(2, "up");
  EXPECT_THAT(CheckAfter(5), IsEmpty());
}

TEST_F(ClusterProblems, WithoutAQuorumOnlyWhatIsKnownChanges) {
  Report(0, problem::kHookFailing, "own");
  Report(1, problem::kHookFailing, "other");
  CheckAfter(0);
  SetState(2, "down");
  CheckAfter(5);
  log_.Update(detector_.CheckLocalView({"a", false, "quorum is lost", {"b", "c"}, {}}), ++now_s_);
  EXPECT_THAT(NameProblems(Read().problems()),
              ElementsAre("critical node_down c", "critical node_unreachable b",
                          "critical quorum_lost ", "warning hook_failing other"));
}

TEST_F(ClusterProblems, ALinkIsBrokenOnlyWhileItsFarEndRuns) {
  CheckAfter(0);
  SetState(2, "down");
  Row(0).mutable_report()->mutable_findings()->add_broken_links("c");
  CheckAfter(5);
  EXPECT_THAT(CheckAfter(10), ElementsAre("critical node_down c"));
  Row(1).mutable_report()->mutable_findings()->add_reachable("c");
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical node_down c"));
  EXPECT_THAT(CheckAfter(10), ElementsAre("critical link_broken a,c", "critical node_down c"));
  SetState(1, "up");
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical node_down c"));
}

TEST_F(ClusterProblems, WhatOnlyTheDownNodeSeesIsListedWhileItResponds) {
  ProblemDetector::LocalView view{"c", false, "", {}, {}};
  view.findings.add_broken_links("b");
  *view.findings.add_items() = MakeProblem(problem::kStoreStuck, "c", "text", "c");
  CheckAfter(0);
  SetState(2, "down");
  for (const auto& each : ProblemDetector().CheckLocalView(view).findings)
    *excluded_["c"].add_problems() = each.item;
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical link_broken b,c", "critical node_down c",
                                         "critical store_stuck c"));
  excluded_.clear();
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical node_down c"));
}

TEST_F(ClusterProblems, FlappingIsOneEntry) {
  CheckAfter(0);
  for (int i = 0; i < 3; ++i) {
    SetState(2, "down");
    CheckAfter(ProblemLog::kFlapSeconds);
    SetState(2, "up");
    CheckAfter(5);
  }
  ASSERT_EQ(Read().resolved_size(), 1);
  EXPECT_EQ(Read().resolved(0).occurrences(), 3U);
  SetState(2, "down");
  CheckAfter(ProblemLog::kFlapSeconds + 1);
  EXPECT_EQ(Read().problems(0).since().seconds(), now_s_);
  EXPECT_EQ(Read().resolved_size(), 1);
}

TEST_F(ClusterProblems, AFloodOfOneKindEvictsNoOther) {
  Report(0, problem::kDiskFull, "a");
  for (int i = 0; i < 200; ++i) {
    CheckAfter(1);
    SetState(0, "up");
    Report(0, problem::kQueueFull, std::to_string(i));
  }
  ASSERT_EQ(Read().resolved_size(), ProblemLog::kResolvedPerKindMax + 1);
  EXPECT_EQ(Read().resolved(0).subject(), "197");
  EXPECT_EQ(Read().resolved().rbegin()->kind(), "disk_full");
}

TEST_F(ClusterProblems, ARestartedNodeTakesThePastFromOthersAndJudgesThePresentItself) {
  Report(2, problem::kDiskFull, "c");
  CheckAfter(0);
  SetState(1, "down");
  SetState(2, "down");
  CheckAfter(5);
  const v1::ListProblemsResponse other = Restart();
  SetState(1, "up");
  EXPECT_THAT(CheckAfter(1000), IsEmpty());
  log_.Import(other, now_s_);
  log_.Import(other, now_s_);
  EXPECT_THAT(CheckAfter(5), ElementsAre("critical disk_full c", "critical node_down c"));
  EXPECT_EQ(Read().problems(1).since().seconds(), kProblemEpoch + 5);
  EXPECT_EQ(Read().problems(1).occurrences(), 1U);
  EXPECT_THAT(NameProblems(Read().resolved()), ElementsAre("critical node_down b"));
}

TEST_F(ClusterProblems, AClockThatIsSetBackDuplicatesNothing) {
  Report(0, problem::kDiskFull, "a");
  CheckAfter(0);
  EXPECT_THAT(CheckAfter(-3600), ElementsAre("critical disk_full a"));
  EXPECT_EQ(Read().problems(0).since().seconds(), now_s_);
}

}  // namespace
}  // namespace tern::admin
