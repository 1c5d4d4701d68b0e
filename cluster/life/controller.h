// This node's part in the directory: it registers, renews its serving lease, and leads the
// directory when elected (cluster rules 1, 2 and 4).
//
//   Controller, control thread  -- DirectoryView -->  Member, on each shard thread
//                               <-- StoreReport ---
//
// Lease requests vouch only for what all of them have reported. Time is CLOCK_BOOTTIME.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/life/directory_leadership.h"
#include "cluster/life/directory_machine.h"
#include "cluster/life/link_probe.h"
#include "cluster/life/mailbox.h"
#include "cluster/life/stall_detector.h"
#include "storage/base/counter.h"

namespace tern::life {

struct ControllerMetrics {
  Gauge pending_reads;
  Counter leases_lost;
  Counter store_stalls;
};

class Controller final : private DirectoryMachine::Owner {
 public:
  struct Environment {
    SendToNode send;
    std::function<void(std::uint64_t until_ms)> on_lease;  // 0: this node may not serve
    std::function<void(std::uint32_t loop)> wake_store;
    std::uint32_t loops = 1;
  };

  Controller(MemberOptions options, Environment environment);

  // For group 0. Attach() follows when the host has loaded it, and publishes the first view.
  [[nodiscard]] std::unique_ptr<group::Machine> MakeMachine();
  void Attach(group::Host& host);

  // After the host has received: twenty times a second, or with the host's ticks while IsSteady().
  void Turn(std::uint64_t now_ms);
  [[nodiscard]] bool IsSteady() const;
  // For and from the LinkMonitor.
  [[nodiscard]] const DirectoryView& view() const { return view_; }
  [[nodiscard]] NodeCondition GetCondition() const;
  void SetConnectivity(const Connectivity& connectivity) { connectivity_ = connectivity; }
  void Receive(const std::string& node, const SharedBytes& bytes, std::uint64_t now_ms);

  // May be lost.
  void SendToLeader(const Word& message);
  void TransferLeadership();
  // Ends this node's incarnation without waiting for its lease to expire.
  void Deregister();
  // The link to `node` broke. If it led the directory, an election need not wait for a timeout.
  void SuspectNode(NodeId node, bool campaigns);

  // Any thread.
  [[nodiscard]] const MemberOptions& options() const { return options_; }
  [[nodiscard]] Mailbox<DirectoryView>& views() { return views_; }
  [[nodiscard]] Mailbox<StoreReport>& reports(std::uint32_t loop) { return loops_[loop].reports; }
  [[nodiscard]] const ControllerMetrics& metrics() const { return metrics_; }
  [[nodiscard]] const PlacementMonitor& placement() const { return placement_; }

 private:
  struct LoopState {
    Mailbox<StoreReport> reports;
    StoreReport last;
    StallDetector stalls;
  };

  // DirectoryMachine::Owner
  void OnApplied(const directory::Applied& applied, raft::LogIndex index) override;
  void OnOffice(bool leads, raft::Term term) override;
  void OnConfirmed(raft::ReadId read, raft::LogIndex index) override;

  [[nodiscard]] bool is_registered() const { return incarnation_ != Incarnation(0); }
  void TakeReports();
  void MergeReports();
  void AnnounceDemotion() const;
  void UpdateIncarnation();
  void MaybeTransferToServingSet();
  void AnswerJoinRequests();
  void MaybeRegister();
  void MaybeRequestLease();
  void UpdateLease();
  void PublishView();
  void Send(const std::string& node, const Word& message);
  void HandleMessage(const Word& message);

  const MemberOptions options_;
  const Environment environment_;
  const NodeId self_;
  group::Host* host_ = nullptr;
  std::uint64_t now_ms_ = 0;

  directory::Directory directory_;
  bool has_changed_ = true;  // since the last view
  raft::Status status_;      // of group 0
  PlacementMonitor placement_{directory_};
  bool is_elected_ = false;
  std::optional<DirectoryLeadership> leadership_;

  Mailbox<DirectoryView> views_;
  std::vector<LoopState> loops_;
  DirectoryView view_;
  StoreReport store_;     // what holds for all loops
  StallDetector stalls_;  // of the loop that has been silent longest
  Connectivity connectivity_;
  std::uint64_t was_fit_to_lead_ms_ = 0;

  Incarnation incarnation_;
  std::uint64_t generation_ = 0;
  // Before this node registers, the store has to be running and have ended the last incarnation.
  raft::LogIndex store_applied_min_{1};
  bool is_deregistering_ = false;
  std::uint64_t next_registration_ms_ = 0;
  directory::LeaseHolder lease_;
  directory::LeaseRefusal last_refusal_ = directory::LeaseRefusal::kNone;
  std::uint64_t lease_until_ms_ = 0;
  ControllerMetrics metrics_;
};

}  // namespace tern::life
