#include "storage/base/shared_bytes.h"

#include <gtest/gtest.h>

#include <string_view>
#include "storage/base/fields.h"

namespace tern {
namespace {

std::string_view Text(const SharedBytes& bytes) {
  return {reinterpret_cast<const char*>(bytes.bytes().data()), bytes.size()};
}

TEST(SharedBytes, SliceOutlivesTheWhole) {
  SharedBytes slice;
  EXPECT_FALSE(slice);
  {
    const SharedBytes whole = SharedBytes::Copy(AsBytes("topic/payload"));
    slice = whole.Slice(6, 7);
    const SharedBytes copy = slice;
    EXPECT_EQ(Text(copy), "payload");
  }
  EXPECT_EQ(Text(slice), "payload");
}

TEST(SharedBytes, MovedFromIsEmpty) {
  SharedBytes a = SharedBytes::Copy(AsBytes("x"));
  const SharedBytes b = std::move(a);
  EXPECT_EQ(a.size(), 0u);  // NOLINT(bugprone-use-after-move): the moved-from state is defined.
  EXPECT_EQ(Text(b), "x");
}

TEST(SharedBytes, HoldsNothingAsWell) {
  const SharedBytes empty = SharedBytes::Copy({});
  EXPECT_TRUE(empty);
  EXPECT_EQ(empty.size(), 0u);
}

}  // namespace
}  // namespace tern
