// Adds a stream, two queues and their consumers to a random run.
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/cluster/run.h"
#include "tests/sim/cluster/stream_history.h"

namespace tern::sim::cluster {

// The stream "all" keeps what the run's clients publish. The queue "part" takes some of it, and the
// queue "own" has a stream of its own.
[[nodiscard]] Plan AddStreams(Plan plan);

// Adds none if the plan has no streams.
void AddConsumers(mqtt::Stage& stage, Rng& rng, const Plan& plan, StreamHistory& history,
                  std::vector<std::unique_ptr<mqtt::Client>>& clients);

}  // namespace tern::sim::cluster
