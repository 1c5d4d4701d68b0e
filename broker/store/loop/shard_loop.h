// A shard thread: runs a Store and its shards' Raft groups in the turns of one loop.
//
//   requests from the reactors -> Store -> proposals -> Raft groups -> journal
//   journal has them -> Raft groups apply -> Store -> events -> reactors
//
// What arrives in one turn shares one write to the journal and one batch of events per reactor.
// ShardLoops makes, starts and stops it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/admission/disk_gauge.h"
#include "broker/admission/pressure.h"
#include "broker/auth/gate.h"
#include "broker/net/worker_loop.h"
#include "broker/routing/epoch.h"
#include "broker/session/observe/limit_log.h"
#include "broker/store/loop/event_link.h"
#include "broker/store/loop/group_commit.h"
#include "broker/store/loop/shard_capacity.h"
#include "broker/store/membership/cluster_membership.h"
#include "broker/store/store.h"

namespace tern::replica {

// What a reactor posts in one turn.
struct RequestBatch {
  std::uint64_t generation = 0;
  std::vector<RoutedRequest> requests;
  std::uint64_t dropped = 0;  // by its RequestGate
};

class ShardLoop final : private net::TurnHook, private net::TimerOwner {
 public:
  // The same for all loops of a node.
  struct Environment {
    routing::EpochDomain& epochs;
    routing::Index& index;
    const config::Mqtt& settings;
    std::uint32_t shards = 1;  // at bootstrap
    std::uint32_t loops = 1;   // fewer are made if there are fewer shards
    StoreOptions store = {};
    net::LoopOptions loop = {};
    PacingOptions pacing = {};
    const ClusterEnvironment* cluster = nullptr;          // null on a standalone node,
    directory::FormatVersion format = life::kUnderstood;  // which writes this format
    ShardCapacity capacity = {};
  };
  // Makes the host of a loop's Raft groups. `transport` is null on a standalone node.
  using MakeHosting =
      std::function<std::unique_ptr<ShardHosting>(net::Loop&, group::Transport* transport)>;
  using MakeMembership = std::function<std::unique_ptr<Membership>(net::Loop&)>;

  // The next loop of `shared`.
  ShardLoop(const Environment& environment, SharedState& shared,
            const MakeMembership& make_membership, const MakeHosting& make_hosting);
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  // Its ID is its number.
  [[nodiscard]] net::Loop& loop() { return loop_; }
  [[nodiscard]] GroupCommit& group_commit() { return group_commit_; }
  [[nodiscard]] const session::Counters& counters() const { return counters_; }

  // These are for use on the loop.
  void Receive(RequestBatch& batch);
  [[nodiscard]] Store& store() { return store_; }
  [[nodiscard]] const StoreView& view() const { return store_.view(); }
  [[nodiscard]] ShardHosting& hosting() { return *hosting_; }
  // After ShardLoops::Guard().
  [[nodiscard]] auth::Gate& gate() noexcept { return *gate_; }
  // Null on a standalone node.
  [[nodiscard]] ClusterMembership* cluster() {
    return dynamic_cast<ClusterMembership*>(membership_.get());
  }

 private:
  friend class ShardLoops;

  struct MemoryUse {
    std::int64_t backlog_bytes = 0;
    std::int64_t log_bytes = 0;
    std::int64_t log_backlogged = 0;
  };

  bool OnTurn(std::uint64_t now_ms) override;
  void BeforeInbox() override { group_commit_.pacer().SetTime(loop_.now_ns()); }
  void BeforeSleep() override { reader_.Offline(); }
  void AfterSleep() override;
  void OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) override {}

  void ApplyResourcePressure();
  void ReportMemoryUse();

  net::WorkerLoop loop_;
  GroupCommit group_commit_;
  session::Counters counters_;
  session::LimitLog limit_log_;
  std::unique_ptr<auth::Gate> gate_;
  EventLink events_;
  session::Outbox outbox_;
  const std::unique_ptr<Membership> membership_;
  const std::unique_ptr<ShardHosting> hosting_;
  Store store_;
  std::shared_ptr<const streams::Catalog> catalog_ = store_.node().catalog;  // as reactors know it
  admission::PressureGauge* memory_ = nullptr;  // null: resources are unlimited
  const admission::DiskGauge* disk_ = nullptr;
  MemoryUse reported_;
  routing::EpochDomain::Reader reader_;
  net::Timer timer_{*this};
};

}  // namespace tern::replica
