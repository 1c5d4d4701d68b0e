// May this node serve? A confirmed question (rule 2), its two sides.
//
//   node: Ask(now) --question--> leader of the directory: Admit() -> confirmed by a majority since
//   node: Answered(question) <--granted-- the question came -> Granted()
//
// The node counts from when it asked, the leader from when it answered, so the node's picture is
// never the longer one. Time is milliseconds of each side's own clock (CLOCK_BOOTTIME); only its
// rate matters. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/directory/nodes.h"
#include "cluster/directory/types.h"
#include "cluster/raft/types.h"

namespace tern::directory {

struct LeaseTimes {
  std::uint64_t lease_ms = 2000;
  std::uint64_t renew_ms = 400;
  // A node that has not applied what was committed so long ago gets none.
  std::uint64_t lag_ms = 2000;
};

// The node's side. Home: the thread that asks; the end of the lease is published to reactors.
class LeaseHolder {
 public:
  explicit LeaseHolder(LeaseTimes times) : times_(times) {}

  // The number of the question to send, if it is time for one.
  [[nodiscard]] std::optional<std::uint64_t> Ask(std::uint64_t now_ms);
  // Granted: the lease runs from when that question was asked. An answer to an older question than
  // one already answered changes nothing.
  void Granted(std::uint64_t question);
  // The incarnation is over, or wall time jumped against boot time: nothing that was asked before
  // counts any more.
  void Forget();

  // Valid before this time; 0: no lease.
  [[nodiscard]] std::uint64_t UntilMs() const { return until_ms_; }
  [[nodiscard]] bool ValidAt(std::uint64_t now_ms) const { return now_ms < until_ms_; }

 private:
  struct Question {
    std::uint64_t number;
    std::uint64_t asked_ms;
  };

  const LeaseTimes times_;
  std::deque<Question> open_;  // by number; none older than a lease
  std::uint64_t last_number_ = 0;
  std::optional<std::uint64_t> asked_ms_;
  std::uint64_t until_ms_ = 0;
};

enum class LeaseRefusal : std::uint8_t {
  kNone,
  kNotAlive,   // that incarnation is over
  kCondemned,  // its end is proposed
  kLags,       // has not applied what is old
  kNotLinked,  // let go because it cannot reach another live node (rule 4)
};

[[nodiscard]] std::string_view Sentence(LeaseRefusal refusal);

// The side of the directory's leader: its memory of one term. Lost with the office.
class LeaseGrantor {
 public:
  // A new leader knows nothing of old grants: each incarnation that is alive counts as granted now.
  LeaseGrantor(LeaseTimes times, const Nodes& nodes, std::uint64_t now_ms);

  // The commit index is known to be so far; remembered against kLags.
  void Committed(raft::LogIndex index, std::uint64_t now_ms);
  // A question came. kNone: ask a majority, then call Granted() if it confirms.
  [[nodiscard]] LeaseRefusal Admit(NodeId node, Incarnation incarnation, raft::LogIndex applied,
                                   const Nodes& nodes, std::uint64_t now_ms);
  // Confirmed: the answer may go out, if this says so. False: its end was proposed meanwhile.
  [[nodiscard]] bool Granted(NodeId node, Incarnation incarnation, std::uint64_t now_ms);

  // The leader could renew no lease for `stall_ms`, so that time does not count against any node.
  // Waiting longer for a lease to end is always safe.
  void ExcuseStall(std::uint64_t stall_ms, std::uint64_t now_ms);

  // Whose lease has certainly run out: to be proposed as down. Each is named once; from then on it
  // gets no renewal.
  [[nodiscard]] std::vector<std::pair<NodeId, Incarnation>> TakeExpired(const Nodes& nodes,
                                                                        std::uint64_t now_ms);
  // The proposal could not be made: it is named again. Still no renewal.
  void NotProposed(NodeId node, Incarnation incarnation);
  // No renewal for this incarnation from now on: it is let go (rule 4), or its end is proposed.
  void Condemn(NodeId node, Incarnation incarnation, LeaseRefusal why);

 private:
  struct Grant {
    Incarnation incarnation;
    std::uint64_t until_ms = 0;
    LeaseRefusal condemned = LeaseRefusal::kNone;
    bool proposed = false;
  };
  struct Mark {
    std::uint64_t at_ms;
    raft::LogIndex committed;
  };

  Grant& Of(NodeId node, Incarnation incarnation, std::uint64_t now_ms);

  const LeaseTimes times_;
  std::map<NodeId, Grant> grants_;
  std::deque<Mark> marks_;     // rising; bounded by kMarksPerLag
  raft::LogIndex old_commit_;  // what was committed lag_ms ago
};

}  // namespace tern::directory
