// What leader and follower say to each other while a state is on its way. FORMAT.md has the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "cluster/peer/types.h"
#include "cluster/raft/types.h"
#include "storage/base/named_type.h"
#include "storage/base/shared_bytes.h"

namespace tern::snapshot {

inline constexpr peer::FrameKind kSnapshotFrame{4};
inline constexpr peer::Lane kLane{peer::LaneClass::kSnapshot};

// The leader's name for one attempt to hand over a state.
using TransferId = NamedType<std::uint64_t, struct TransferIdTag>;

// Values are part of the wire format; zero is reserved.
enum class FrameType : std::uint8_t {
  kOffer = 1,
  kPiece = 2,
  kEnd = 3,
  kWithdrawn = 4,
  kTaking = 5,
  kTaken = 6,
  kRefused = 7,
  kCompared = 8,
  kWanted = 9,
  kResume = 10,
};

struct Frame {
  FrameType type = FrameType::kOffer;
  raft::GroupId group;
  TransferId transfer;
  SharedBytes body = {};  // decoded: a part of the frame's bytes, sharing their buffer
};

// The body of kCompared: what a replica's state is, or a part of it, behind the entry `index`. Of
// kWanted: it needs another one, as of that entry or a later one; the hash is 0.
struct StateMark {
  raft::ReplicaId replica;
  raft::LogIndex index;
  std::uint64_t hash = 0;
};

// The body of kResume. A leader's next process uses the same names for its transfers, but not in
// the same term.
struct ResumePoint {
  raft::Term term;
  std::uint64_t pieces = 0;  // of the transfer, that lie before the one that comes next
};

// How long both ends keep a transfer whose lane is broken.
inline constexpr std::uint64_t kResumeWithinMs = 10'000;
inline constexpr std::size_t kFrameHeaderBytes = 24;

// `group` is below 2^32. The body is copied.
[[nodiscard]] SharedBytes EncodeFrame(FrameType type, raft::GroupId group, TransferId transfer,
                                      std::span<const std::uint8_t> body = {});
// Nothing if these are no such bytes.
[[nodiscard]] std::optional<Frame> DecodeFrame(const SharedBytes& bytes);
// One of the frames that belong to no transfer. `mark`: of a frame that DecodeFrame() took.
[[nodiscard]] SharedBytes EncodeMark(FrameType type, raft::GroupId group, const StateMark& mark);
[[nodiscard]] StateMark MarkOf(const Frame& frame);
[[nodiscard]] SharedBytes EncodeResume(raft::GroupId group, TransferId transfer,
                                       const ResumePoint& point);
[[nodiscard]] ResumePoint ResumePointOf(const Frame& frame);

}  // namespace tern::snapshot
