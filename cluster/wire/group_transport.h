// Takes the messages of consensus cores over a channel: group::Transport in a cluster of many.
//
//   Host -> Send() -> link of the replica's node, lane by urgency ... Flush() at the end of the
//   turn peer thread: OnFrames() -> `post` -> the host's loop: Receive() -> Host::Step()
//
// A message to a replica whose node is not linked, or whose lane is full, is dropped and counted,
// as if the net had lost it: the core sends again. Snapshots do not go this way; their messages
// come with their state (`on_snapshot`).
//
// Home thread: the host's. On the peer thread only what came is handed to `post`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/group/transport.h"
#include "cluster/peer/channel.h"
#include "cluster/raft/types.h"
#include "storage/base/counter.h"

namespace tern::wire {

inline constexpr peer::FrameKind kRaftFrame{1};
inline constexpr peer::FrameKind kLifeFrame{3};
inline constexpr peer::FrameKind kNoticeFrame{5};

struct TransportCounters {
  Counter sent;
  Counter received;
  Counter dropped_down;      // nobody linked there
  Counter dropped_full;      // the lane's queue
  Counter dropped_snapshot;  // nobody to carry the state
  Counter unreadable;        // frames that are no message of ours
};

class GroupTransport : public group::Transport, public peer::Owner {
 public:
  struct Options {
    // Has Receive() called with the batch on the host's loop. Called on the peer thread.
    std::function<void(peer::Batch)> post;
    // A leader wants a follower to have a snapshot; nothing: such messages are dropped.
    std::function<void(raft::Message)> on_snapshot;
    // What a node says of its own life (cluster/life), which shares the lane of the heartbeats.
    // From within Receive().
    std::function<void(const std::string& node, const SharedBytes& bytes)> on_life;
    // Nothing comes from a node any more. Called on the peer thread.
    std::function<void(const std::string& node)> on_down;
    // What SendNotice() has sent. From within Receive().
    std::function<void(const std::string& node, const SharedBytes& bytes)> on_notice;
  };

  // Becomes the owner of the lanes for confirmations and appends, so before Channel::Start().
  GroupTransport(peer::Channel& channel, Options options);

  // Where a replica lives. An id is never used again for another replica, so this only changes when
  // a node changes its name.
  void SetReplica(raft::GroupId group, raft::ReplicaId replica, std::string node);
  void RemoveReplica(raft::GroupId group, raft::ReplicaId replica);
  // Empty for one that nobody has named.
  [[nodiscard]] std::string NodeOf(raft::GroupId group, raft::ReplicaId replica) const;

  void Send(raft::Message message) override;
  // May be lost, as messages may.
  void SendLife(const std::string& node, SharedBytes bytes) {
    SendSmall(node, kLifeFrame, std::move(bytes));
  }
  // Likewise, a few bytes for the owner of the groups on that node.
  void SendNotice(const std::string& node, SharedBytes bytes) {
    SendSmall(node, kNoticeFrame, std::move(bytes));
  }
  // At the end of a turn of the host.
  void Flush();
  // Calls `step` with each message of the batch.
  void Receive(const peer::Batch& batch, const std::function<void(raft::Message)>& step);

  [[nodiscard]] const TransportCounters& counters() const { return counters_; }

  void OnFrames(peer::Batch batch) override { options_.post(std::move(batch)); }
  void OnUp(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnDown(const peer::Identity& peer, peer::Lane, peer::Direction direction) override {
    if (options_.on_down && direction == peer::Direction::kFrom) options_.on_down(peer.node);
  }
  void OnRoom(const peer::Identity&, peer::Lane) override {}

 private:
  struct Way {
    std::string node;
    std::shared_ptr<peer::Link> link;
  };
  struct Touched {
    std::shared_ptr<peer::Link> link;
    peer::Lane lane;
  };

  // Nothing for an invalid message.
  [[nodiscard]] std::optional<raft::Message> Decode(const SharedBytes& bytes);
  void SendSmall(const std::string& node, peer::FrameKind kind, SharedBytes bytes);
  void Touch(const std::shared_ptr<peer::Link>& link, peer::Lane lane);

  peer::Channel& channel_;
  const Options options_;
  std::map<std::pair<raft::GroupId, raft::ReplicaId>, Way> ways_;
  std::vector<Touched> touched_;  // two for each node at most
  TransportCounters counters_;
};

}  // namespace tern::wire
