// Tells the Store which nodes are alive and who may lead a shard. It is the only thing in which a
// standalone node and a cluster node differ. Used on the store thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "broker/store/protocol/live_nodes.h"
#include "cluster/raft/types.h"

namespace tern::group {
class Host;
class Machine;
}  // namespace tern::group

namespace tern::net {
class Loop;
}

namespace tern::session {
class Outbox;
}

namespace tern::wire {
class GroupTransport;
class StreamPort;
}  // namespace tern::wire

namespace tern::replica {

class ShardHosting;
class Store;

class Membership {
 public:
  // What is fixed for the process.
  struct Setup {
    NodeNumber self = {};
    std::uint32_t retained_stride = 1;    // see ShardMap
    std::uint32_t bootstrap_leaders = 1;  // with which an older release has begun the shards' logs
    // Both are null if no other node can ever join.
    wire::StreamPort* port = nullptr;
    wire::GroupTransport* transport = nullptr;
  };

  using WrapMachine = std::function<std::unique_ptr<group::Machine>(
      group::Host&, std::unique_ptr<group::Machine> directory)>;

  virtual ~Membership() = default;

  [[nodiscard]] virtual Setup GetSetup() = 0;
  // Before the first turn.
  virtual void Attach(Store& store, ShardHosting& hosting) = 0;

  // In each turn, before the shards run: reports what has changed to the Store.
  virtual void Poll() = 0;
  // Whether this node should serve the shard if it leads its Raft group.
  [[nodiscard]] virtual bool MayLead(std::uint32_t shard) = 0;
  // The number by which nodes order this leadership; 0 if it is over.
  [[nodiscard]] virtual std::uint64_t GetLeaderTerm(raft::Term term) const { return term.raw(); }
  // The other nodes cannot have declared this one down.
  [[nodiscard]] virtual bool HasLease() const { return true; }
  // This replica has hashed a part of its state, for comparison with the others.
  virtual void ReportHash(std::uint32_t /*shard*/, raft::LogIndex /*index*/, std::uint64_t /*hash*/,
                          const std::string& /*part*/) {}
  // For the tenancy::Ledger of another node. It may be lost.
  virtual void SendUsageReport(Incarnation /*to*/, std::span<const std::uint8_t> /*report*/) {}
  // At the end of each turn: sends what was written for other nodes.
  virtual void Flush() {}

  // For the ShardLoop, in this order. `loop` is the store thread's, and is turned by the caller's
  // thread in Open() and in the two steps of the stop.

  // For the messages to other nodes that nobody waits for.
  virtual void AddNodesTo(session::Outbox& /*outbox*/) {}
  // Raft group 0 holds the directory, if there is one, and the accounts, which `wrap` adds.
  virtual void AddGroupZero(const WrapMachine& /*wrap*/, bool /*has_accounts*/) {}
  [[nodiscard]] virtual net::Loop& GetGroupZeroLoop(net::Loop& loop) { return loop; }
  // All groups have been added, and have had no turn.
  virtual void Open(net::Loop& /*loop*/) {}
  virtual void StartThread() {}
  // Before and after the shards' groups begin to stop.
  virtual void FinishRequests(net::Loop& /*loop*/) {}
  virtual void JoinThread(net::Loop& /*loop*/) {}
};

}  // namespace tern::replica
