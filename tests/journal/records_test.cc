// Records and frames: what goes in comes out, and nothing else is taken for one.
#include <gtest/gtest.h>

#include <string_view>

#include "storage/journal/frame.h"
#include "storage/journal/record.h"
#include "storage/journal/replay.h"
#include "storage/journal/segment.h"

namespace tern::journal {
namespace {

Entry MakeEntry(std::uint64_t term, std::uint64_t index, std::string_view data,
                std::uint8_t kind = 2) {
  return {Term(term), Index(index), kind,
          SharedBytes::Copy({reinterpret_cast<const std::uint8_t*>(data.data()), data.size()})};
}

RecordView Only(const RecordBuffer& buffer) {
  std::span<const std::uint8_t> rest = buffer.bytes();
  const auto record = TakeRecord(rest);
  EXPECT_TRUE(record.has_value());
  EXPECT_TRUE(rest.empty());
  EXPECT_EQ(buffer.checksums().size(), 1u);
  return record.value_or(RecordView{});
}

// The worked example of FORMAT.md.
TEST(Records, AnEntryLooksAsTheFormatSays) {
  RecordBuffer buffer;
  buffer.AddEntry(GroupId(3), MakeEntry(2, 9, "hi"));
  const std::vector<std::uint8_t> expected = {
      0x63, 0x47, 0xBF, 0x7E, 0x22, 0, 0, 0, 1, 1, 2, 0, 3, 0, 0, 0,  //
      2,    0,    0,    0,    0,    0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0,  //
      'h',  'i',  0,    0,    0,    0, 0, 0};
  EXPECT_EQ(std::vector<std::uint8_t>(buffer.bytes().begin(), buffer.bytes().end()), expected);
}

TEST(Records, EveryKindComesBack) {
  const HardState hard{Term(7), ReplicaId(3), Index(99)};
  const SnapshotMark mark{Index(50), Term(6), {1, 2, 3}};
  const std::vector<PeerBoot> boots = {{ReplicaId(2), {5, 77}}, {ReplicaId(9), {1, 88}}};
  RecordBuffer buffer;
  buffer.AddHardState(GroupId(4), hard);
  EXPECT_EQ(DecodeHardState(Only(buffer)), hard);
  buffer.Clear();
  buffer.AddCheckpoint(GroupId(4), mark, Index(40), Term(5));
  const auto checkpoint = DecodeCheckpoint(Only(buffer));
  ASSERT_TRUE(checkpoint);
  EXPECT_EQ(checkpoint->mark, mark);
  EXPECT_EQ(checkpoint->through, Index(40));
  EXPECT_EQ(checkpoint->through_term, Term(5));
  buffer.Clear();
  buffer.AddPeerBoots(GroupId(4), boots);
  EXPECT_EQ(DecodePeerBoots(Only(buffer)), boots);
  buffer.Clear();
  buffer.AddBoot({12, 34});
  EXPECT_EQ(DecodeBoot(Only(buffer)), (Boot{12, 34}));
  buffer.Clear();
  const GroupState state{hard, mark, Index(40), Term(5), boots};
  buffer.AddGroupState(GroupId(4), state);
  EXPECT_EQ(DecodeGroupState(Only(buffer)), state);
  EXPECT_EQ(Only(buffer).group, GroupId(4));
}

TEST(Records, NothingThatIsChangedOrCutIsOne) {
  RecordBuffer buffer;
  buffer.AddEntry(GroupId(3), MakeEntry(2, 9, "hello"));
  std::vector<std::uint8_t> bytes(buffer.bytes().begin(), buffer.bytes().end());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    std::span<const std::uint8_t> rest = std::span(bytes).first(size);
    EXPECT_FALSE(TakeRecord(rest)) << size;
    EXPECT_EQ(rest.size(), size);
  }
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
    std::span<const std::uint8_t> rest(bytes);
    EXPECT_FALSE(TakeRecord(rest)) << bit;
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
  }
}

std::vector<std::uint8_t> MakeFrame(const SegmentKey& key, FrameNumber number) {
  RecordBuffer buffer;
  buffer.AddEntry(GroupId(3), MakeEntry(2, 9, "hello"));
  buffer.AddHardState(GroupId(3), {Term(2), ReplicaId(1), Index(8)});
  const auto header = EncodeFrameHeader(
      key, {static_cast<std::uint32_t>(kFrameHeaderBytes + buffer.bytes().size()), 2, number,
            FrameNumber(number.raw() - 1), ExtendRecordsChecksum(0, buffer.checksums())});
  std::vector<std::uint8_t> frame(header.size() + buffer.bytes().size());
  std::copy(header.begin(), header.end(), frame.begin());
  std::copy(buffer.bytes().begin(), buffer.bytes().end(), frame.begin() + kFrameHeaderBytes);
  return frame;
}

TEST(Frames, ComeBackAndCountOnlyAsAWhole) {
  const SegmentKey key{SegmentNumber(5), 0x1234567890ABCDEF};
  std::vector<std::uint8_t> bytes = MakeFrame(key, FrameNumber(17));
  const auto frame = ParseFrame(key, bytes);
  ASSERT_TRUE(frame);
  EXPECT_EQ(frame->header.number, FrameNumber(17));
  EXPECT_EQ(frame->header.synced, FrameNumber(16));
  EXPECT_EQ(frame->header.records, 2u);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(ParseFrame(key, std::span(bytes).first(size))) << size;
  }
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
    EXPECT_FALSE(ParseFrame(key, bytes)) << bit;
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
  }
}

TEST(Frames, OfAnotherUseOfTheFileNeverVerify) {
  const SegmentKey key{SegmentNumber(5), 11};
  const auto bytes = MakeFrame(key, FrameNumber(17));
  EXPECT_FALSE(ParseFrame({SegmentNumber(6), 11}, bytes));
  EXPECT_FALSE(ParseFrame({SegmentNumber(5), 12}, bytes));
}

// A record alone carries no salt: one that was there before must not complete a new frame.
TEST(Frames, ARecordOfAnEarlierUseDoesNotFillAGap) {
  const SegmentKey key{SegmentNumber(5), 11};
  auto bytes = MakeFrame(key, FrameNumber(17));
  RecordBuffer old;
  old.AddEntry(GroupId(3), MakeEntry(1, 9, "HELLO"));
  std::copy(old.bytes().begin(), old.bytes().end(), bytes.begin() + kFrameHeaderBytes);
  EXPECT_FALSE(ParseFrame(key, bytes));
}

TEST(SegmentNames, ComeApartAsTheyWerePutTogether) {
  EXPECT_EQ(SegmentName(SegmentNumber(0x1F)), "journal/000000000000001f.seg");
  EXPECT_EQ(ParseSegmentName("000000000000001f.seg"), SegmentNumber(0x1F));
  EXPECT_EQ(ParseSegmentName("0000000000000000.seg"), std::nullopt);
  EXPECT_EQ(ParseSegmentName("1f.seg"), std::nullopt);
  EXPECT_EQ(SpareName(12), "journal/spare-12");
  EXPECT_EQ(ParseSpareName("spare-12"), 12u);
  EXPECT_EQ(ParseSpareName("spare-"), std::nullopt);
  EXPECT_EQ(ParseSpareName("spare-1x"), std::nullopt);
}

TEST(SegmentHeaders, TellDamageFromANewerVersion) {
  const SegmentHeader header{{SegmentNumber(5), 99}, {1, 2, 3}, 65536};
  auto bytes = EncodeSegmentHeader(header);
  SegmentHeader read;
  ASSERT_TRUE(DecodeSegmentHeader(bytes, "seg", read).ok());
  EXPECT_EQ(read.key.number, SegmentNumber(5));
  EXPECT_EQ(read.key.salt, 99u);
  EXPECT_EQ(read.identity, header.identity);
  EXPECT_EQ(read.bytes, 65536u);
  for (std::size_t i = 0; i < 64; ++i) {
    bytes[i] ^= 1;
    EXPECT_EQ(DecodeSegmentHeader(bytes, "seg", read).kind(), Status::Kind::kCorrupt) << i;
    bytes[i] ^= 1;
  }
}

TEST(Replaying, RefusesWhatANewerProgramWrote) {
  RecordBuffer buffer;
  buffer.AddGroupRemoved(GroupId(1));
  RecordView record = Only(buffer);
  record.kind = 9;
  Replay replay;
  EXPECT_EQ(replay.Apply(record).kind(), Status::Kind::kNotSupported);
  record.kind = 6;
  record.version = 2;
  EXPECT_EQ(replay.Apply(record).kind(), Status::Kind::kNotSupported);
}

TEST(Replaying, FindsEntriesThatAreMissing) {
  Replay replay;
  replay.BeginSegment(SegmentNumber(1), 0);
  RecordBuffer buffer;
  buffer.AddGroupState(GroupId(1), {});
  buffer.AddEntry(GroupId(1), MakeEntry(1, 5, "x"));
  std::span<const std::uint8_t> rest = buffer.bytes();
  while (const auto record = TakeRecord(rest)) ASSERT_TRUE(replay.Apply(*record).ok());
  const Status status = replay.Finish();
  EXPECT_EQ(status.kind(), Status::Kind::kCorrupt);
  EXPECT_EQ(status.sentence(), "the entries 1 to 4 of group 1 are missing");
}

}  // namespace
}  // namespace tern::journal
