// Changes of the subscriptions of one shard's sessions.
//
// A subscription enters the lists and the index before its entry is proposed, and leaves them when
// the entry that ends it is applied (G3). Between the two the lists have more than the log; when
// the last entry about a subscription is applied, what the shard says is final.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/leader/queue_dispatcher.h"
#include "broker/store/leader/session_owners.h"
#include "broker/store/protocol/slice.h"

namespace tern::replica {

class SubscribeHandler {
 public:
  SubscribeHandler(LeaderContext& context, Proposals& proposals, SessionOwners& owners,
                   QueueDispatcher& dispatcher)
      : context_(context), proposals_(proposals), owners_(owners), dispatcher_(dispatcher) {}

  void Subscribe(LedSession& session, std::vector<session::Subscription> asked);
  // Gives the subscriptions that were restored from the shard their logged floors. True when done.
  [[nodiscard]] bool RestoreFloors(Slice& slice);
  void StepDown() {
    restored_floor_ = 0;
    committed_.clear();
  }
  void Unsubscribe(LedSession& session, std::vector<std::string> filters);
  void OnApplied(const SubscribeProposal& proposal, const Applied& applied);
  void OnApplied(const UnsubscribeProposal& proposal, const Applied& applied);
  // Responds to the SUBSCRIBEs that have waited for this LeaderOutput::route_barrier.
  void ConfirmRoutes(std::uint64_t barrier);

 private:
  // A SUBSCRIBE that waits until all nodes have its routes. Bounded: one per connection.
  struct Committed {
    std::uint64_t barrier;
    SessionId session;
    std::vector<routing::Slot> pending;  // in the FloorTable
    Event response;
  };

  // False when there is no room for one more; nothing changed.
  [[nodiscard]] bool Place(LedSession& session, const session::Subscription& asked);
  void Settle(LedClient& client, SessionId id, const std::vector<std::string>& filters);

  LeaderContext& context_;
  Proposals& proposals_;
  SessionOwners& owners_;
  QueueDispatcher& dispatcher_;
  std::uint64_t restored_floor_ = 0;  // the number of the last record
  std::deque<Committed> committed_;
  std::uint64_t last_barrier_ = 0;
};

}  // namespace tern::replica
