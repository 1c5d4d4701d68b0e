// The store of a node: its shard threads, in a cluster its control thread, and what they share.
//
// Use: AddReactor() for each reactor, Open(), Start(). Stop() after the reactors have ended, so
// that every End that they have sent is taken.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/session/sessions.h"
#include "broker/store/loop/shard_loop.h"

namespace tern::accounts {
class Replica;
}

namespace tern::replica {

class ShardLoops {
 public:
  using Environment = ShardLoop::Environment;

  ShardLoops(const Environment& environment, const ShardLoop::MakeHosting& make_hosting);
  ~ShardLoops() { Stop(); }
  ShardLoops(const ShardLoops&) = delete;
  ShardLoops& operator=(const ShardLoops&) = delete;

  // Before Open(); both outlive this. Call Wake() when reclaim_bytes() changes.
  void WatchResources(admission::PressureGauge& memory, const admission::DiskGauge& disk);
  // Checks the right to publish wills; before Start().
  void Guard(const std::function<auth::Gate::Environment(net::Loop&)>& get_access);
  // Runs `accounts` in group 0; before Open(). A standalone node opens that group only if
  // `has_group`, and can add it later with AddAccountGroup(), on the first loop.
  void HostAccounts(accounts::Replica& accounts, bool has_group);
  void AddAccountGroup();
  // Reactors in the order of their numbers.
  void AddReactor(session::Sessions& sessions);
  // After the reactors: a loop without subscribers that makes requests under the next number.
  void AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox);

  // Loads the shards. A standalone node serves all of them when this returns. Throws what
  // ShardHosting::Add() throws.
  void Open();
  // A second call does nothing.
  void Start();
  // Ends the threads, and then writes a checkpoint so that the next start is quick. Does nothing
  // unless the store is open.
  void Stop();

  // The rest is for any thread.

  // Calls `function` on each loop, before anything that is posted there afterwards.
  void PostToAll(const std::function<void(ShardLoop&)>& function);
  void Wake() {
    PostToAll([](ShardLoop& /*loop*/) {});
  }
  // Wills are checked against these rules, or the newest accounts, from now on.
  void UseAccess(const std::shared_ptr<const auth::AccessSet>& access);
  void RefreshAccounts();

  [[nodiscard]] std::span<const std::unique_ptr<ShardLoop>> all() const { return loops_; }
  // It also exchanges routes, and speaks for the node.
  [[nodiscard]] ShardLoop& first() const { return *loops_.front(); }
  [[nodiscard]] ShardLoop& OfShard(std::uint32_t shard) const {
    return *loops_[first().view().range().LoopOf(shard)];
  }
  [[nodiscard]] ShardLoop& OfClient(std::string_view client_id) const {
    return OfShard(ShardOfClient(client_id));
  }
  // Those that exist now. A split raises the number.
  [[nodiscard]] std::uint32_t shards() const { return shared_.shards; }
  // Higher than shards() while they are being doubled.
  [[nodiscard]] std::uint32_t target_shards() const { return shared_.target_shards; }
  [[nodiscard]] const ShardMap& map() const { return shared_.map; }
  [[nodiscard]] std::uint32_t ShardOfClient(std::string_view client_id) const {
    return map().ShardOfClient(client_id, shards());
  }
  [[nodiscard]] SharedState& shared() { return shared_; }
  // The loop of group 0.
  [[nodiscard]] net::Loop& accounts_loop() const {
    return control_ != nullptr ? control_->loop() : first().loop();
  }
  // The requests of this node that wait for a response.
  [[nodiscard]] std::int64_t CountUnanswered() const;

 private:
  [[nodiscard]] std::unique_ptr<Membership> MakeMembership(const Environment& environment,
                                                           net::Loop& loop);
  void Post(std::uint32_t loop, ShardBatch&& batch);
  // On the caller's thread. Waits briefly if no loop has work.
  void RunTurns();
  void FinishRequests();
  void StopGroups();

  SharedState shared_;
  std::unique_ptr<ControlLoop> control_;  // null on a standalone node
  std::vector<std::unique_ptr<ShardLoop>> loops_;
  accounts::Replica* accounts_ = nullptr;
  bool has_account_group_ = false;
  bool is_open_ = false;
  bool is_started_ = false;
};

}  // namespace tern::replica
