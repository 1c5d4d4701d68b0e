// Removes expired messages from the queues of offline sessions, where they would otherwise take
// disk space until the client returns. Works incrementally, and more often while the disk is full.
// While tenants are full, extra passes visit only their sessions, unless global ones hold
// tenants' messages.
#pragma once

#include <cstdint>
#include <string>

#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/protocol/slice.h"

namespace tern::replica {

class QueueDispatcher;
class SessionOwners;

class ExpirySweeper {
 public:
  ExpirySweeper(LeaderContext& context, Proposals& proposals, SessionOwners& owners,
                QueueDispatcher& dispatcher)
      : context_(context), proposals_(proposals), owners_(owners), dispatcher_(dispatcher) {}

  void BecomeLeader();
  // These two require that this node leads. The deadline is in loop time; INT64_MAX: none.
  void MaybeSweep();
  [[nodiscard]] std::int64_t GetNextDeadline() const;

 private:
  // Returns false if the slice ends before the queue.
  bool SweepQueue(const SessionRecord& record, Slice& slice, AcknowledgeEntry& entry);
  void OnApplied(const AcknowledgeEntry& entry);

  LeaderContext& context_;
  Proposals& proposals_;
  SessionOwners& owners_;
  QueueDispatcher& dispatcher_;
  // Where the pass continues. The client ID is empty between passes.
  std::string client_id_;
  std::uint64_t sequence_ = 0;
  std::int64_t swept_ms_ = 0;
  std::int64_t wholly_swept_ms_ = 0;
  bool is_whole_pass_ = true;
  bool is_entry_pending_ = false;
};

}  // namespace tern::replica
