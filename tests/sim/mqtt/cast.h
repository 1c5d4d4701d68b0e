// The clients of a run by what they do with their lives.
//
//   n/<publisher>/<0..1>   the mixed load          r/<n>   retained values
//   w/<n>                  wills                   x/late  what a replaced connection still says
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/mqtt/client.h"

namespace tern::sim::mqtt {

// How often anything happens; drawn from the seed.
struct Pace {
  double publish = 0.2;  // in a turn
  double leave = 0.004;  // of those that come and go
  double back = 0.02;
  Micros ack_delay = 20 * kMillisecond;
};

// The clients that `plan_bits` (one bit a kind) asks for; publishers and a subscriber always.
[[nodiscard]] std::vector<std::unique_ptr<Client>> MakeCast(Stage& stage, Rng& rng,
                                                            std::uint32_t plan_bits,
                                                            const Pace& pace);
inline constexpr int kCastKinds = 12;
// Further clients, whose filters contain their IDs. No plan draws this bit.
inline constexpr std::uint32_t kCastOfDevices = 1U << kCastKinds;
// The kinds from here on are the clients of impatient.h. Plans draw them last.
inline constexpr int kFirstImpatientKind = 10;
[[nodiscard]] inline std::uint32_t DrawImpatientKinds(Rng& rng) {
  const auto kinds =
      static_cast<std::uint32_t>(rng.Below(1U << (kCastKinds - kFirstImpatientKind)));
  return kinds << kFirstImpatientKind;
}
[[nodiscard]] std::string_view CastKindName(int kind);

// Adds the clients of MakeCast() and a subscriber of everything, in this tenant.
void AddTenantCast(Stage& stage, Rng& rng, std::string_view tenant, std::uint32_t plan_bits,
                   const Pace& pace, std::vector<std::unique_ptr<Client>>& cast);

// Adds durable subscribers of the same topics, which stay, come and go, or return at the end.
void AddFanOut(Stage& stage, Rng& rng, int count, const Pace& pace,
               std::vector<std::unique_ptr<Client>>& cast);

}  // namespace tern::sim::mqtt
