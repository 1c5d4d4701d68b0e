#include "cluster/snapshot/frame.h"

#include <array>
#include <cstring>
#include <memory>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"

namespace tern::snapshot {
namespace {

constexpr std::uint8_t kFormat = 1;
constexpr std::size_t kMarkBytes = 24;
constexpr std::size_t kResumeBytes = 16;

bool IsPiece(FrameType type) {
  return type == FrameType::kPiece || type == FrameType::kEnd;
}

bool IsMark(FrameType type) {
  return type == FrameType::kCompared || type == FrameType::kWanted;
}

bool FitsBody(FrameType type, std::size_t size) {
  if (IsMark(type)) return size == kMarkBytes;
  if (type == FrameType::kResume) return size == kResumeBytes;
  return (size != 0) == (IsPiece(type) || type == FrameType::kOffer);
}

std::uint32_t ChecksumOf(std::span<const std::uint8_t> bytes, FrameType type) {
  return Crc32c(bytes.subspan(4, IsPiece(type) ? kFrameHeaderBytes - 4 : bytes.size() - 4));
}

}  // namespace

SharedBytes EncodeFrame(FrameType type, raft::GroupId group, TransferId transfer,
                        std::span<const std::uint8_t> body) {
  TERN_CHECK(group.raw() <= UINT32_MAX, "a group's number fits a frame");
  const std::size_t size = kFrameHeaderBytes + body.size();
  std::unique_ptr<std::uint8_t[]> bytes(new std::uint8_t[size]);
  std::memset(bytes.get(), 0, kFrameHeaderBytes);
  bytes[4] = kFormat;
  bytes[5] = static_cast<std::uint8_t>(type);
  PutLittle(&bytes[8], static_cast<std::uint32_t>(group.raw()));
  PutLittle(&bytes[16], transfer.raw());
  if (!body.empty()) std::memcpy(&bytes[kFrameHeaderBytes], body.data(), body.size());
  PutLittle(bytes.get(), ChecksumOf({bytes.get(), size}, type));
  return SharedBytes::Adopt(std::move(bytes), size);
}

std::optional<Frame> DecodeFrame(const SharedBytes& bytes) {
  const std::span<const std::uint8_t> in = bytes.bytes();
  if (in.size() < kFrameHeaderBytes || in[4] != kFormat) return std::nullopt;
  const auto type = static_cast<FrameType>(in[5]);
  if (type < FrameType::kOffer || type > FrameType::kResume) return std::nullopt;
  if (GetLittle<std::uint32_t>(in.data()) != ChecksumOf(in, type)) return std::nullopt;
  const bool reserved_is_zero =
      GetLittle<std::uint16_t>(&in[6]) == 0 && GetLittle<std::uint32_t>(&in[12]) == 0;
  const std::size_t body = in.size() - kFrameHeaderBytes;
  if (!reserved_is_zero || !FitsBody(type, body)) return std::nullopt;
  Frame frame{type, raft::GroupId(GetLittle<std::uint32_t>(&in[8])),
              TransferId(GetLittle<std::uint64_t>(&in[16]))};
  if (body != 0) frame.body = bytes.Slice(kFrameHeaderBytes, body);
  return frame;
}

SharedBytes EncodeMark(FrameType type, raft::GroupId group, const StateMark& mark) {
  std::array<std::uint8_t, kMarkBytes> body{};
  PutLittle(PutLittle(PutLittle(body.data(), mark.replica.raw()), mark.index.raw()), mark.hash);
  return EncodeFrame(type, group, TransferId(0), body);
}

StateMark MarkOf(const Frame& frame) {
  const std::span<const std::uint8_t> body = frame.body.bytes();
  TERN_CHECK(body.size() == kMarkBytes, "a frame's body fits its type");
  return {raft::ReplicaId(GetLittle<std::uint64_t>(&body[0])),
          raft::LogIndex(GetLittle<std::uint64_t>(&body[8])), GetLittle<std::uint64_t>(&body[16])};
}

SharedBytes EncodeResume(raft::GroupId group, TransferId transfer, const ResumePoint& point) {
  std::array<std::uint8_t, kResumeBytes> body{};
  PutLittle(PutLittle(body.data(), point.term.raw()), point.pieces);
  return EncodeFrame(FrameType::kResume, group, transfer, body);
}

ResumePoint ResumePointOf(const Frame& frame) {
  const std::span<const std::uint8_t> body = frame.body.bytes();
  TERN_CHECK(body.size() == kResumeBytes, "a frame's body fits its type");
  return {raft::Term(GetLittle<std::uint64_t>(&body[0])), GetLittle<std::uint64_t>(&body[8])};
}

}  // namespace tern::snapshot
