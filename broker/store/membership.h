// Tells the Store which nodes are alive and who may lead a shard. It is the only thing in which a
// standalone node and a cluster node differ. Each shard thread has one.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "broker/store/protocol/live_nodes.h"
#include "cluster/raft/membership.h"
#include "cluster/raft/types.h"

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
    std::uint32_t bootstrap_leaders = 1;  // with which an older release has begun the shards' logs
    // Both are null if no other node can ever join.
    wire::StreamPort* port = nullptr;
    wire::GroupTransport* transport = nullptr;
  };

  virtual ~Membership() = default;

  [[nodiscard]] virtual Setup GetSetup() = 0;
  // Before the first turn.
  virtual void Attach(Store& store, ShardHosting& hosting) = 0;

  // In each turn, before the shards run: reports what has changed to the Store.
  virtual void Poll() = 0;
  // Poll(), if another thread may know of a change that this one does not.
  virtual void CatchUp() {}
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
  // Asks for a step of a split (directory::SplitStep), which Store::SetShards() then confirms. It
  // may be lost, and changes nothing unless it is the next one.
  virtual void ReportSplit(std::uint32_t child, bool finishes) = 0;
  // The replicas with which the shard begins that has been placed.
  [[nodiscard]] virtual raft::Membership GetFirstMembers(std::uint32_t child) const = 0;
  // At the end of each turn: sends what was written for other nodes.
  virtual void Flush() {}
};

}  // namespace tern::replica
