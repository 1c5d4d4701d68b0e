// Why a node does not talk to another.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace tern::peer {

// Values are part of the wire format; zero is reserved.
enum class RefusalReason : std::uint8_t {
  kMalformed = 1,     // no introduction of ours
  kVersion = 2,       // no version in common
  kCluster = 3,       // another cluster
  kWrongNode = 4,     // the sender meant to reach somebody else
  kOwnName = 5,       // calls itself as we do
  kUnknown = 6,       // not among our peers
  kIncarnation = 7,   // a life that is over
  kOlderBoot = 8,     // a process older than one we have seen: a disk that was put back in time
  kTwoProcesses = 9,  // the same start as another process: copies of one disk
  kLane = 10,         // a lane that is not here
};
inline constexpr std::size_t kRefusalReasons = 10;
using RefusalCounts = std::array<std::uint64_t, kRefusalReasons + 1>;  // by RefusalReason
[[nodiscard]] std::string_view Name(RefusalReason reason);

// For a peer below kVersionMin or Peer::version_min.
inline constexpr std::string_view kOlderReleaseAdvice =
    "it runs an older release, and a rolling upgrade needs 0.8 with data format 12 on every node. "
    "Prepare a rollback, and start all nodes with this release. Or, if no quorum has run it yet, "
    "go back to the previous release and finish the upgrade to 0.8.0 first, without "
    "cluster.formats (upgrade.md in the manual)";

struct Refusal {
  RefusalReason reason = RefusalReason::kMalformed;
  std::string sentence;  // names both nodes
};

}  // namespace tern::peer
