// NumberedQueue, and the BlockQueue in it, against a set.
#include "broker/store/protocol/numbered_queue.h"

#include <gtest/gtest.h>

#include <iterator>
#include <memory>
#include <random>
#include <set>
#include <vector>

namespace tern::replica {
namespace {

TEST(NumberedQueue, FindsItemsThatAreAnsweredInAnyOrder) {
  NumberedQueue<std::unique_ptr<std::uint64_t>> queue;
  std::set<std::uint64_t> open;
  std::mt19937 random(1);
  for (std::uint64_t number = 1; number <= 2000; ++number) {
    ASSERT_EQ(queue.next_number(), number);
    queue.Add(std::make_unique<std::uint64_t>(number));
    open.insert(number);
    while (open.size() > number % 150) {
      const std::uint64_t answered = *std::next(open.begin(), random() % open.size());
      ASSERT_EQ(*queue.Get(answered), answered);
      queue.Erase(answered);
      open.erase(answered);
      ASSERT_EQ(queue.Find(answered), nullptr);
      ASSERT_EQ(queue.oldest_number(), open.empty() ? number + 1 : *open.begin());
    }
  }
  EXPECT_EQ(queue.ListNumbers(), std::vector<std::uint64_t>(open.begin(), open.end()));
  queue.Clear();
  EXPECT_EQ(queue.oldest_number(), 2001U);
  EXPECT_EQ(queue.Find(2000), nullptr);
}

TEST(NumberedQueue, KeepsAnItemThatThousandsHaveOvertaken) {
  NumberedQueue<int> queue;
  queue.Add(7);
  for (std::uint64_t number = 2; number < 3000; ++number) {
    queue.Add(0);
    queue.Erase(number);
  }
  queue.Add(8);
  EXPECT_EQ(queue.ListNumbers(), (std::vector<std::uint64_t>{1, 3000}));
  EXPECT_EQ(queue.oldest_number(), 1U);
  EXPECT_EQ(queue.Get(1), 7);
  EXPECT_EQ(queue.FindIf([](int item) { return item > 0; }), &queue.Get(1));
  EXPECT_EQ(queue.FindIf([](int item) { return item != 7; }), &queue.Get(3000));
  queue.Erase(1);
  EXPECT_EQ(queue.oldest_number(), 3000U);
}

}  // namespace
}  // namespace tern::replica
