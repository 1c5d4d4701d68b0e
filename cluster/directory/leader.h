// What the leader of the directory does beside applying: answers questions for leases, declares
// down whose lease ran out, lets one of a pair go that stays apart, brings joiners up, and has
// shards moved.
//
// Holds the memory of one term and is dropped with the office. Decides, proposes and answers
// through Duties; what was proposed shows when it is applied, in the Directory that it reads. Time
// is a parameter (milliseconds of this node's CLOCK_BOOTTIME). Home: group 0's worker. Pure
// otherwise.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/directory/lease.h"
#include "cluster/directory/links.h"
#include "cluster/directory/rebalancer.h"
#include "cluster/directory/serving_set.h"

namespace tern::directory {

// "May I go on serving?", from a node that has passed through all its loops first.
struct LeaseQuestion {
  NodeId node;
  Incarnation incarnation;
  std::uint64_t number = 0;         // the asker's
  raft::LogIndex applied;           // of group 0, at the asker
  std::vector<NodeId> unreachable;  // live nodes that it cannot reach
};

struct LeaseAnswer {
  std::uint64_t number = 0;
  LeaseRefusal refusal = LeaseRefusal::kNone;
  raft::LogIndex committed;    // when it was confirmed: a joiner must have applied it
  raft::LogIndex all_applied;  // every up node has applied so much (rule 5)
};

class Leader {
 public:
  class Duties {
   public:
    virtual ~Duties() = default;
    // The index that the entry will have if this node goes on leading. Nothing: not now (too much
    // is uncommitted); it is tried again at a later tick.
    virtual std::optional<raft::LogIndex> Propose(const Entry& entry) = 0;
    // Asks a majority whether this node still leads; answered by Confirmed() or never.
    virtual void Confirm(std::uint64_t round) = 0;
    virtual void Answer(NodeId node, const LeaseAnswer& answer) = 0;
    // This node is in the way of what comes next while it leads: another one shall.
    virtual void StepAside() = 0;
    // How long the node has not been up, also before this term.
    [[nodiscard]] virtual std::uint64_t GetDowntimeMs(NodeId node) const = 0;
  };

  struct Options {
    LeaseTimes lease;
    std::uint64_t replace_after_ms = 0;  // 0: replicas of down nodes are never rebuilt
  };

  // `directory` has applied everything of earlier terms. All outlive this.
  Leader(const Options& options, const Directory& directory, NodeId self, Duties& duties,
         std::uint64_t now_ms);
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  // Only its nodes come up and stay up. Without one, broken links are settled pair by pair.
  void SetServingSet(std::optional<NodeSet> nodes) { serving_set_ = nodes; }
  void OnQuestion(const LeaseQuestion& question, std::uint64_t now_ms);
  // A process that was declared down stays down while it is outside the serving set.
  [[nodiscard]] bool DefersRegistration(const Registration& registration) const;
  // The node goes by itself (SIGTERM): its end need not wait for its lease.
  void OnFarewell(NodeId node, Incarnation incarnation);
  // What was to come of a SectionChange has in one shard, as its leader says: a learner votes
  // (kPromote), or a replica has left the group (kWithdraw). Both are for good.
  void OnSeated(const PlaceChange& change);
  // An operator begins a doubling, or a new shard is ready. The other splits begin by themselves.
  void OnSplitStep(const SplitStep& step);
  // Rounds are confirmed in order; one confirms all before it.
  void Confirmed(std::uint64_t round, raft::LogIndex committed, std::uint64_t now_ms);
  // Group 0 has applied so far here.
  void OnApplied(raft::LogIndex applied, raft::LogIndex committed, std::uint64_t now_ms);
  // At least ten times a second. Also sends the questions of this turn round.
  void Tick(std::uint64_t now_ms);

  // The lowest index that every up node has reported as applied; never goes back.
  [[nodiscard]] raft::LogIndex AllApplied() const { return all_applied_; }

 private:
  struct Waiting {
    NodeId node;
    Incarnation incarnation;
    std::uint64_t number;
    std::uint64_t round;  // 0: not sent round yet
  };
  // What one living incarnation has told.
  struct Known {
    Incarnation incarnation;
    raft::LogIndex applied;
    // While it joins: what was committed when its first lease was confirmed, and has to be applied
    // there; where its NodeUp will stand.
    std::optional<raft::LogIndex> must_apply;
    std::optional<raft::LogIndex> up_at;
    std::optional<std::uint64_t> grace_end_ms;
  };

  Known& Of(NodeId node, Incarnation incarnation);
  [[nodiscard]] bool IsExcluded(NodeId node) const {
    return serving_set_ && !serving_set_->test(PlaceOf(node));
  }
  void ExcuseStall(std::uint64_t now_ms);
  void DeclareDown(std::uint64_t now_ms);
  void LetGo(std::uint64_t now_ms);
  void BringUp(std::uint64_t now_ms);
  [[nodiscard]] bool AreLinksConfirmed(NodeId joiner) const;
  void MoveShards();
  void ContinueDoubling();
  [[nodiscard]] Candidate MakeCandidate(const Node& node) const;
  void ProposeMoves(std::span<const Candidate> candidates);
  void CountApplied();

  const Options options_;
  const Directory& directory_;
  const NodeId self_;
  Duties& duties_;
  LeaseGrantor grantor_;
  std::uint64_t stalled_from_ms_;  // Later time is excused, until the next confirmation.
  LinkWatch links_;
  std::optional<NodeSet> serving_set_;
  Rebalancer rebalancer_{directory_};
  std::vector<Waiting> waiting_;  // by round; one a node
  std::uint64_t last_round_ = 0;
  std::map<NodeId, Known> known_;
  raft::LogIndex applied_;  // here
  raft::LogIndex committed_;
  raft::LogIndex all_applied_;
  std::optional<raft::LogIndex> moving_;  // where the last change of who keeps what will stand
};

}  // namespace tern::directory
