#include "broker/admin/http/call_queue.h"

#include <gmock/gmock.h>

#include <vector>

namespace tern::admin::http {
namespace {

class CallTurns : public testing::Test {
 protected:
  // Adds all the calls that an owner may have, and returns those that start.
  std::vector<std::uint64_t> Flood(const std::string& owner, std::uint64_t first) {
    std::uint64_t call = first;
    while (queue_.Add(owner, call)) ++call;
    EXPECT_EQ(call - first, CallQueue::kOpenMax);
    std::vector<std::uint64_t> started;
    while (const auto next = queue_.StartNext()) started.push_back(*next);
    return started;
  }

  CallQueue queue_;
};

TEST_F(CallTurns, TenantsLeaveWorkersToOthersAndTakeTurns) {
  EXPECT_THAT(Flood("a", 100), testing::ElementsAre(100U, 101U));
  EXPECT_THAT(Flood("b", 200), testing::ElementsAre(200U));
  EXPECT_THAT(Flood("c", 300), testing::ElementsAre(300U));
  EXPECT_THAT(Flood("d", 400), testing::IsEmpty());
  EXPECT_THAT(Flood("", 0), testing::ElementsAre(0U, 1U, 2U, 3U));
  queue_.Finish("b", 200);
  EXPECT_EQ(queue_.StartNext(), 400U);
  queue_.Finish("d", 400);
  EXPECT_EQ(queue_.StartNext(), 201U);
}

TEST_F(CallTurns, AnUnreadResponseCountsUntilItsConnectionCloses) {
  Flood("a", 0);
  queue_.Finish("a", 0);
  EXPECT_FALSE(queue_.Add("a", 100));
  queue_.Remove("a", 100);
  EXPECT_FALSE(queue_.Add("a", 101));
  queue_.Remove("a", 0);
  EXPECT_TRUE(queue_.Add("a", 102));
}

}  // namespace
}  // namespace tern::admin::http
