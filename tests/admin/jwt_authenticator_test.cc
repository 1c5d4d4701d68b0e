// Which JWTs open the admin API, and with which role. tests/auth/jwt_test.cc covers the signatures.
#include "broker/admin/api/jwt_authenticator.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "broker/auth/jwt_key_file.h"

namespace tern::admin {
namespace {

constexpr std::string_view kJwtSecret = "a secret of more than thirty-two bytes";

std::string EncodeBase64Url(std::string_view bytes) {
  std::string text(2 * bytes.size() + 4, '\0');
  text.resize(static_cast<std::size_t>(EVP_EncodeBlock(
      reinterpret_cast<unsigned char*>(text.data()),
      reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()))));
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

std::string SignJwt(const std::string& claims) {
  const std::string text = EncodeBase64Url(R"({"alg":"HS256"})") + "." + EncodeBase64Url(claims);
  std::array<unsigned char, 32> mac{};
  HMAC(EVP_sha256(), kJwtSecret.data(), static_cast<int>(kJwtSecret.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), nullptr);
  return text + "." + EncodeBase64Url({reinterpret_cast<const char*>(mac.data()), mac.size()});
}

// Returns "read", "write", or the name of the failure.
std::string GrantRole(const std::string& role_claim, const std::string& claim) {
  config::AdminJwt settings;
  settings.token.audience = "console";
  settings.role_claim = role_claim;
  auth::JwtKeys keys;
  std::vector<std::string> skipped;
  EXPECT_EQ(auth::ReadKeyFile(kJwtSecret, keys, skipped), "");
  admission::AdminTokens::Owner user;
  const Outcome outcome =
      JwtAuthenticator(settings, keys)
          .Authenticate(SignJwt(R"({"sub":"ann","aud":"console","exp":2000,)" + claim + "}"), 1000,
                        user);
  if (!outcome.done()) return std::string(Name(outcome.kind()));
  EXPECT_EQ(user.name, "ann");
  return user.role == admission::AdminRole::kWrite ? "write" : "read";
}

TEST(AdminJwt, TheRoleIsAStringOrAListAndWriteWins) {
  EXPECT_EQ(GrantRole("role", R"("role":"read")"), "read");
  EXPECT_EQ(GrantRole("role", R"("role":["staff",7,"read"])"), "read");
  EXPECT_EQ(GrantRole("role", R"("role":["read","write"])"), "write");
}

TEST(AdminJwt, TheRoleClaimMayBeNestedAndItsNamesMayHaveDots) {
  EXPECT_EQ(GrantRole("realm_access.roles", R"("realm_access":{"roles":["write"]})"), "write");
  EXPECT_EQ(GrantRole("https://a.example/roles", R"("https://a.example/roles":["read"])"), "read");
  EXPECT_EQ(GrantRole("access.mq.example.roles", R"("access":{"mq.example":{"roles":"read"}})"),
            "read");
}

TEST(AdminJwt, AnythingElseGrantsNoRole) {
  for (const char* claim :
       {R"("other":"write")", R"("role":"Write")", R"("role":"read write")", R"("role":null)",
        R"("role":true)", R"("role":[])", R"("role":[["write"]])", R"("role":{"write":"write"})"}) {
    EXPECT_EQ(GrantRole("role", claim), "forbidden") << claim;
  }
  for (const char* path : {"a.b", "a.", ".a", ".", "a..b", "list.0"}) {
    EXPECT_EQ(GrantRole(path, R"("a":"write","b":"write","list":["write"])"), "forbidden") << path;
  }
}

TEST(AdminJwt, AnAclClaimIsIgnored) {
  EXPECT_EQ(GrantRole("role", R"("role":"read","acl":"of another service")"), "read");
}

}  // namespace
}  // namespace tern::admin
