// Checks G11 after a run has drained. Pure.
#pragma once

#include <span>
#include <vector>

#include "broker/streams/calls.h"
#include "tests/sim/cluster/stream_history.h"
#include "tests/sim/mqtt/judge.h"

namespace tern::sim::cluster {

// `statuses` has the final description of each shard, from its leader. Only the streams that queues
// own may have been trimmed.
[[nodiscard]] std::vector<mqtt::Verdict> CheckStreams(const streams::Definitions& definitions,
                                                      const mqtt::Story& story,
                                                      const StreamHistory& history,
                                                      std::span<const streams::Reply> statuses,
                                                      bool has_jumping_clocks);

}  // namespace tern::sim::cluster
