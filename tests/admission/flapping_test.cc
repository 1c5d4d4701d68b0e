// A client that connects too often is kept out for a while.
#include "broker/admission/flapping.h"

#include <gtest/gtest.h>

namespace tern::admission {
namespace {

constexpr FlappingRule kRule{.connects = 3, .window_ms = 1000, .ban_ms = 5000};
constexpr std::uint64_t kFirstConnect = 1'000'000;

TEST(Flapping, SoManyConnectsWithinTheWindowAreAllowed) {
  Flapping flapping(kRule);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(flapping.Connects(1, kFirstConnect));
  EXPECT_FALSE(flapping.Connects(1, kFirstConnect + 999));
}

TEST(Flapping, ASlowClientIsNeverKeptOut) {
  Flapping flapping(kRule);
  for (std::uint64_t i = 0; i < 1000; ++i) {
    EXPECT_TRUE(flapping.Connects(1, kFirstConnect + i * 500));
  }
}

TEST(Flapping, TheBanEndsAndTryingMeanwhileDoesNotExtendIt) {
  Flapping flapping(kRule);
  for (int i = 0; i < 4; ++i) static_cast<void>(flapping.Connects(1, kFirstConnect));
  for (std::uint64_t ms = 0; ms < 5000; ms += 100) {
    EXPECT_FALSE(flapping.Connects(1, kFirstConnect + ms));
  }
  EXPECT_TRUE(flapping.Connects(1, kFirstConnect + 5000));
}

TEST(Flapping, OthersAreNotConcerned) {
  Flapping flapping(kRule);
  for (int i = 0; i < 10; ++i) static_cast<void>(flapping.Connects(1, kFirstConnect));
  EXPECT_TRUE(flapping.Connects(2, kFirstConnect));
}

TEST(Flapping, TheRuleChangesWhileItStands) {
  Flapping flapping({});
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(flapping.Connects(1, kFirstConnect));
  flapping.SetRule(kRule);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(flapping.Connects(1, kFirstConnect));
  EXPECT_FALSE(flapping.Connects(1, kFirstConnect));
  flapping.SetRule({.connects = 100, .window_ms = 1000, .ban_ms = 1});
  EXPECT_FALSE(flapping.Connects(1, kFirstConnect + 4999)) << "the ban stands as it was said";
  EXPECT_TRUE(flapping.Connects(1, kFirstConnect + 5000));
  flapping.SetRule({});
  for (int i = 0; i < 200; ++i) EXPECT_TRUE(flapping.Connects(1, kFirstConnect + 5000));
}

TEST(Flapping, NoRuleIsNoLimit) {
  Flapping flapping({});
  for (int i = 0; i < 10'000; ++i) EXPECT_TRUE(flapping.Connects(1, kFirstConnect));
}

}  // namespace
}  // namespace tern::admission
