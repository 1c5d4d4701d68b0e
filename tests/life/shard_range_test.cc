#include "cluster/life/shard_range.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace tern::life {
namespace {

void ExpectEvenPartition(std::uint32_t shards, std::uint32_t loops) {
  SCOPED_TRACE(testing::Message() << shards << " shards on " << loops << " loops");
  std::uint32_t shard = 0;
  for (std::uint32_t loop = 0; loop < loops; ++loop) {
    const ShardRange range(shards, loops, loop);
    EXPECT_EQ(range.first, shard);
    EXPECT_LE(range.end - range.first - shards / loops, 1U);
    for (; range.Contains(shard); ++shard) ASSERT_EQ(range.LoopOf(shard), loop);
  }
  EXPECT_EQ(shard, shards);
}

TEST(ShardRange, EveryShardHasOneLoopAndTheLoopsHaveEqualShares) {
  for (const std::uint32_t shards : {1U, 3U, 16U, 67U, 1024U}) {
    for (std::uint32_t loops = 1; loops <= std::min(shards, ShardRange::kLoopsMax); ++loops) {
      ExpectEvenPartition(shards, loops);
    }
  }
}

TEST(ShardRange, AShardSharesItsLoopWithItsDescendants) {
  const ShardRange range(5, 2, 1, 20);
  const std::vector<std::uint32_t> own = {3, 4, 8, 9, 13, 14, 18, 19};
  EXPECT_EQ(range.List(), own);
  EXPECT_EQ(range.List(9), std::vector<std::uint32_t>({3, 4, 8}));
  for (std::uint32_t position = 0; position < own.size(); ++position) {
    EXPECT_EQ(range.GetPosition(own[position]), position);
    EXPECT_EQ(range.LoopOf(own[position]), 1U);
  }
  EXPECT_FALSE(range.Contains(23));
  for (std::uint32_t limit = 0; limit < 25; ++limit)
    EXPECT_EQ(range.Count(limit), range.List(limit).size()) << limit;
}

TEST(ShardRange, ANumberThatIsNoShardBelongsToTheFirstLoop) {
  const ShardRange range(16, 4, 3);
  EXPECT_EQ(range.LoopOf(16), 0U);
  EXPECT_EQ(range.LoopOf((std::uint64_t{1} << 32U) + 15), 0U);
}

}  // namespace
}  // namespace tern::life
