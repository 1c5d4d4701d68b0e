// Files of the journal that are used again: how many are kept, and when they are not.
#include <gtest/gtest.h>

#include "storage/journal/segment_supply.h"
#include "tests/disk/memory_files.h"

namespace tern::journal {
namespace {

using disk::MemoryFiles;

constexpr std::uint64_t kSegmentBytes = 64 * 1024;
constexpr std::size_t kRound = 6;  // segments between two checkpoints

class SegmentMakerTest : public testing::Test {
 protected:
  SegmentMakerTest() {
    files_.SetHook([this](MemoryFiles::Step step, const std::string&) {
      if (step == MemoryFiles::Step::kMake) ++made_;
      return Status();
    });
  }

  // The journal goes through as many segments as between two checkpoints and gives them back. How
  // many files had to be made for it.
  std::size_t FilesMadeInRound() {
    const std::size_t before = made_;
    const SegmentNumber first = next_;
    for (std::size_t i = 0; i < kRound; ++i, ++next_) {
      Segment segment;
      EXPECT_TRUE(maker_.Make(next_, segment).ok());
    }
    for (SegmentNumber number = first; number != next_; ++number) {
      EXPECT_TRUE(maker_.Recycle(number).ok());
    }
    return made_ - before;
  }

  MemoryFiles files_;
  std::size_t made_ = 0;
  SegmentNumber next_{1};
  SegmentMaker maker_{files_, {}, kSegmentBytes, {}, 1, kRound* kSegmentBytes};
};

TEST_F(SegmentMakerTest, WritesZeroesOnlyOnceWhereEachRoundNeedsAsManyFiles) {
  EXPECT_EQ(FilesMadeInRound(), kRound);
  EXPECT_EQ(FilesMadeInRound(), 0u);
  EXPECT_EQ(files_.Names().size(), kRound);
}

TEST_F(SegmentMakerTest, GivesFilesBackWhereTheDeviceGetsFull) {
  EXPECT_EQ(FilesMadeInRound(), kRound);
  files_.SetCapacity((2 * kRound - 1) * kSegmentBytes);
  EXPECT_EQ(FilesMadeInRound(), 0u);
  EXPECT_LT(files_.Names().size(), kRound);
  EXPECT_GE(files_.Names().size(), SegmentMaker::kSparesMin);
}

TEST_F(SegmentMakerTest, MakesASmallSegmentOnlyForARestartOnAFullDevice) {
  constexpr std::uint64_t kMiB = 1024 * 1024;
  files_.SetCapacity(3 * kMiB);
  SegmentMaker maker(files_, {}, 4 * kMiB, {}, 1);
  Segment segment;
  EXPECT_EQ(maker.Make(SegmentNumber(1), segment).kind(), Status::Kind::kFull);
  ASSERT_TRUE(maker.Make(SegmentNumber(7), segment).ok());
  EXPECT_EQ(segment.bytes, kMiB);
  EXPECT_EQ(maker.Make(SegmentNumber(8), segment).kind(), Status::Kind::kFull);
  ASSERT_TRUE(maker.Recycle(SegmentNumber(7)).ok());
  EXPECT_TRUE(files_.Names().empty());
}

}  // namespace
}  // namespace tern::journal
