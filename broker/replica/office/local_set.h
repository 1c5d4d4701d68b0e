// A shard set of a single node. Its leader never changes, so requests are neither encoded nor kept
// for a repeat, as those of a Section are.
//
// The queue holds the requests of one turn.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/replica/leader/store_leader.h"
#include "broker/replica/office/serial_events.h"
#include "broker/replica/office/shard_set.h"
#include "broker/replica/office/turn_load.h"

namespace tern::replica {

class LocalSet final : public ShardSet {
 public:
  LocalSet(std::uint32_t number, EventSink& events, TurnLoad& load)
      : number_(number), load_(load), events_(events) {}

  // For its leader.
  [[nodiscard]] EventSink& events() { return events_; }
  // Before the first turn.
  void Attach(StoreLeader& leader) { leader_ = &leader; }
  [[nodiscard]] bool has_queued() const { return !queued_.empty(); }

  void Submit(StoreRequest&& request, RequestSender sender) override;
  // A floor is returned from within the call, a page never.
  void Forward(LeaderRequest&& request) override;
  void RunQueued() override;
  [[nodiscard]] bool CanRunOnWorker() const override { return leader_->CanRunOnWorker(); }
  void RunLeader() override { leader_->FlushShards(); }
  [[nodiscard]] StoreLeader& store() override { return *leader_; }

 private:
  void Enqueue(StoreRequest&& request);

  const std::uint32_t number_;
  TurnLoad& load_;
  SerialEvents events_;
  StoreLeader* leader_ = nullptr;
  std::vector<StoreRequest> queued_;
  std::vector<StoreRequest> running_;
};

}  // namespace tern::replica
