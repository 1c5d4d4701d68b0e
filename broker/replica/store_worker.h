// The thread that holds the session store: its loop, the leaders of the shards, the groups that
// replicate them, their publishers, and the ways to and from the reactors.
//
//   requests of the reactors -> StoreLeader -> proposals -> groups -> journal
//   journal has it -> groups apply -> StoreLeader -> answers and deliveries -> reactors
//
// all in the turns of one loop, so that whatever came in a turn shares one entry of each kind, one
// write and one batch of answers.
//
// Life: made by the composition root; AddReactor() for each reactor, Open(), then Start();
// RequestStop() and Join() after the reactors have ended, so that every End they sent is taken.
// Everything comes back where the last life of the node left it before the first client does.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/admission/disk_gauge.h"
#include "broker/admission/pressure.h"
#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/net/worker_loop.h"
#include "broker/replica/leader/shard_hosting.h"
#include "broker/replica/leader/store_leaders.h"
#include "broker/replica/office/cluster_store.h"
#include "broker/replica/office/standalone_store.h"
#include "broker/replica/store_link.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/limit_log.h"
#include "broker/session/outbox.h"
#include "broker/session/publisher.h"
#include "broker/session/sessions.h"

namespace tern::accounts {
class Replica;
}

namespace tern::replica {

class StoreWorker final : private net::TurnHook, private net::TimerOwner {
 public:
  struct Environment {
    routing::EpochDomain& epochs;
    routing::Index& index;
    const config::Mqtt& settings;
    std::uint64_t seed;  // of shared picks; secret
    net::LoopOptions loop = {};
    const ClusterEnvironment* cluster = nullptr;  // null: a cluster of one
    std::uint64_t queue_memory = config::Storage().queue_memory;
    std::size_t slice_items = kSliceItems;
    PacingOptions pacing = {};
    WorkerOptions workers = {};
    WallOffset wall_offset_ms = nullptr;
  };
  // Makes what hosts the groups of the shards, on this loop; with the way to other nodes, if there
  // are any.
  using MakeHosting =
      std::function<std::unique_ptr<ShardHosting>(net::Loop&, group::Transport* transport)>;

  StoreWorker(const Environment& environment, const MakeHosting& make_hosting);
  ~StoreWorker();
  StoreWorker(const StoreWorker&) = delete;
  StoreWorker& operator=(const StoreWorker&) = delete;

  // Before Open(); both outlive the worker. The loop must be woken when reclaim_bytes() changes.
  void WatchResources(admission::PressureGauge& memory, const admission::DiskGauge& disk) {
    memory_ = &memory;
    disk_ = &disk;
  }
  // What asks for the right to publish wills; before Start().
  void Guard(const auth::Gate::Environment& access);
  // New files that say who may do what; any thread.
  void UseAccess(std::shared_ptr<const auth::AccessSet> access);

  // Runs `accounts` in group 0; before Open(). A standalone node opens that group only if
  // `has_group`, and can add it later with AddAccountGroup(), on the loop.
  void HostAccounts(accounts::Replica& accounts, bool has_group);
  void AddAccountGroup();
  // On the loop: wills are checked against the newest accounts from now on.
  void RefreshAccounts();
  // On the loop, after Guard().
  [[nodiscard]] auth::Gate& gate() noexcept { return *gate_; }

  // Reactors in the order of their numbers.
  void AddReactor(session::Sessions& sessions);
  // After the reactors: a loop without subscribers that asks the store as they do, under the next
  // reactor's number.
  void AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox);

  // Brings the shards to where their last life left them. In a cluster of one it takes office in
  // all of them, too: after it every answer is true. May take a while. Throws what
  // ShardHosting::Add() throws.
  void Open();
  void Start();
  void RequestStop() { loop_.RequestStop(); }
  // Waits for the thread; then puts everything into the tables, so that the next start is quick.
  void Join();

  [[nodiscard]] net::Loop& loop() { return loop_; }
  // The loop of group 0.
  [[nodiscard]] net::Loop& accounts_loop() {
    return cluster_ != nullptr ? cluster_->control().loop() : loop_;
  }
  [[nodiscard]] RequestSink& store() { return node_store_.gate(); }
  [[nodiscard]] const ShardExecutor& executor() const { return node_store_.executor(); }
  [[nodiscard]] GroupCommit& group_commit() { return group_commit_; }
  [[nodiscard]] const StoreLeaders& leaders() const { return leaders_; }
  // Null in a cluster of one.
  [[nodiscard]] ClusterStore* cluster() { return cluster_.get(); }
  // On the loop: see ShardHost.
  void ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) {
    hosting_->ReadPage(shard, wanted, taker);
  }
  // On the loop: who is connected to this node with this identifier; nothing: nobody.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return node_store_.ConnectionOf(client_id);
  }
  [[nodiscard]] const session::Counters& counters() const { return counters_; }

 private:
  bool OnTurn(std::uint64_t now_ms) override;
  void BeforeInbox() override;
  void BeforeSleep() override { reader_.Offline(); }
  void AfterSleep() override;
  void Advance(std::uint64_t now_ms);
  void RunSets(std::uint64_t now_ms);
  // Returns true if it is due at once.
  [[nodiscard]] bool ScheduleNextTurn(std::uint64_t now_ms);
  void ApplyResourcePressure();
  void ReportMemoryUse();
  void StopControlLoop();
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  // Made at the first call, in order.
  [[nodiscard]] session::Publisher& GetPublisher(const Environment& environment, std::uint32_t set);
  [[nodiscard]] std::unique_ptr<StandaloneStore> MakeStandalone(const Environment& environment);
  [[nodiscard]] StoreLeaders::Sections MakeLeaders(const Environment& environment);

  net::WorkerLoop loop_;
  GroupCommit group_commit_;
  session::Counters counters_;
  session::LimitLog limit_log_;
  mqtt::FrameBuilder frames_;
  std::unique_ptr<auth::Gate> gate_;
  EventLink events_;
  session::Outbox outbox_;
  std::vector<std::unique_ptr<session::Publisher>> publishers_;  // by set
  const std::unique_ptr<ClusterStore> cluster_;                  // null: a cluster of one
  const std::unique_ptr<ShardHosting> hosting_;
  const std::unique_ptr<StandaloneStore> standalone_;  // null in a cluster
  NodeStore& node_store_;                              // one of the two
  StoreLeaders leaders_;
  const std::uint64_t queue_memory_;
  accounts::Replica* accounts_ = nullptr;
  admission::PressureGauge* memory_ = nullptr;  // null: resources are unlimited
  const admission::DiskGauge* disk_ = nullptr;
  std::uint64_t advanced_ms_ = 0;
  bool has_account_group_ = false;
  bool open_ = false;
  routing::EpochDomain::Reader reader_;
  net::Timer timer_;
};

}  // namespace tern::replica
