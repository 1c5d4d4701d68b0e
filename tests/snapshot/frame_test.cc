#include "cluster/snapshot/frame.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace tern::snapshot {
namespace {

const std::vector<std::uint8_t> kBody = {1, 2, 3, 4, 5};

TEST(SnapshotFrame, ComesBack) {
  for (const FrameType type : {FrameType::kOffer, FrameType::kPiece, FrameType::kEnd}) {
    const auto frame = DecodeFrame(EncodeFrame(type, raft::GroupId(7), TransferId(9), kBody));
    ASSERT_TRUE(frame);
    EXPECT_EQ(frame->type, type);
    EXPECT_EQ(frame->group, raft::GroupId(7));
    EXPECT_EQ(frame->transfer, TransferId(9));
    const auto body = frame->body.bytes();
    EXPECT_EQ(std::vector<std::uint8_t>(body.begin(), body.end()), kBody);
  }
  for (const FrameType type :
       {FrameType::kWithdrawn, FrameType::kTaking, FrameType::kTaken, FrameType::kRefused}) {
    const auto frame = DecodeFrame(EncodeFrame(type, raft::GroupId(7), TransferId(9)));
    ASSERT_TRUE(frame);
    EXPECT_EQ(frame->type, type);
  }
}

TEST(SnapshotFrame, MarksComeBack) {
  for (const FrameType type : {FrameType::kCompared, FrameType::kWanted}) {
    const StateMark mark{raft::ReplicaId(3), raft::LogIndex(1ULL << 40), 0x123456789abcdef0};
    const auto frame = DecodeFrame(EncodeMark(type, raft::GroupId(7), mark));
    ASSERT_TRUE(frame);
    EXPECT_EQ(frame->type, type);
    EXPECT_EQ(frame->group, raft::GroupId(7));
    EXPECT_EQ(MarkOf(*frame).replica, mark.replica);
    EXPECT_EQ(MarkOf(*frame).index, mark.index);
    EXPECT_EQ(MarkOf(*frame).hash, mark.hash);
    EXPECT_FALSE(DecodeFrame(EncodeFrame(type, raft::GroupId(7), TransferId(0), kBody)));
    EXPECT_FALSE(DecodeFrame(EncodeFrame(type, raft::GroupId(7), TransferId(0))));
  }
}

TEST(SnapshotFrame, AResumePointComesBack) {
  const auto frame =
      DecodeFrame(EncodeResume(raft::GroupId(7), TransferId(9), {raft::Term(3), 1ULL << 40}));
  ASSERT_TRUE(frame);
  EXPECT_EQ(ResumePointOf(*frame).term, raft::Term(3));
  EXPECT_EQ(ResumePointOf(*frame).pieces, 1ULL << 40);
  EXPECT_FALSE(
      DecodeFrame(EncodeFrame(FrameType::kResume, raft::GroupId(7), TransferId(9), kBody)));
}

TEST(SnapshotFrame, DamageIsSeenButInAPiecesBodyWhoseChunkHasItsOwnChecksum) {
  for (const FrameType type : {FrameType::kOffer, FrameType::kPiece}) {
    const SharedBytes good = EncodeFrame(type, raft::GroupId(7), TransferId(9), kBody);
    const std::size_t seen = type == FrameType::kOffer ? good.size() : kFrameHeaderBytes;
    for (std::size_t i = 0; i < seen; ++i) {
      std::vector<std::uint8_t> bytes(good.bytes().begin(), good.bytes().end());
      bytes[i] ^= 0x10;
      EXPECT_FALSE(DecodeFrame(SharedBytes::Copy(bytes))) << i;
    }
    for (std::size_t size = 0; size <= kFrameHeaderBytes; ++size) {
      EXPECT_FALSE(DecodeFrame(good.Slice(0, size))) << size;
    }
  }
}

TEST(SnapshotFrame, BodiesAreWhereTheyBelong) {
  EXPECT_FALSE(DecodeFrame(EncodeFrame(FrameType::kEnd, raft::GroupId(7), TransferId(9))));
  EXPECT_FALSE(DecodeFrame(EncodeFrame(FrameType::kTaken, raft::GroupId(7), TransferId(9), kBody)));
}

}  // namespace
}  // namespace tern::snapshot
