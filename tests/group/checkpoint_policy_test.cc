#include "cluster/group/checkpoint_policy.h"

#include <gtest/gtest.h>

namespace tern::group {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20U;

TEST(EarlyCheckpoint, StartsOnlyIfItWritesLittleForWhatItFrees) {
  const CheckpointPolicy policy({});
  EXPECT_TRUE(policy.IsCheap(16 * kMebibyte, kMebibyte, kMebibyte));
  EXPECT_FALSE(policy.IsCheap(15 * kMebibyte, 0, 0));
  EXPECT_FALSE(policy.IsCheap(16 * kMebibyte, 2 * kMebibyte, 0));
  EXPECT_FALSE(policy.IsCheap(16 * kMebibyte, 0, 17 * kMebibyte));
}

TEST(EarlyCheckpoint, DoesNotRepeatForTheLogThatAnAbsentMemberNeeds) {
  CheckpointPolicy policy({});
  policy.SetLogBaseline(64 * kMebibyte);
  EXPECT_FALSE(policy.IsCheap(79 * kMebibyte, 0, 0));
  EXPECT_TRUE(policy.IsCheap(80 * kMebibyte, 0, 0));
}

}  // namespace
}  // namespace tern::group
