// Compares what the clients of AddRetention() saw with what the logs had, after a run has drained.
#pragma once

#include <span>
#include <vector>

#include "tests/sim/cluster/stream_auditor.h"

namespace tern::sim::cluster {

[[nodiscard]] std::vector<mqtt::Verdict> CheckRetention(const StreamAuditor& auditor,
                                                        const mqtt::Story& story,
                                                        std::span<const mqtt::Message> refused);

}  // namespace tern::sim::cluster
