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

// The same, and streams with low limits for a RetentionRun: "small" with one or two queues, and the
// queue "tight" with its own. In half of these runs the wall clocks differ and jump.
[[nodiscard]] Plan AddRetention(Plan plan);

// Draws the queue's timeout, attempts and pauses.
void DrawAttempts(Rng& rng, streams::Queue& queue);

// What the nodes get: all streams of the plan, and with lasting faults a queue for each node's
// canaries.
[[nodiscard]] streams::Definitions CollectDefinitions(const Plan& plan);

// Adds none if the plan has no streams.
void AddConsumers(mqtt::Stage& stage, Rng& rng, const Plan& plan, StreamHistory& history,
                  std::vector<std::unique_ptr<mqtt::Client>>& clients);

}  // namespace tern::sim::cluster
