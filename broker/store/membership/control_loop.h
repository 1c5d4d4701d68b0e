// The control thread of a cluster node. It runs Raft group 0 (the directory and the accounts) and
// renews the serving lease, so that neither waits for a long turn of a shard thread. It shares
// the journal, the tables and the peer connections with the shards.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "broker/net/licence.h"
#include "broker/net/worker_loop.h"
#include "broker/store/shard_hosting.h"
#include "cluster/life/controller.h"
#include "cluster/life/link_monitor.h"
#include "cluster/life/shard_range.h"
#include "cluster/peer/channel_splitter.h"
#include "cluster/snapshot/transfers.h"
#include "cluster/wire/group_transport.h"

namespace tern::replica {

class ControlLoop final : private net::TurnHook, private net::TimerOwner {
 public:
  struct Environment {
    peer::Channel& channel;
    const net::Licence& lease;  // for its clock
    std::function<void(std::uint64_t until_ms)> on_lease;
    std::function<void(std::uint32_t loop)> wake_store;
    life::ShardRange shards;
    net::LoopOptions loop;
  };

  ControlLoop(life::MemberOptions options, const Environment& environment);

  // Before the first turn, in this order. `machine` is or wraps the controller's.
  void Attach(const ShardHosting& shards);
  void AddGroup(std::unique_ptr<group::Machine> machine);

  // What a shard thread uses in place of the channel.
  [[nodiscard]] peer::Channel& GetChannel(std::uint32_t loop) { return splitter_.part(loop); }
  // Any thread.
  void SetReplica(raft::ReplicaId replica, const std::string& node);

  [[nodiscard]] net::Loop& loop() { return loop_; }
  [[nodiscard]] const net::Loop& loop() const { return loop_; }
  [[nodiscard]] life::Controller& controller() { return controller_; }
  [[nodiscard]] const life::Controller& controller() const { return controller_; }
  [[nodiscard]] ShardHosting& hosting() const { return *hosting_; }
  [[nodiscard]] const snapshot::Transfers& transfers() const { return *transfers_; }

 private:
  [[nodiscard]] wire::GroupTransport::Options MakeTransportOptions();
  bool OnTurn(std::uint64_t now_ms) override;
  void OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) override {}

  peer::ChannelSplitter splitter_;
  peer::Channel& channel_;
  const net::Licence& lease_;
  net::WorkerLoop loop_;
  wire::GroupTransport transport_;
  life::Controller controller_;
  life::LinkMonitor links_;
  std::unique_ptr<ShardHosting> hosting_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  net::Timer timer_{*this};
};

}  // namespace tern::replica
