// This node's life in the cluster: it registers, asks for its lease, and, where it leads the
// directory, answers the others and says who is down (DESIGN, rules 1, 2 and 4).
//
//   register -> joining -> (linked with all, up to date) -> up, with a lease -> ... -> its end
//
// What every node has to know of the others it tells its listener: who lives which life, who is up,
// whose life is over. If this node's own life is declared over it begins another one.
//
// In group 0 a node's replica has the node's number. Time is milliseconds of CLOCK_BOOTTIME. Home:
// the thread of the host of group 0.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/directory/leader.h"
#include "cluster/directory/lease.h"
#include "cluster/group/host.h"
#include "cluster/life/admission.h"
#include "cluster/life/directory_machine.h"
#include "cluster/life/disk_monitor.h"
#include "cluster/life/layout_coordinator.h"
#include "cluster/life/own_seats.h"
#include "cluster/life/placement_monitor.h"
#include "cluster/life/record.h"
#include "cluster/life/seating.h"
#include "storage/base/counter.h"

namespace tern::life {

using directory::Incarnation;
using directory::NodeId;

// Read by any thread.
struct MemberGauges {
  Gauge up;             // nodes that are up
  Gauge down;           // nodes that are not, and may come back
  Gauge leads;          // 1: this node leads the directory
  Gauge formats;        // version that all nodes write
  Gauge reads;          // that wait for a majority
  Counter leases_lost;  // times that this node's lease ran out
  Counter lives_ended;  // times that this node was declared down
};

class Member final : private directory::Leader::Duties, private DirectoryMachine::Owner {
 public:
  // What changes for this node. From within Turn() and Receive().
  class Listener {
   public:
    virtual void OnAlive(NodeId node, const std::string& name, Incarnation incarnation) = 0;
    virtual void OnUp(NodeId node) = 0;
    virtual void OnEnded(NodeId node, Incarnation incarnation) = 0;
    // Another one belongs to the cluster, or one does no more, or lives elsewhere, or its replicas
    // have changed.
    virtual void OnNodes() = 0;
    // Whether this node reaches one that is up, and has all that it tells before both may serve.
    [[nodiscard]] virtual bool IsLinked(NodeId node) const = 0;
    // Good before this time; 0: this node may not serve.
    virtual void OnLease(std::uint64_t until_ms) = 0;

   protected:
    ~Listener() = default;
  };

  struct Options {
    Record record;
    std::string name;
    directory::BootId boot;
    directory::LeaseTimes lease;
    // The configured replication factor. A new cluster with one shard set uses all its founders.
    std::uint8_t keepers = 3;
    directory::FormatVersion formats = kUnderstood;
    // Where newcomers ask; null: nobody can come later. Outlives the member.
    FrontDesk* desk = nullptr;
    PlacementOptions placement = {};
  };
  // May be lost.
  using Send = std::function<void(const std::string& node, SharedBytes bytes)>;

  Member(Options options, Send send, Listener& listener);
  ~Member() override;

  // For group 0, which is added to `host` with it. The host outlives the last turn.
  [[nodiscard]] std::unique_ptr<group::Machine> MakeMachine();
  void Attach(group::Host& host);
  // All groups are there, and have had no turn.
  void TakeSeats() { own_seats_.Turn(false); }

  // At least ten times a second, after the host has received.
  void Turn(std::uint64_t now_ms);
  // What another node's member says.
  void Receive(const std::string& node, const SharedBytes& bytes, std::uint64_t now_ms);
  // Has the directory's leader give a node this duty, which shows in the directory when it has it.
  // WhyNot() has nothing against it.
  void Ask(NodeId node, directory::Node::Duty duty);
  // To the directory's leader; may be lost.
  void ReportLayout(const LayoutReport& report);
  // This node was told to leave, and nobody lacks it any more.
  [[nodiscard]] bool MayGo() const;
  // Asks another node that keeps the shards to lead the directory, a demoted one only if there is
  // no other. False: there is none.
  bool HandOver() { return TransferDirectory(false) || TransferDirectory(true); }
  // This node goes: its life ends without waiting for its lease.
  void Farewell();
  [[nodiscard]] bool over() const { return farewell_ && !IsAlive(self_); }

  [[nodiscard]] NodeId self() const { return self_; }
  // Empty for a node that this one has not heard of yet.
  [[nodiscard]] std::string NameOf(NodeId node) const;
  // Its present life; 0: none yet.
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }
  [[nodiscard]] const directory::Directory& directory() const { return directory_; }
  // A node has copies of shards and votes there. Where all lie on the same nodes it has all of them
  // and votes in the directory as well: one of the others may be lost.
  [[nodiscard]] bool Keeps(NodeId node) const;
  // What those keep who may lead the directory.
  [[nodiscard]] directory::Section OfVoters() const { return seating_.OfVoters(); }
  // Sections have keepers of their own.
  [[nodiscard]] bool KeptApart() const { return seating_.KeptApart(); }
  // Who leads the directory: node and term; node 0: nobody that is known.
  [[nodiscard]] NodeId leader() const { return NodeId(office_.leader.raw()); }
  [[nodiscard]] raft::Term term() const { return office_.term; }
  [[nodiscard]] const DiskMonitor& disks() const { return disks_; }
  [[nodiscard]] const PlacementMonitor& placement() const { return placement_; }
  [[nodiscard]] bool leads() const { return leader_ != nullptr; }
  [[nodiscard]] const MemberGauges& gauges() const { return gauges_; }

 private:
  // directory::Leader::Duties
  std::optional<raft::LogIndex> Propose(const directory::Entry& entry) override;
  void Confirm(std::uint64_t round) override;
  void Answer(NodeId node, const directory::LeaseAnswer& answer) override;
  [[nodiscard]] bool HasCaughtUp(directory::ShardNumber shard,
                                 raft::ReplicaId replica) const override {
    return seating_.HasCaughtUp(shard, replica);
  }
  [[nodiscard]] bool Unseat(const directory::PlaceChange& withdrawal) override {
    return seating_.Unseat(withdrawal);
  }
  void StepAside() override { static_cast<void>(HandOver()); }
  [[nodiscard]] std::uint64_t GetDowntimeMs(NodeId node) const override {
    return placement_.GetDowntimeMs(node, now_ms_);
  }
  // DirectoryMachine::Owner
  void OnApplied(const directory::Applied& applied, raft::LogIndex index) override;
  void OnOffice(bool leads, raft::Term term) override;
  void OnConfirmed(raft::ReadId read, raft::LogIndex index) override;

  [[nodiscard]] bool IsAlive(NodeId node) const;
  [[nodiscard]] const Founder& Self() const;
  [[nodiscard]] bool MayLead(const directory::Node& node) const;
  void Lead(std::uint64_t now_ms);
  bool TransferDirectory(bool to_demoted);
  void Found();
  void Reconcile();
  void TellConfirmed();
  void Register(std::uint64_t now_ms);
  void ReportProfile(std::uint64_t now_ms);
  void AskForLease(std::uint64_t now_ms);
  void ReceiveNewcomers(std::uint64_t now_ms);
  void TakeRegistration(const directory::Registration& registration, std::uint64_t now_ms);
  // A node that asked to be registered is told why it is not.
  void Deny(const std::string& name, directory::NodeRefusal refusal);
  void TakeAnswer(const directory::LeaseAnswer& answer);
  void SetLease(std::uint64_t until_ms);
  // To the leader of the directory, which may be this node.
  void Tell(const SharedBytes& bytes, std::uint64_t now_ms);

  const Options options_;
  const Send send_;
  Listener& listener_;
  const NodeId self_;
  group::Host* host_ = nullptr;
  directory::Directory directory_;
  raft::LogIndex applied_;      // of group 0
  raft::Ready::Office office_;  // of group 0, as this node knows it
  bool in_office_ = false;
  std::unique_ptr<directory::Leader> leader_;
  std::optional<LayoutCoordinator> layout_coordinator_;  // together with leader_
  Seating seating_;
  OwnSeats own_seats_;
  DiskMonitor disks_;
  PlacementMonitor placement_{directory_};
  directory::LeaseHolder lease_;
  directory::LeaseRefusal refusal_ = directory::LeaseRefusal::kNone;  // the last answer's
  Incarnation incarnation_;
  std::map<NodeId, std::pair<Incarnation, bool>> known_;  // who lives, and is up, as told
  bool changed_ = true;                                   // the directory, since then
  bool farewell_ = false;
  std::uint64_t until_ms_ = 0;  // as told
  std::uint64_t now_ms_ = 0;
  std::uint64_t registered_ms_ = 0;  // asked for
  std::uint64_t next_profile_ms_ = 0;
  std::uint64_t led_ms_ = 0;
  std::uint64_t seated_ms_ = 0;
  std::map<directory::DiskId, std::uint64_t> registering_;  // proposed at
  std::uint64_t last_read_ = 0;
  struct Question {
    std::uint64_t number;
    std::uint64_t round;  // of the leader's duties
    std::optional<raft::LogIndex> index;
  };
  std::vector<Question> questions_;
  MemberGauges gauges_;
};

}  // namespace tern::life
