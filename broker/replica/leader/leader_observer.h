// What a store leader tells, and asks of, the cluster around it. The defaults are those of a single
// node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "broker/replica/leader/node_lives.h"
#include "broker/replica/shard/shard.h"
#include "broker/session/publication.h"
#include "broker/session/store.h"
#include "broker/store/upgrade/shard_upgrade.h"
#include "cluster/raft/types.h"

namespace tern::replica {

class LeaderObserver {
 public:
  virtual ~LeaderObserver() = default;

  // After the leader has begun to lead, and before it steps down.
  virtual void OnLeadership(bool /*is_leader*/) {}
  // All connections of the node have been resumed.
  virtual void OnResumed(NodeNumber /*node*/) {}
  // This replica has hashed a slice of its state (Applied::hash).
  virtual void OnCompared(std::uint32_t /*shard*/, raft::LogIndex /*index*/,
                          const Applied& /*applied*/) {}

  // The response to StoreLeader::ReadPicks().
  virtual void OnPicksRead(const session::Ticket& /*ticket*/,
                           const std::vector<TakenPick>& /*picks*/) {}

  // Whether another node could be the leader without this one knowing (rule 8).
  [[nodiscard]] virtual bool NeedsReadIndex() const { return false; }
  // Calls `done`, perhaps at once, when all nodes have the routes that were advertised so far.
  virtual void AwaitRoutes(const std::function<void()>& done) { done(); }
  // A payload of this size that a client or a peer has just sent to this node; null if none.
  [[nodiscard]] virtual SharedBytes FindPayload(std::size_t /*size*/) const { return {}; }

  // Records an outbox item. False if this node's clients had it from an earlier leader.
  [[nodiscard]] virtual bool TakeItem(const Source& /*item*/) { return true; }
  // "share/filter" of a shared group; empty if it has no members any more.
  [[nodiscard]] virtual std::string GetGroupName(routing::Slot /*group*/) const { return {}; }
  // Gives an outbox item to one ephemeral member of the group on that node, unless one there has
  // had it. If it returns true, `ticket` comes back through OutboxPublisher::Complete().
  [[nodiscard]] virtual bool PublishToMember(NodeNumber /*node*/, std::string_view /*group*/,
                                             session::Publication& /*publication*/,
                                             const Source& /*item*/,
                                             const session::Ticket& /*ticket*/) {
    return false;
  }
};

}  // namespace tern::replica
