// Membership as one shard thread has it: a copy of the directory, whose changes it tells its
// listener, and the replica assignment of its shards. It reports to the Controller what the thread
// has acted on. That of the first thread also judges links and disks, and speaks for the node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/life/controller.h"
#include "cluster/life/disk_monitor.h"
#include "cluster/life/own_seats.h"
#include "cluster/life/seating.h"
#include "cluster/life/shard_range.h"

namespace tern::life {

// Read by any thread.
struct MemberGauges {
  Gauge up;             // nodes that are up
  Gauge down;           // nodes that are not, and may come back
  Gauge formats;        // version that all nodes write
  Counter lives_ended;  // times that this node was declared down
};

class Member {
 public:
  // Called from within Turn().
  class Listener {
   public:
    virtual void OnAlive(NodeId node, const std::string& name, Incarnation incarnation) = 0;
    virtual void OnUp(NodeId node) = 0;
    virtual void OnEnded(NodeId node, Incarnation incarnation) = 0;
    // See DirectoryView::generation. Follows OnEnded(), unless this thread never saw that
    // incarnation.
    virtual void OnGeneration(std::uint64_t generation) = 0;
    // A peer reports that this node was declared down, which its own directory does not show yet.
    virtual void OnReportedDown() = 0;
    // Members, their addresses or their replicas may have changed.
    virtual void OnNodes() = 0;
    // Whether this node reaches one that is up, and both have each other's routes.
    [[nodiscard]] virtual bool IsLinked(NodeId node) const = 0;

   protected:
    ~Listener() = default;
  };
  // Runs a task on the control thread.
  using Post = std::function<void(std::function<void()>)>;

  Member(Controller& controller, const ShardRange& range, Post post, SendToNode send,
         Listener& listener);

  // The host of the shards. It outlives the last turn.
  void Attach(group::Host& host);
  // All groups are there, and no thread has had a turn.
  void TakeSeats();
  // At least ten times a second, after the host has received.
  void Turn(std::uint64_t now_ms);
  [[nodiscard]] bool has_new_view() const { return controller_.views().IsUnread(range_.loop); }
  void ReceiveDiskReport(const DiskReport& report, std::uint64_t now_ms) {
    disks_.Receive(report, now_ms);
  }

  // See Controller. These take effect later, on its thread.
  void SendToLeader(Word message);
  void TransferLeadership();
  void Deregister();
  void SuspectNode(NodeId node, bool campaigns);

  // This node was told to leave, and no group needs it any more.
  [[nodiscard]] bool MayGo() const;
  // Deregister() has taken effect.
  [[nodiscard]] bool over() const;
  [[nodiscard]] NodeId self() const { return self_; }
  // Empty for an unknown node.
  [[nodiscard]] std::string NameOf(NodeId node) const {
    return options_.FindName(directory_, node);
  }
  // 0: not registered.
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  [[nodiscard]] bool is_reported_down() const {
    return incarnation_ != Incarnation(0) && incarnation_ <= view_.connectivity.ended;
  }
  [[nodiscard]] const directory::Directory& directory() const { return directory_; }
  [[nodiscard]] const DirectoryView& view() const { return view_; }
  // The node votes in its shards, and in the directory if it should, so another one may be lost.
  [[nodiscard]] bool Keeps(NodeId node) const;
  // Of the directory. Node 0: none is known.
  [[nodiscard]] NodeId leader() const { return view_.leader; }
  [[nodiscard]] raft::Term term() const { return view_.term; }
  [[nodiscard]] bool leads() const { return view_.leads && !missed_step_down_; }
  [[nodiscard]] const ShardRange& range() const { return range_; }
  [[nodiscard]] bool IsDemoted(NodeId node) const;
  // Of the first thread.
  [[nodiscard]] const DiskMonitor& disks() const { return disks_; }
  [[nodiscard]] const MemberGauges& gauges() const { return gauges_; }

 private:
  struct KnownNode {
    Incarnation incarnation;
    bool is_up = false;
  };

  // False if there is no new one.
  bool TakeView();
  void NotifyListener();
  void NotifyEnded(NodeId id, Incarnation ended);
  void ReconcileReplicas();
  void SendReport();
  void AddNodesTo(StoreReport& report) const;
  [[nodiscard]] std::optional<SurveyReport> MakeSurveyReport(const SurveyRequest& request) const;

  Controller& controller_;
  const MemberOptions& options_;
  const ShardRange range_;
  const Post post_;
  Listener& listener_;
  const NodeId self_;
  group::Host* host_ = nullptr;

  DirectoryView view_;
  directory::Directory directory_;  // The parts below refer to it.
  bool has_changed_ = false;        // since NotifyListener()
  // The views skipped from one term as the leader to another. For a turn this node does not lead.
  bool missed_step_down_ = false;
  Seating seating_;
  OwnSeats own_seats_;
  DiskMonitor disks_;

  Incarnation incarnation_;
  std::uint64_t generation_ = 0;
  std::map<NodeId, KnownNode> known_;  // as the listener was told
  bool is_deregistering_ = false;
  std::uint64_t next_reconcile_ms_ = 0;
  MemberGauges gauges_;
};

}  // namespace tern::life
