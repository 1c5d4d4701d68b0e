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
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/store_link.h"
#include "tests/sim/mqtt/shard_log.h"
#include "tests/sim/mqtt/tampering.h"

namespace tern::sim::mqtt {

struct NodeOptions {
  config::Mqtt settings;
  std::uint32_t reactors = 1;
  std::uint32_t loops = 1;  // several are paused separately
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
  void Crash();

 private:
  void TurnLoops(Micros now);

  const NodeOptions options_;
  Rng rng_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  auth::AtOnce at_once_;
  auth::Authority authority_;
  std::unique_ptr<replica::ShardLoops> store_;
  std::vector<std::unique_ptr<net::Reactor>> reactors_;
  std::vector<std::unique_ptr<replica::StoreLink>> links_;
  std::vector<std::unique_ptr<session::Sessions>> sessions_;
  std::vector<std::unique_ptr<Tampering>> tampering_;
  std::size_t paused_loop_ = 0;
  Micros paused_until_ = 0;
};

}  // namespace tern::sim::mqtt
