// Who talks to whom between nodes, and on which lane.
//
// A lane is one direction of talk from one node to another, in order, with credit of its own. Lanes
// of different classes wait for each other nowhere, so a snapshot delays no heartbeat.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/base/named_type.h"

namespace tern::peer {

// Values are part of the wire format; zero is reserved.
enum class LaneClass : std::uint8_t {
  kConfirm = 1,   // heartbeats, votes, confirmations: small and urgent
  kAppend = 2,    // entries of logs and their answers
  kMessages = 3,  // what reactors and shards say to each other; several lanes
  kSnapshot = 4,  // whole states in chunks
  kQuestion = 5,  // what operators ask, and the answers
};
inline constexpr std::size_t kLaneClasses = 5;
[[nodiscard]] constexpr bool IsKnown(LaneClass kind) {
  return kind >= LaneClass::kConfirm && kind <= LaneClass::kQuestion;
}
[[nodiscard]] std::string_view Name(LaneClass kind);

struct Lane {
  LaneClass kind = LaneClass::kConfirm;
  std::uint8_t number = 0;  // 0, but for kMessages

  friend constexpr auto operator<=>(const Lane&, const Lane&) = default;
};

// Tells nodes apart that had one name after another: the number of a node that came after the
// founding, 1 of a founder.
using Incarnation = NamedType<std::uint64_t, struct IncarnationTag>;

// One running process of a node. The number is raised and synced at each start; the nonce is drawn
// at each start, so that two processes started from copies of one disk differ.
struct Boot {
  std::uint64_t number = 0;
  std::uint64_t nonce = 0;

  friend constexpr bool operator==(const Boot&, const Boot&) = default;
};

// How a node introduces itself.
struct Identity {
  std::string cluster;
  std::string node;
  Incarnation incarnation;
  Boot boot;

  friend bool operator==(const Identity&, const Identity&) = default;
};

// The last boot that a disk has registered in the directory.
struct RegisteredBoot {
  Incarnation incarnation_max;  // A later incarnation is another disk, which counts its own boots.
  Boot boot;

  friend constexpr bool operator==(const RegisteredBoot&, const RegisteredBoot&) = default;
};

// A node that may talk to us and that we talk to.
struct Peer {
  std::string node;
  std::string address;  // host:port
  // Those before it have gone: who claims to be one of them is refused.
  Incarnation incarnation_min;
  std::optional<RegisteredBoot> registered = std::nullopt;
  // Of the link protocol. A process that speaks only older ones is refused.
  std::uint32_t version_min = 1;

  friend bool operator==(const Peer&, const Peer&) = default;
};

// Names of nodes and clusters: 1 to 64 letters, digits, '.', '-' and '_'. So a name that came from
// outside can stand in a sentence.
[[nodiscard]] bool IsName(std::string_view text);

// What the owner calls a frame; means nothing to the channel.
using FrameKind = NamedType<std::uint16_t, struct FrameKindTag>;

// Bounds of one lane, at each end of it. A frame is charged with its payload's bytes; the one that
// passes a bound in bytes is the last.
struct LaneLimits {
  // Frames that wait to be sent; more are refused.
  std::size_t queue_frames = 4096;
  std::size_t queue_bytes = 4U << 20U;
  // Frames that were received and whose batches are still held. The sender gets this as its credit.
  std::size_t window_frames = 4096;
  std::size_t window_bytes = 4U << 20U;
};

struct Limits {
  std::size_t message_lanes = 1;          // 1 to kMessageLanesMax; the same on all nodes
  std::size_t frame_bytes = 4U << 20U;    // the largest payload
  std::size_t batch_bytes = 256U << 10U;  // a write is closed when it has grown to this
  std::array<LaneLimits, kLaneClasses> lanes{{
      {4096, 1U << 20U, 4096, 1U << 20U},    // kConfirm
      {4096, 16U << 20U, 4096, 8U << 20U},   // kAppend
      {16384, 8U << 20U, 16384, 8U << 20U},  // kMessages
      {16, 4U << 20U, 16, 4U << 20U},        // kSnapshot
      {64, 8U << 20U, 64, 8U << 20U},        // kQuestion
  }};

  [[nodiscard]] const LaneLimits& Of(LaneClass kind) const {
    return lanes[static_cast<std::size_t>(kind) - 1];
  }
  [[nodiscard]] bool Has(Lane lane) const {
    return IsKnown(lane.kind) &&
           lane.number < (lane.kind == LaneClass::kMessages ? message_lanes : std::size_t{1});
  }
};
inline constexpr std::size_t kMessageLanesMax = 16;

}  // namespace tern::peer
