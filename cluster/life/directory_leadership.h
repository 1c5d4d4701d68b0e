// One term as the directory's leader: bootstraps the directory, registers nodes, and runs
// directory::Leader and the membership changes of Raft group 0.
//
// Used on the control thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/directory/leader.h"
#include "cluster/group/host.h"
#include "cluster/life/control_state.h"
#include "cluster/life/member_options.h"
#include "cluster/life/words.h"

namespace tern::life {

class DirectoryLeadership final : private directory::Leader::Duties {
 public:
  struct Environment {
    const MemberOptions& options;
    const directory::Directory& directory;
    group::Host& host;
    const PlacementMonitor& placement;
    const StoreReport& store;          // always the latest
    const Connectivity& connectivity;  // likewise
    // To any node, this one included.
    std::function<void(const std::string& node, const Word& message)> send;
  };

  // The directory has applied all entries of earlier terms.
  DirectoryLeadership(Environment environment, std::uint64_t now_ms);

  void Turn(std::uint64_t now_ms);
  void HandleRequest(const Word& request, std::uint64_t now_ms);
  void ConfirmReads(raft::ReadId read, raft::LogIndex index);

  // Prefers a node that is not demoted.
  void Transfer() { TransferTo(FindAnySuccessor()); }
  [[nodiscard]] bool HasSuccessor() const { return FindAnySuccessor().has_value(); }

  [[nodiscard]] std::size_t pending_reads() const { return reads_.size(); }

 private:
  struct Read {
    raft::ReadId id;
    std::uint64_t round;
    std::optional<raft::LogIndex> index;  // once confirmed
  };

  // directory::Leader::Duties
  std::optional<raft::LogIndex> Propose(const directory::Entry& entry) override;
  void Confirm(std::uint64_t round) override;
  void Answer(NodeId node, const directory::LeaseAnswer& answer) override;
  void StepAside() override { Transfer(); }
  [[nodiscard]] std::uint64_t GetDowntimeMs(NodeId node) const override {
    return environment_.placement.GetDowntimeMs(node, now_ms_);
  }

  [[nodiscard]] const raft::Core& core() const {
    return environment_.host.Find(directory::kGroup)->core();
  }
  void ProposeBootstrap();
  [[nodiscard]] bool LacksStoredSplit() const;
  // Propose() without the check of the format.
  std::optional<raft::LogIndex> Append(const directory::Entry& entry);
  // False while the directory lacks a setting of MemberOptions::get_upgrade_step.
  [[nodiscard]] bool Upgrade(const raft::Status& status);
  void RegisterNode(const directory::Registration& registration, std::uint64_t now_ms);
  void ReconcileVoters();
  [[nodiscard]] bool VotesInFirstShard(NodeId node) const;
  [[nodiscard]] bool MayLead(NodeId id) const;
  [[nodiscard]] bool IsDemoted(NodeId node) const;
  [[nodiscard]] std::optional<NodeId> FindSuccessor(bool is_demoted) const;
  [[nodiscard]] std::optional<NodeId> FindAnySuccessor() const;
  void TransferTo(std::optional<NodeId> successor) const;

  const Environment environment_;
  const directory::Directory& directory_;
  const NodeId self_;
  directory::Leader leader_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t next_tick_ms_ = 0;
  raft::LogIndex last_order_;
  std::map<directory::DiskId, std::uint64_t> registering_since_ms_;
  std::deque<Read> reads_;
};

}  // namespace tern::life
