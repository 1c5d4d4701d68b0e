// Changes of the subscriptions of one shard's sessions.
//
// A subscription enters the lists and the index before its entry is proposed, and leaves them when
// the entry that ends it is applied (G3). Between the two the lists have more than the log; when
// the last entry about a subscription is applied, what the shard says is final. Home: the worker.
#pragma once

#include <string>
#include <vector>

#include "broker/replica/leader/feeder.h"
#include "broker/replica/leader/led_session.h"
#include "broker/replica/leader/proposals.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/replica/shard/shard.h"

namespace tern::replica {

class Subscribing {
 public:
  Subscribing(WorkerParts& worker, Proposals& proposals, Feeder& feeder)
      : worker_(worker), proposals_(proposals), feeder_(feeder) {}

  void Read(const Shard& shard) { shard_ = &shard; }

  void Subscribe(LedSession& session, std::vector<session::Subscription> asked);
  void Unsubscribe(LedSession& session, std::vector<std::string> filters);
  void OnApplied(const SubscribeProposal& proposal, const Applied& applied);
  void OnApplied(const UnsubscribeProposal& proposal, const Applied& applied);

 private:
  // False when there is no room for one more; nothing changed.
  [[nodiscard]] bool Place(LedSession& session, const session::Subscription& asked);
  void Settle(LedClient& client, SessionId id, const std::vector<std::string>& filters);

  WorkerParts& worker_;
  Proposals& proposals_;
  Feeder& feeder_;
  const Shard* shard_ = nullptr;
};

}  // namespace tern::replica
