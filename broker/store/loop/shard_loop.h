// The store thread: runs the Store and the shards' Raft groups in the turns of one loop.
//
//   requests from the reactors -> Store -> proposals -> Raft groups -> journal
//   journal has them -> Raft groups apply -> Store -> events -> reactors
//
// What arrives in one turn shares one write to the journal and one batch of events per reactor.
//
// Use: AddReactor() for each reactor, Open(), Start(). RequestStop() and Join() after the reactors
// have ended, so that every End that they have sent is taken.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "broker/admission/disk_gauge.h"
#include "broker/admission/pressure.h"
#include "broker/auth/gate.h"
#include "broker/net/worker_loop.h"
#include "broker/routing/epoch.h"
#include "broker/session/limit_log.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/group_commit.h"
#include "broker/store/loop/store_link.h"
#include "broker/store/membership/cluster_membership.h"
#include "broker/store/store.h"

namespace tern::accounts {
class Replica;
}

namespace tern::replica {

class ShardLoop final : private net::TurnHook, private net::TimerOwner {
 public:
  struct Environment {
    routing::EpochDomain& epochs;
    routing::Index& index;
    const config::Mqtt& settings;
    StoreOptions store = {};
    net::LoopOptions loop = {};
    PacingOptions pacing = {};
    const ClusterEnvironment* cluster = nullptr;          // null on a standalone node,
    directory::FormatVersion format = life::kUnderstood;  // which writes this format
  };
  // Makes the host of the shards' Raft groups. `transport` is null on a standalone node.
  using MakeHosting =
      std::function<std::unique_ptr<ShardHosting>(net::Loop&, group::Transport* transport)>;

  ShardLoop(const Environment& environment, const MakeHosting& make_hosting);
  ~ShardLoop();
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  // Before Open(); both outlive this. The loop must be woken when reclaim_bytes() changes.
  void WatchResources(admission::PressureGauge& memory, const admission::DiskGauge& disk) {
    memory_ = &memory;
    disk_ = &disk;
  }
  // Checks the right to publish wills; before Start().
  void Guard(const auth::Gate::Environment& access);
  // New access rules; any thread.
  void UseAccess(std::shared_ptr<const auth::AccessSet> access);
  // Runs `accounts` in group 0; before Open(). A standalone node opens that group only if
  // `has_group`, and can add it later with AddAccountGroup(), on the loop.
  void HostAccounts(accounts::Replica& accounts, bool has_group);
  void AddAccountGroup() { AddGroupZero(/*has_accounts=*/true); }
  // On the loop: wills are checked against the newest accounts from now on.
  void RefreshAccounts();
  // On the loop, after Guard().
  [[nodiscard]] auth::Gate& gate() noexcept { return *gate_; }

  // Reactors in the order of their numbers.
  void AddReactor(session::Sessions& sessions);
  // After the reactors: a loop without subscribers that makes requests under the next number.
  void AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox);

  // Loads the shards. A standalone node serves all of them when this returns. Throws what
  // ShardHosting::Add() throws.
  void Open();
  // A second call does nothing.
  void Start();
  void RequestStop() { loop_.RequestStop(); }
  // Waits for the thread, and then writes a checkpoint so that the next start is quick.
  void Join();

  [[nodiscard]] net::Loop& loop() { return loop_; }
  // The loop of group 0.
  [[nodiscard]] net::Loop& accounts_loop() { return membership_->GetGroupZeroLoop(loop_); }
  [[nodiscard]] RequestSink& requests() { return store_.requests(); }
  [[nodiscard]] Store& store() { return store_; }
  [[nodiscard]] const StoreView& view() const { return store_.view(); }
  [[nodiscard]] GroupCommit& group_commit() { return group_commit_; }
  // Null on a standalone node.
  [[nodiscard]] ClusterMembership* cluster() { return cluster_; }
  [[nodiscard]] const session::Counters& counters() const { return counters_; }
  // On the loop: see ShardHost and Store.
  void ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) {
    hosting_->ReadPage(shard, wanted, taker);
  }
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return store_.ConnectionOf(client_id);
  }

 private:
  bool OnTurn(std::uint64_t now_ms) override;
  void BeforeInbox() override;
  void BeforeSleep() override { reader_.Offline(); }
  void AfterSleep() override;
  void OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) override {}

  [[nodiscard]] std::unique_ptr<Membership> MakeMembership(const Environment& environment);
  [[nodiscard]] StoreOptions MakeStoreOptions(const Environment& environment);
  void ApplyResourcePressure();
  void ReportMemoryUse();
  void AddGroupZero(bool has_accounts);

  net::WorkerLoop loop_;
  GroupCommit group_commit_;
  session::Counters counters_;
  session::LimitLog limit_log_;
  std::unique_ptr<auth::Gate> gate_;
  EventLink events_;
  session::Outbox outbox_;
  ClusterMembership* cluster_ = nullptr;  // is `membership_`
  const std::unique_ptr<Membership> membership_;
  const std::unique_ptr<ShardHosting> hosting_;
  Store store_;
  std::shared_ptr<const streams::Catalog> catalog_ = store_.catalog().Get();  // as reactors know it
  accounts::Replica* accounts_ = nullptr;
  admission::PressureGauge* memory_ = nullptr;  // null: resources are unlimited
  const admission::DiskGauge* disk_ = nullptr;
  bool has_account_group_ = false;
  bool is_open_ = false;
  bool is_started_ = false;
  routing::EpochDomain::Reader reader_;
  net::Timer timer_{*this};
};

}  // namespace tern::replica
