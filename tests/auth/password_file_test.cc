// Password files as mosquitto_passwd writes them, and those that must not be believed.

#include "broker/auth/password_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace tern::auth {
namespace {

using testing::HasSubstr;

// Written by Debian's mosquitto_passwd 2.0.11 with the passwords "secret" and "geheim ü".
constexpr const char* kPbkdf2 =
    "alice:$7$101$GYZnANdOfYUfTD1d$duKN1qulKcu4gewx4TCt/"
    "qRSVznV5X0A1EiB7ekzyEMtxaeovcEy6Z1Oo4r5Pwg84C/E1OekYMQHzCLhuCDo+Q==";
constexpr const char* kSha512 =
    "bob:$6$NW9VbPa04nwsv+Tu$"
    "yYeeElm7haLlWv2wjYeWQmhMUrpAKnQwDqmtEIBpV8Y5IgNc6kZIhDiDPo9AstD1Douq5nzqQzqglAceD7aPIA==";

std::string OnlyProblem(std::string_view text) {
  const ParsedPasswords parsed = ParsePasswords(text);
  EXPECT_EQ(parsed.problems.size(), 1u) << text;
  return parsed.problems.empty() ? "" : parsed.problems.front().sentence;
}

TEST(PasswordFile, KnowsBothKindsOfHash) {
  const auto parsed = ParsePasswords("# users\n\n" + std::string(kPbkdf2) + "\n" + kSha512 + "\n");
  ASSERT_TRUE(parsed.problems.empty());
  ASSERT_EQ(parsed.file.users.size(), 2u);
  const PasswordHash& alice = parsed.file.users.at("alice");
  const PasswordHash& bob = parsed.file.users.at("bob");
  EXPECT_EQ(alice.iterations, 101u);
  EXPECT_EQ(bob.iterations, 0u);
  EXPECT_TRUE(CheckPassword(alice, "secret"));
  EXPECT_TRUE(CheckPassword(bob, "geheim ü"));
  for (const char* wrong : {"", "Secret", "secret ", "secre", "geheim ü"}) {
    EXPECT_FALSE(CheckPassword(alice, wrong)) << wrong;
  }
  EXPECT_FALSE(CheckPassword(bob, "secret"));
}

TEST(PasswordFile, NobodysHashFitsNoPassword) {
  for (const char* password : {"", "secret", "nobody"}) {
    EXPECT_FALSE(CheckPassword(NobodysHash(), password));
  }
}

TEST(PasswordFile, ABadLineIsAProblemWithItsNumberAndNotAUser) {
  const auto parsed = ParsePasswords(std::string(kPbkdf2) + "\nmallory:plain\n");
  ASSERT_EQ(parsed.problems.size(), 1u);
  EXPECT_EQ(parsed.problems.front().line, 2u);
  EXPECT_THAT(parsed.problems.front().sentence, HasSubstr("plain-text"));
  EXPECT_FALSE(parsed.file.users.contains("mallory"));
}

// CVE-2018-12551: a malformed line must not become a user whom anything lets in.
TEST(PasswordFile, EveryWayToBreakALineIsFound) {
  const std::string good(kPbkdf2);
  const std::string hash = good.substr(good.rfind('$') + 1);
  EXPECT_THAT(OnlyProblem("alice"), HasSubstr("NAME:HASH"));
  EXPECT_THAT(OnlyProblem(":" + good.substr(6)), HasSubstr("user name"));
  EXPECT_THAT(OnlyProblem("alice:"), HasSubstr("$6$"));
  EXPECT_THAT(OnlyProblem("alice:$5$AAAA$AAAA"), HasSubstr("$6$"));
  EXPECT_THAT(OnlyProblem("alice:$7$"), HasSubstr("truncated"));
  EXPECT_THAT(OnlyProblem("alice:$7$0$AAAA$" + hash), HasSubstr("iterations"));
  EXPECT_THAT(OnlyProblem("alice:$7$-1$AAAA$" + hash), HasSubstr("iterations"));
  EXPECT_THAT(OnlyProblem("alice:$7$99999999$AAAA$" + hash), HasSubstr("iterations"));
  EXPECT_THAT(OnlyProblem("alice:$7$101$AAAA"), HasSubstr("no salt"));
  EXPECT_THAT(OnlyProblem("alice:$7$101$$" + hash), HasSubstr("salt"));
  EXPECT_THAT(OnlyProblem("alice:$7$101$A?AA$" + hash), HasSubstr("salt"));
  EXPECT_THAT(OnlyProblem("alice:$7$101$AAAA$"), HasSubstr("64 bytes"));
  EXPECT_THAT(OnlyProblem("alice:$7$101$AAAA$AAAA"), HasSubstr("64 bytes"));
  EXPECT_THAT(OnlyProblem("alice:$6$AAAA$" + hash + "x"), HasSubstr("64 bytes"));
}

TEST(PasswordFile, TheLastLineOfADuplicateUserAppliesWithAWarning) {
  const auto parsed =
      ParsePasswords(std::string(kPbkdf2) + "\nalice:$6$AAAA$" + std::string(86, 'A') + "==");
  EXPECT_TRUE(parsed.problems.empty());
  ASSERT_EQ(parsed.warnings.size(), 1U);
  EXPECT_EQ(parsed.warnings.front().line, 2U);
  EXPECT_EQ(parsed.file.users.at("alice").iterations, 0U);
}

TEST(PasswordFile, AnEmptyFileKnowsNobody) {
  const auto parsed = ParsePasswords("# nobody yet\n");
  EXPECT_TRUE(parsed.problems.empty());
  EXPECT_TRUE(parsed.file.users.empty());
}

TEST(PasswordFile, TheMarkChangesWithTheEntry) {
  const auto parsed = ParsePasswords(kPbkdf2);
  PasswordHash other = parsed.file.users.at("alice");
  EXPECT_EQ(Mark(other), Mark(parsed.file.users.at("alice")));
  other.hash[0] ^= 1;
  EXPECT_NE(Mark(other), Mark(parsed.file.users.at("alice")));
}

TEST(PasswordFile, SkipsAByteOrderMarkAndComments) {
  const auto parsed =
      ParsePasswords("\uFEFF" + std::string(kPbkdf2) + "  # a: b\r" + "x #" + kSha512);
  ASSERT_TRUE(parsed.problems.empty());
  EXPECT_TRUE(CheckPassword(parsed.file.users.at("alice"), "secret"));
  EXPECT_TRUE(parsed.file.users.contains("x #bob"));
  EXPECT_FALSE(parsed.file.decoy);
}

TEST(PasswordFile, VerifiesArgon2id) {
  // From argon2id_hash_encoded(); carol's has the parameters of Mosquitto 2.1.
  const auto parsed = ParsePasswords(
      "carol:$argon2id$v=19$m=47104,t=1,p=1$"
      "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8gISIjJCUmJygpKissLS4vMDEyMzQ1Njc4OTo7PD0+Pw$"
      "jN8KVtBuy9rOg+xx4HEO7K//Ei2hf4aegEDgCD4okj4rugUys2dVUsAyHcBFDFrGlWl198NIEs4dtHiTXPgqvA\n"
      "dave:$argon2id$v=19$m=64,t=2,p=4$c2FsdHNhbHQ$i4glstrTiPKr0345XbgXG/QpVTQJRtOmnWrZh1c0Kx4\n");
  ASSERT_TRUE(parsed.problems.empty());
  EXPECT_TRUE(CheckPassword(parsed.file.users.at("carol"), "secret"));
  EXPECT_TRUE(CheckPassword(parsed.file.users.at("dave"), "geheim ü"));
  for (const char* wrong : {"", "secret", "geheim ü "}) {
    EXPECT_FALSE(CheckPassword(parsed.file.users.at("dave"), wrong)) << wrong;
  }
}

TEST(PasswordFile, BoundsAndChecksArgon2idLines) {
  const std::string tail = "$c2FsdHNhbHQ$i4glstrTiPKr0345XbgXG/QpVTQJRtOmnWrZh1c0Kx4";
  const std::string head = "a:$argon2id$v=19$";
  EXPECT_TRUE(ParsePasswords(head + "m=131072,t=32,p=64" + tail).problems.empty());
  for (const char* cost : {"m=131073,t=1,p=1", "m=0,t=1,p=1", "m=8,t=1,p=2", "m=64,t=0,p=1",
                           "m=64,t=33,p=1", "m=64,t=1,p=0", "m=4096,t=1,p=65"}) {
    EXPECT_THAT(OnlyProblem(head + cost + tail), HasSubstr("out of range")) << cost;
  }
  for (const char* cost : {"", "m=64,t=1", "m=4294967360,t=1,p=1", "m=64,t=1,p=1,x=1"}) {
    EXPECT_THAT(OnlyProblem(head + cost + tail), HasSubstr("m=KIB")) << cost;
  }
  EXPECT_THAT(OnlyProblem(head + "m=64,t=1,p=1$c2FsdHNhbHQ$"), HasSubstr("16 to 64 bytes"));
  EXPECT_THAT(OnlyProblem(head + "m=64,t=1,p=1$c2FsdHNhbHQ$" + std::string(88, 'A')),
              HasSubstr("16 to 64 bytes"));
  EXPECT_THAT(OnlyProblem(head + "m=64,t=1,p=1$AAAA$AAAA"), HasSubstr("salt"));
  EXPECT_THAT(OnlyProblem("a:$argon2i$v=19$m=64,t=1,p=1" + tail),
              testing::Not(HasSubstr("mosquitto_passwd")));
}

}  // namespace
}  // namespace tern::auth
