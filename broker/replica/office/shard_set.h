// A shard set as the router and the store workers see it, wherever its leader is.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/replica/office/leader_request.h"
#include "broker/replica/office/store_request.h"

namespace tern::replica {

// Which set has the session of a request's connection.
enum class RequestSender : std::uint8_t { kThisSet, kOtherSet, kNoSession };

class ShardSet {
 public:
  // A client's message or acknowledgement. A publish must be for plain subscriptions only.
  // While TurnLoad is collecting, it waits for RunQueued().
  virtual void Submit(StoreRequest&& request, RequestSender sender) = 0;
  // Any other request. A client's requests keep their order across both functions.
  virtual void Forward(LeaderRequest&& request) = 0;

  virtual void RunQueued() = 0;
  // Whether a store worker may call RunQueued() and RunLeader().
  [[nodiscard]] virtual bool CanRunOnWorker() const = 0;
  // Has the local leader propose and deliver.
  virtual void RunLeader() = 0;

  // This node's leader of the set, whether it leads or not.
  [[nodiscard]] virtual StoreLeader& store() = 0;

 protected:
  ~ShardSet() = default;
};

// `owners` is a range of smart pointers.
template <typename Owners>
[[nodiscard]] std::vector<ShardSet*> ListSets(const Owners& owners) {
  std::vector<ShardSet*> sets;
  sets.reserve(owners.size());
  for (const auto& owner : owners) sets.push_back(owner.get());
  return sets;
}

}  // namespace tern::replica
