// Which outbox items a leader may begin around a change of the layout.
#include "broker/replica/leader/outbox_seal.h"

#include <gtest/gtest.h>

namespace tern::replica {
namespace {

TEST(OutboxSeal, FinishesTheItemsThatItFindsAndThenSealsOnce_G2) {
  OutboxSeal seal;
  seal.Update({1, 0}, 0, 7);
  seal.Update({1, 0}, 0, 9);
  EXPECT_TRUE(seal.MayBegin(7));
  EXPECT_FALSE(seal.MayBegin(8));
  EXPECT_EQ(seal.TakeDueSeal(6), std::nullopt);
  EXPECT_EQ(seal.TakeDueSeal(7), 1U);
  seal.Update({1, 0}, 0, 9);
  EXPECT_EQ(seal.TakeDueSeal(7), std::nullopt);
  EXPECT_FALSE(seal.MayBegin(8)) << "the seal is on its way to the log";
}

TEST(OutboxSeal, BindsALeaderWhoseDirectoryLags_G2) {
  OutboxSeal seal;
  seal.Update({0, 0}, 1, 9);
  EXPECT_FALSE(seal.MayBegin(8));
  EXPECT_EQ(seal.TakeDueSeal(7), std::nullopt);
}

TEST(OutboxSeal, EndsWithItsAttempt) {
  OutboxSeal seal;
  seal.Update({1, 0}, 1, 9);
  seal.Update({0, 1}, 1, 9);
  EXPECT_TRUE(seal.MayBegin(10));
  seal.Update({2, 1}, 1, 12);
  EXPECT_FALSE(seal.MayBegin(13));
  EXPECT_EQ(seal.TakeDueSeal(12), 2U);
}

TEST(OutboxSeal, DoesNotBindTheLeaderOfAPerShardSet) {
  OutboxSeal seal;
  seal.Update({}, 2, 12);
  EXPECT_TRUE(seal.MayBegin(13));
}

}  // namespace
}  // namespace tern::replica
