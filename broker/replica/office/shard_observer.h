// Connects the leader of a shard set with the parts of a cluster node that all sets share. What the
// leader tells from a worker arrives after the fork.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "broker/replica/leader/leader_observer.h"
#include "broker/replica/office/section.h"
#include "cluster/directory/types.h"
#include "cluster/snapshot/transfers.h"

namespace tern::replica {

class ShardObserver final : public LeaderObserver {
 public:
  struct Environment {
    std::uint32_t number;  // of the set
    Section& set;
    Neighbours& neighbours;
    snapshot::Transfers& transfers;
    const routing::Index& index;
    const BodyPool& bodies;
    std::function<void(bool is_leader)> on_leadership;
  };

  // Begins to observe the set's leader.
  explicit ShardObserver(Environment environment);

  void OnLeadership(bool is_leader) override { environment_.on_leadership(is_leader); }
  void OnResumed(NodeNumber node) override { environment_.set.Resumed(node); }
  void OnCompared(std::uint32_t shard, raft::LogIndex index, const Applied& applied) override;
  void OnPicksRead(const session::Ticket& ticket, const std::vector<TakenPick>& picks) override {
    environment_.set.answers().Submit({ticket.connection, event::Picks{ticket.number, picks}});
  }
  [[nodiscard]] bool NeedsReadIndex() const override { return true; }
  void AwaitRoutes(const std::function<void()>& done) override;
  [[nodiscard]] SharedBytes FindPayload(std::size_t size) const override;
  [[nodiscard]] bool TakeItem(const Source& item) override {
    return environment_.neighbours.TakeItem(item);
  }
  [[nodiscard]] std::string GetGroupName(routing::Slot group) const override {
    return environment_.index.GroupAt(group, environment_.index.Now());
  }
  [[nodiscard]] bool PublishToMember(NodeNumber node, std::string_view group,
                                     session::Publication& publication, const Source& item,
                                     const session::Ticket& ticket) override;

 private:
  using Advertise = void (Neighbours::*)(std::uint32_t, std::string_view, std::string_view);
  [[nodiscard]] SubscriberLists::Changed BindSerially(Advertise advertise) const;

  const Environment environment_;
};

}  // namespace tern::replica
