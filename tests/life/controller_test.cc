// The controller of a one-node cluster, on virtual time. The test plays the shard threads.
#include "cluster/life/controller.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "tests/group/nodes.h"

namespace tern::life {
namespace {

class ControllerLease : public testing::Test {
 protected:
  using Loops = std::vector<std::uint32_t>;
  static constexpr std::uint32_t kLoops = 3;

  static MemberOptions MakeMemberOptions() {
    MemberOptions options;
    options.name = "tern-1";
    options.record.cluster = directory::ClusterId{1};
    options.record.shards = kLoops;
    options.record.founders.push_back({options.name, {1}, options.name, {}});
    options.boot = {1, 1};
    options.replication_factor = 1;
    options.get_upgrade_step = [](const directory::Directory&) { return std::nullopt; };
    return options;
  }

  static group::ClusterOptions MakeClusterOptions() {
    group::ClusterOptions options;
    options.groups = 0;
    options.voters = 1;
    return options;
  }

  Controller::Environment MakeEnvironment() {
    Controller::Environment environment;
    environment.send = [](const auto&, const auto&) {};
    environment.on_lease = [this](std::uint64_t until_ms) { lease_until_ms_ = until_ms; };
    environment.wake_store = [this](std::uint32_t loop) {
      // A thread that is woken before it can see the lease goes back to sleep.
      if (HasLease()) woken_.push_back(loop);
    };
    environment.loops = kLoops;
    return environment;
  }

  void SetUp() override {
    cluster_.StartAll();
    group::GroupSetup setup;
    setup.config.group = directory::kGroup;
    setup.config.self = raft::ReplicaId(controller_.options().GetSelf().raw());
    setup.config.boot = {raft::BootNumber(1), 1};
    raft::Limits& limits = setup.config.limits;
    limits.proposed_bytes = limits.unstored_bytes = limits.append_bytes =
        cluster_.options().segment_bytes / 6;
    setup.founding = raft::FoundingMembership(std::vector{setup.config.self});
    setup.machine = controller_.MakeMachine();
    ASSERT_TRUE(host().Add(std::move(setup)).ok());
    controller_.Attach(host());
    ASSERT_TRUE(RunUntil([this] { return HasLease(); }));
    woken_.clear();
  }

  group::Host& host() { return cluster_.node(1).host(); }
  [[nodiscard]] bool HasLease() const { return lease_until_ms_ > now_ms_; }

  // Reads the view as an extra reader. The loops leave theirs unread, so no view wakes them.
  void ReportForLoops() {
    if (const std::optional<DirectoryView> view = controller_.views().Take(kLoops)) {
      report_.applied = view->applied;
      const directory::Node* const self =
          view->directory->nodes().Find(controller_.options().GetSelf());
      report_.incarnation = self != nullptr && self->Alive() ? self->incarnation : Incarnation(0);
      report_.is_up = self != nullptr && self->life == directory::Node::Life::kUp;
    }
    for (std::uint32_t loop = 0; loop < kLoops; ++loop) controller_.reports(loop).Put(report_);
  }

  // Time stands still while the journal writes.
  void TurnHost() {
    cluster_.node(1).Turn(now_ms_);
    while (host().Find(directory::kGroup)->AwaitsDisk()) {
      std::this_thread::yield();
      cluster_.node(1).Turn(now_ms_);
    }
  }

  bool RunUntil(const std::function<bool()>& holds) {
    for (int turn = 0; turn < 3000 && !holds(); ++turn) {
      now_ms_ += 10;
      TurnHost();
      ReportForLoops();
      controller_.Turn(now_ms_);
    }
    return holds();
  }

  std::uint64_t now_ms_ = 1;
  std::uint64_t lease_until_ms_ = 0;
  Loops woken_;
  StoreReport report_;
  Controller controller_{MakeMemberOptions(), MakeEnvironment()};
  group::Cluster cluster_{MakeClusterOptions()};
};

TEST_F(ControllerLease, WakesEveryShardThreadWhenItReturns) {
  now_ms_ = lease_until_ms_ + 1;
  controller_.Turn(now_ms_);
  ASSERT_EQ(lease_until_ms_, 0U);
  ASSERT_TRUE(RunUntil([this] { return HasLease(); }));
  EXPECT_EQ(woken_, (Loops{0, 1, 2}));
}

// The shard threads read the clock themselves, so they have seen the gap.
TEST_F(ControllerLease, WakesEveryShardThreadWhenItExpiredBetweenTwoTurns) {
  ASSERT_TRUE(RunUntil([this] { return controller_.metrics().pending_reads.Value() != 0; }));
  now_ms_ = lease_until_ms_ + 1;  // The renewal is granted in the next turn.
  ASSERT_FALSE(HasLease());
  ASSERT_TRUE(RunUntil([this] { return HasLease(); }));
  ASSERT_EQ(controller_.metrics().leases_lost.Value(), 0U);
  EXPECT_EQ(woken_, (Loops{0, 1, 2}));
}

TEST_F(ControllerLease, WakesNoShardThreadWhenItIsRenewedInTime) {
  const std::uint64_t first_ms = lease_until_ms_;
  ASSERT_TRUE(RunUntil([&] { return lease_until_ms_ > first_ms; }));
  EXPECT_EQ(woken_, Loops{});
}

}  // namespace
}  // namespace tern::life
