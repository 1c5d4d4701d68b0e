// Probes the links of this node, spreads their state to all nodes, and derives the serving set
// (README.md, "Bad links"). It takes part from cluster format 13 on.
//
// Nothing here affects safety: it only drops frames, withholds leases and moves leaderships.
// Used on the control thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/life/control_state.h"
#include "cluster/life/link_health.h"
#include "cluster/life/member_options.h"
#include "cluster/peer/channel.h"

namespace tern::life {

class LinkMonitor final : private peer::Owner {
 public:
  // Runs a task on the control thread.
  using Post = std::function<void(std::function<void()>)>;

  // `channel` delivers only probes.
  LinkMonitor(const MemberOptions& options, peer::Channel& channel, Post post);

  // At least ten times a second.
  void Turn(const DirectoryView& view, const NodeCondition& condition, std::uint64_t clock_ms);

  [[nodiscard]] const Connectivity& connectivity() const { return connectivity_; }

 private:
  struct PeerState {
    NodeId id;
    peer::Boot boot = {};
    LinkHealth health = {};
    LinkProbe last = {};  // of the heartbeat lane
    std::uint64_t last_ms = 0;
    std::uint64_t next_round_ms = 0;
    std::uint64_t rounds = 0;
    bool is_round_urgent = false;
    bool has_warned = false;
  };

  // peer::Owner, on the peer thread.
  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnDown(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnRoom(const peer::Identity& /*peer*/, peer::Lane /*lane*/) override {}

  // Null for an unknown node. A new process starts without a history.
  [[nodiscard]] PeerState* FindPeer(const peer::Identity& identity);
  void UpdatePeers();
  void ReadProbes(const peer::Batch& batch);
  void ReadTraffic();
  void JudgeLinks(LinkState& own);
  void UpdateServingSet(const DirectoryView& view);
  void UpdateQuarantine();
  // Returns whether this node's own alarm has changed.
  [[nodiscard]] bool UpdateDiskAlarms();
  void SendProbes(const std::string& name, PeerState& peer, bool has_news);

  const NodeId self_;
  peer::Channel& channel_;
  const Post post_;
  const DiskAlarm disk_alarm_;
  bool has_disk_alarm_ = false;
  bool has_full_peer_ = false;
  bool is_active_ = false;
  std::uint64_t clock_ms_ = 0;
  std::uint64_t now_ms_ = 1;  // since probing began, without the pauses of this process
  std::uint64_t next_traffic_ms_ = 0;
  std::uint64_t had_serving_set_ms_ = 0;
  std::uint64_t disturbed_ms_ = 0;  // when the serving set last changed, or a member had no lease
  std::shared_ptr<const directory::Directory> directory_;
  std::map<std::string, PeerState> peers_;
  std::map<NodeId, LinkState> states_;
  std::vector<peer::Batch> received_;  // until the next turn; bounded by the lanes' credit
  // What the serving set was last chosen from.
  bool has_changed_ = false;
  NodeId leader_;
  std::vector<raft::ReplicaId> voters_;
  Connectivity connectivity_;
};

}  // namespace tern::life
