#include "cluster/life/mailbox.h"

#include <gtest/gtest.h>

#include <string>

namespace tern::life {
namespace {

TEST(Mailbox, EachReaderTakesTheLatestValueOnceAndIsWokenOnce) {
  Mailbox<std::string> mailbox;
  EXPECT_EQ(mailbox.Take(0), std::nullopt);
  EXPECT_EQ(mailbox.Put("first"), UINT64_MAX);
  EXPECT_EQ(mailbox.Take(63), "first");
  EXPECT_EQ(mailbox.Take(63), std::nullopt);
  EXPECT_TRUE(mailbox.IsUnread(0));
  EXPECT_EQ(mailbox.Put("second"), std::uint64_t{1} << 63U);
  EXPECT_EQ(mailbox.Take(0), "second");
  EXPECT_EQ(mailbox.Take(63), "second");
}

}  // namespace
}  // namespace tern::life
