#include "tests/sim/linearizability.h"

#include <gtest/gtest.h>

#include <random>

#include "tests/sim/sanitized.h"
#include "tests/support/seed.h"

namespace tern::sim {
namespace {

Operation Write(std::uint64_t value, std::uint64_t start, std::optional<std::uint64_t> end) {
  return {1, true, value, start, end};
}
Operation Read(std::uint64_t value, std::uint64_t start, std::uint64_t end) {
  return {1, false, value, start, end};
}

TEST(Linearizability, AcceptsWhatARegisterCouldDo) {
  EXPECT_FALSE(FindAnomaly({}));
  EXPECT_FALSE(FindAnomaly({Read(0, 1, 2), Write(5, 3, 4), Read(5, 5, 6)}));
  EXPECT_FALSE(FindAnomaly({Write(5, 1, 4), Read(0, 2, 3), Read(5, 5, 6)}))
      << "read overlaps write";
  EXPECT_FALSE(FindAnomaly({Write(5, 1, std::nullopt), Read(0, 2, 3), Read(5, 9, 10)}))
      << "a write nobody heard of may happen late";
  EXPECT_FALSE(FindAnomaly({Write(5, 1, std::nullopt), Read(0, 9, 10)})) << "or never";
}

TEST(Linearizability, FindsAStaleRead) {
  EXPECT_TRUE(FindAnomaly({Write(5, 1, 2), Read(0, 3, 4)}));
  EXPECT_TRUE(FindAnomaly({Write(5, 1, 2), Write(6, 3, 4), Read(5, 5, 6)}));
  EXPECT_TRUE(FindAnomaly({Write(5, 1, std::nullopt), Read(5, 2, 3), Read(0, 4, 5)}))
      << "seen once, it happened";
}

TEST(Linearizability, FindsValuesFromNowhere) {
  EXPECT_TRUE(FindAnomaly({Read(5, 1, 2)}));
  EXPECT_TRUE(FindAnomaly({Read(5, 1, 2), Write(5, 3, 4)}));
}

// Tries every order: the obvious version (Wing, Gong 1993 without the cleverness).
bool SlowLinearizable(std::vector<Operation> rest, std::uint64_t value) {
  bool open_only = true;
  for (const Operation& operation : rest) open_only &= !operation.end.has_value();
  if (open_only) return true;
  for (std::size_t i = 0; i < rest.size(); ++i) {
    const Operation& next = rest[i];
    bool may_be_first = true;
    for (const Operation& other : rest) {
      if (other.end && *other.end < next.start) may_be_first = false;
    }
    if (!may_be_first || (!next.is_write && next.value != value)) continue;
    std::vector<Operation> others = rest;
    others.erase(others.begin() + static_cast<std::ptrdiff_t>(i));
    if (SlowLinearizable(others, next.is_write ? next.value : value)) return true;
  }
  return false;
}

TEST(Linearizability, AgreesWithTryingEveryOrder) {
  const unsigned seed = TestSeed();
  SCOPED_TRACE(::testing::Message() << "seed " << seed);
  std::mt19937 random(seed);
  int anomalies = 0;
  for (int run = 0; run < (kSanitized ? 3000 : 20000); ++run) {
    const std::size_t count = 1 + random() % 6;
    std::vector<std::uint64_t> places(2 * count);
    for (std::size_t i = 0; i < places.size(); ++i) places[i] = i + 1;
    std::shuffle(places.begin(), places.end(), random);
    std::vector<Operation> history;
    for (std::size_t i = 0; i < count; ++i) {
      const auto [low, high] = std::minmax(places[2 * i], places[2 * i + 1]);
      Operation operation{1, random() % 2 == 0, 0, low, high};
      if (operation.is_write) {
        operation.value = i + 1;
        if (random() % 4 == 0) operation.end = std::nullopt;
      } else {
        operation.value = random() % (count + 1);
      }
      history.push_back(operation);
    }
    const bool expected = SlowLinearizable(history, 0);
    ASSERT_EQ(!FindAnomaly(history).has_value(), expected) << "run " << run;
    anomalies += expected ? 0 : 1;
  }
  EXPECT_GT(anomalies, kSanitized ? 150 : 1000) << "both answers were tried";
}

}  // namespace
}  // namespace tern::sim
