// The short pauses of a shard loop, as a busy machine causes them.
#pragma once

#include "tests/sim/plan.h"
#include "tests/sim/rng.h"

namespace tern::sim::mqtt {

// Up to half a second, which is no stall yet. Each order of magnitude is about as likely.
[[nodiscard]] inline Micros DrawLoopPause(Rng& rng) {
  return rng.Between(kMillisecond, kMillisecond << rng.Between(2, 9));
}

}  // namespace tern::sim::mqtt
