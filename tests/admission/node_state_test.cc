#include "broker/admission/node_state.h"

#include <gtest/gtest.h>

namespace tern::admission {
namespace {

constexpr FullDisk kFilledDisk{.free_bytes = 100, .table_bytes = 450, .free_bytes_min = 120};

std::string DescribeReadiness(const NodeState& node) {
  const Readiness readiness = JudgeReadiness(node);
  return (readiness.ok ? "200 " : "503 ") + readiness.reason;
}

TEST(DiskAlarmTest, NeedsTablesOfHalfTheUsedSpace) {
  EXPECT_TRUE(RaisesDiskAlarm(kFilledDisk, 1000, {}));
  EXPECT_FALSE(RaisesDiskAlarm(kFilledDisk, 1001, {}));
  EXPECT_FALSE(RaisesDiskAlarm(kFilledDisk, UINT64_MAX, {})) << "the capacity is unknown";
}

TEST(DiskAlarmTest, IsNotRaisedByANodeThatIsDrainedOrCatchingUp) {
  EXPECT_FALSE(RaisesDiskAlarm(kFilledDisk, 1000, {.is_drained = true}));
  EXPECT_FALSE(RaisesDiskAlarm(kFilledDisk, 1000, {.is_catching_up = true}));
}

TEST(DiskAlarmTest, IsNotRaisedIfDeletingCannotEndIt) {
  EXPECT_TRUE(RaisesDiskAlarm({100, 450, 440, false}, 1000, {}));
  EXPECT_FALSE(RaisesDiskAlarm({100, 450, 444, false}, 1000, {}));
  EXPECT_FALSE(RaisesDiskAlarm({100, 450, 0, false}, 1000, {})) << "there is no reserve";
  EXPECT_FALSE(RaisesDiskAlarm({100, 450, 120, true}, 1000, {})) << "no deletion can be logged";
}

TEST(JudgeReadinessTest, AFullNodeIsReadyIfSubscribersCanFreeIt) {
  EXPECT_EQ(DescribeReadiness({}), "200 ");
  EXPECT_EQ(DescribeReadiness({.full_disk = kFilledDisk}),
            "200 the disk of the data directory is full");
  EXPECT_EQ(DescribeReadiness({.full_disk = FullDisk{100, 10, 120, false}}),
            "503 the disk of the data directory is full");
  EXPECT_TRUE(DescribeReadiness({.is_memory_full = true}).starts_with("503 the memory"));
  EXPECT_TRUE(DescribeReadiness({.is_memory_full = true, .can_draining_relieve_memory = true})
                  .starts_with("200 the memory"));
}

TEST(JudgeReadinessTest, NamesTheGravestCause) {
  NodeState node{"no lease", "a thread hangs", {false, "catching up"}, kFilledDisk, true, true};
  EXPECT_EQ(DescribeReadiness(node), "503 no lease");
  node.not_serving.clear();
  EXPECT_EQ(DescribeReadiness(node), "503 a thread hangs");
  node.stall.clear();
  EXPECT_EQ(DescribeReadiness(node), "503 catching up");
  node.catch_up.ok = true;
  EXPECT_EQ(DescribeReadiness(node), "200 the disk of the data directory is full");
  EXPECT_EQ(DescribeReadiness({.catch_up = node.catch_up}), "200 catching up");
}

TEST(JudgeReadinessTest, NamesAFullJournalAsTheCauseOfALostLease) {
  EXPECT_EQ(DescribeReadiness({.not_serving = "no lease", .full_disk = FullDisk{0, 0, 120, true}}),
            "503 the disk of the data directory is full; no lease");
}

}  // namespace
}  // namespace tern::admission
