#include "storage/journal/background_supply.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "tests/disk/memory_files.h"

namespace tern::journal {
namespace {

TEST(BackgroundSupply, RecyclesAllReleasedSegmentsBeforeItStops) {
  constexpr std::uint64_t kSegmentBytes = 65536;
  const SegmentNumber end(200);
  disk::MemoryFiles files;
  {
    BackgroundSupply supply(SegmentMaker(files, {}, kSegmentBytes, {}, 1, 0), SegmentNumber(1));
    for (SegmentNumber number(1); number != end; ++number) {
      Segment segment;
      ASSERT_TRUE(supply.Take(number, 0, segment).ok());
    }
    for (SegmentNumber number(1); number != end; ++number) supply.Recycle(number);
  }
  // The spares, and the segment that was made ahead.
  EXPECT_LE(files.Names().size(), SegmentMaker::kSparesMin + 1);
}

}  // namespace
}  // namespace tern::journal
