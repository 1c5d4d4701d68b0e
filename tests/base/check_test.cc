#include "storage/base/check.h"

#include <gtest/gtest.h>

namespace tern {
namespace {

TEST(Check, HoldsSilently) {
  TERN_CHECK(1 + 1 == 2, "arithmetic works");
}

TEST(CheckDeathTest, NamesThePromiseThatBroke) {
  EXPECT_DEATH(TERN_CHECK(1 == 2, "one is two"), "invariant violated: one is two \\(1 == 2\\)");
}

}  // namespace
}  // namespace tern
