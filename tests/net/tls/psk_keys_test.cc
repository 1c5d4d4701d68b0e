#include "broker/net/tls/psk_keys.h"

#include <gtest/gtest.h>

namespace tern::tls {
namespace {

TEST(PskKeys, ReadsMosquittosFormat) {
  PskKeys keys;
  std::string problem;
  ASSERT_TRUE(
      keys.Parse("# devices\n\none:00112233445566778899AABBCCDDEEFF\r\ntwo:ab\n"
                 "with space:ffff",
                 problem))
      << problem;
  EXPECT_EQ(keys.size(), 3U);
  ASSERT_EQ(keys.Find("one").size(), 16U);
  EXPECT_EQ(keys.Find("one")[10], 0xaa);
  EXPECT_EQ(keys.Find("two")[0], 0xab);
  EXPECT_EQ(keys.Find("with space").size(), 2U);
  EXPECT_TRUE(keys.Find("three").empty());
  EXPECT_TRUE(keys.Find("on").empty());
  EXPECT_TRUE(keys.has_short_key());
}

TEST(PskKeys, NamesTheLineThatIsWrongAndNeverTheKey) {
  const std::pair<const char*, const char*> cases[] = {
      {"one", "line 1: expected identity:hexadecimal-key"},
      {"\n:00", "line 2: expected identity:hexadecimal-key"},
      {"one:", "line 1: the key must be 1 to 512 bytes in hexadecimal"},
      {"one:0g", "line 1: the key contains a non-hexadecimal character"},
      {"one:00:11", "line 1: the key contains a non-hexadecimal character"},
      {"o\x01ne:00", "line 1: the identity has a control character"}};
  for (const auto& [text, expected] : cases) {
    PskKeys keys;
    std::string problem;
    EXPECT_FALSE(keys.Parse(text, problem)) << text;
    EXPECT_EQ(problem, expected);
  }
}

TEST(PskKeys, WarnsOfDuplicatesAndOddDigits) {
  PskKeys keys;
  std::string problem;
  ASSERT_TRUE(keys.Parse("one:abc\none:11", problem)) << problem;
  ASSERT_EQ(keys.Find("one").size(), 2U);
  EXPECT_EQ(keys.Find("one")[0], 0x0a);
  EXPECT_EQ(keys.Find("one")[1], 0xbc);
  EXPECT_EQ(keys.warnings().size(), 2U);
}

TEST(PskKeys, BoundsIdentityAndKey) {
  PskKeys keys;
  std::string problem;
  EXPECT_TRUE(keys.Parse(std::string(255, 'i') + ":" + std::string(1024, 'a'), problem)) << problem;
  EXPECT_FALSE(keys.Parse(std::string(256, 'i') + ":aa", problem));
  EXPECT_EQ(problem, "line 1: the identity is longer than 255 bytes");
  EXPECT_FALSE(keys.Parse("one:" + std::string(1026, 'a'), problem));
}

TEST(PskKeys, SkipsAByteOrderMarkBlanksAndComments) {
  PskKeys keys;
  std::string problem;
  ASSERT_TRUE(keys.Parse("\uFEFFone:ab # hall\r  \r meter #2 : cd \r\n  # old:ef", problem))
      << problem;
  EXPECT_EQ(keys.size(), 2U);
  EXPECT_EQ(keys.Find("one").size(), 1U);
  EXPECT_EQ(keys.Find("meter #2").size(), 1U);
}

}  // namespace
}  // namespace tern::tls
