// Changes of the subscriptions of one shard's sessions.
//
// A subscription enters the lists and the index before its entry is proposed, and leaves them when
// the entry that ends it is applied (G3). Between the two the lists have more than the log; when
// the last entry about a subscription is applied, what the shard says is final. Home: the worker.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/replica/leader/feeder.h"
#include "broker/replica/leader/led_session.h"
#include "broker/replica/leader/proposals.h"
#include "broker/replica/leader/slice.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/replica/shard/shard.h"

namespace tern::replica {

class Claims;

class Subscribing {
 public:
  Subscribing(WorkerParts& worker, Proposals& proposals, Feeder& feeder)
      : worker_(worker), proposals_(proposals), feeder_(feeder) {}

  void Read(const Shard& shard) { shard_ = &shard; }

  void Subscribe(LedSession& session, std::vector<session::Subscription> asked);
  // Gives the subscriptions that were restored from the shard their logged floors. True when done.
  [[nodiscard]] bool RestoreFloors(Claims& claims, Slice& slice);
  void StepDown() { restored_floor_ = 0; }
  void Unsubscribe(LedSession& session, std::vector<std::string> filters);
  void OnApplied(const SubscribeProposal& proposal, const Applied& applied);
  void OnApplied(const UnsubscribeProposal& proposal, const Applied& applied);

 private:
  // False when there is no room for one more; nothing changed.
  [[nodiscard]] bool Place(LedSession& session, const session::Subscription& asked);
  void FinishSubscribe(LedSession& session, const std::vector<routing::Slot>& pending);
  void Settle(LedClient& client, SessionId id, const std::vector<std::string>& filters);

  WorkerParts& worker_;
  Proposals& proposals_;
  Feeder& feeder_;
  const Shard* shard_ = nullptr;
  std::uint64_t restored_floor_ = 0;                              // the number of the last record
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // for callbacks that outlive this
};

}  // namespace tern::replica
