// Faults that are never repaired while progress is required (G14), and how they are drawn. The
// *core* is the set of nodes that they spare, together with the links among those.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/peer/simulated_net.h"
#include "tests/sim/plan.h"
#include "tests/sim/rng.h"

namespace tern::sim::cluster {

enum class LinkFaultKind : std::uint8_t { kCut, kLosesLargeFrames, kSlow, kFlapping };
inline constexpr std::uint64_t kLinkFaultKinds = 4;

struct LinkFault {
  std::size_t from = 0;
  std::size_t to = 0;
  LinkFaultKind kind = LinkFaultKind::kCut;
  peer::SimulatedNet::Impairment impairment = {};
  bool resets = false;  // Both ends notice at once that it is cut.
  Micros period = 0;    // of a flapping link, which is cut for `outage` of each
  Micros outage = 0;
};

struct NodeFault {
  enum class Kind : std::uint8_t { kDead, kPaused, kHungDisk, kHungThread };
  std::size_t node = 0;
  Kind kind = Kind::kDead;
};

struct LastingFaults {
  std::vector<LinkFault> links;
  std::vector<NodeFault> nodes;

  [[nodiscard]] bool DegradesLink() const;
};

// Three nodes with bad links of one kind. Consecutive numbers go through every set of directed
// links that spares a pair, then through the leaders, the arbiters and the kinds.
struct LinkPattern {
  static constexpr std::uint64_t kLinkSets = 36;
  static constexpr std::uint64_t kPerKind = kLinkSets * 3 * 3;

  explicit LinkPattern(std::uint64_t number);
  [[nodiscard]] LastingFaults DrawFaults(Rng& rng) const;

  unsigned links = 0;  // two bits for each pair
  std::size_t leader;  // of the directory
  std::optional<std::size_t> arbiter;
  LinkFaultKind kind;
};

[[nodiscard]] LastingFaults DrawLastingFaults(const std::vector<bool>& is_in_core, Rng& rng);
[[nodiscard]] std::string Describe(const LinkFault& fault);

}  // namespace tern::sim::cluster
