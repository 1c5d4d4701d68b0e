// One life of a node: index, reactors, sessions, and the store that leads all shards over the disk.
// No thread and no clock; Turn() is one small step, chosen by chance.
//
// Made at each start, from what the disk has. Crash() freezes the disk; what still moves in memory
// after that reaches nobody, and is thrown away with the object.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/auth/authority.h"
#include "broker/config/settings.h"
#include "broker/net/reactor.h"
#include "broker/net/worker_loop.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/outbox.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/store_link.h"
#include "broker/store/membership/standalone_membership.h"
#include "broker/store/store.h"
#include "tests/sim/mqtt/shard_log.h"
#include "tests/sim/mqtt/tampering.h"

namespace tern::sim::mqtt {

struct NodeOptions {
  config::Mqtt settings;
  std::uint32_t reactors = 1;
  std::size_t workers = 1;
  ShardLogHost::Options log;
  std::uint64_t queue_memory = 0;
  replica::BodyOptions bodies;
};

class Node {
 public:
  Node(ShardDisk& disk, const NodeOptions& options, std::uint64_t incarnation, Rng rng);
  ~Node();

  // The client's end of a new connection; -1 if it was refused.
  int Open();
  void Turn(Micros now);
  void Crash() { host_.Crash(); }

 private:
  // The loop that the store lives on, as replica::ShardLoop has it.
  class Worker final : private net::TurnHook {
   public:
    Worker(routing::EpochDomain& epochs, routing::Index& index, const NodeOptions& options,
           ShardLogHost& host, std::uint64_t seed, Rng rng);

    [[nodiscard]] net::Loop& loop() { return loop_; }
    [[nodiscard]] replica::Store& store() { return store_; }
    void Guard(const auth::Gate::Environment& access);
    void AddReactor(session::Sessions& sessions);

   private:
    void Tamper(replica::Event&& event) { replica::DispatchEvent(event, tampering_); }
    void BeforeInbox() override;
    bool OnTurn(std::uint64_t now_ms) override;
    void BeforeSleep() override { reader_.Offline(); }
    void AfterSleep() override;

    ShardLogHost& host_;
    Rng rng_;
    net::WorkerLoop loop_;
    session::Counters counters_;
    std::unique_ptr<auth::Gate> gate_;
    replica::EventLink events_;
    Tampering tampering_;
    session::Outbox outbox_;
    replica::EventHandler<Worker, &Worker::Tamper> clients_{*this};
    replica::StandaloneMembership membership_;
    replica::Store store_;
    routing::EpochDomain::Reader reader_;
  };

  const NodeOptions options_;
  Rng rng_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  auth::AtOnce at_once_;
  auth::Authority authority_;
  ShardLogHost host_;
  std::unique_ptr<Worker> worker_;
  std::vector<std::unique_ptr<net::Reactor>> reactors_;
  std::vector<std::unique_ptr<replica::StoreLink>> links_;
  std::vector<std::unique_ptr<session::Sessions>> sessions_;
};

}  // namespace tern::sim::mqtt
