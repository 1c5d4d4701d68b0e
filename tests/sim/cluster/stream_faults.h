// The planted faults of streams and queues. Each part changes nothing for any other fault.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/store/loop/store_link.h"
#include "broker/store/state/entry.h"
#include "tests/sim/cluster/fault.h"

namespace tern::sim::cluster {

// In the definitions that the nodes get.
void PlantStreamFault(Fault fault, streams::Definitions& definitions);
// In an entry that a leader proposes.
void PlantStreamFault(Fault fault, replica::ShardEntry& entry);
// In an operator's call.
void PlantStreamFault(Fault fault, streams::call::Retry& retry);

// In a reactor's requests.
class FaultyStreamLink final : public replica::StoreLink {
 public:
  FaultyStreamLink(net::Loop& reactor, replica::ShardLoops& store, Fault fault)
      : StoreLink(reactor, store), fault_(fault) {}

  void Submit(replica::Request&& request) override;

 private:
  void EditCall(streams::Call& call);

  const Fault fault_;
  std::optional<replica::Request> delayed_;
  std::uint64_t reads_ = 0;
};

}  // namespace tern::sim::cluster
