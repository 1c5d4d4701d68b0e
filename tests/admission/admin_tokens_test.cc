#include "broker/admission/admin_tokens.h"

#include <gmock/gmock.h>

#include <cstdio>
#include <fstream>

namespace tern::admission {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kAlice = "3f6c1f0e8a5d4f6c9b7a2e1d0c5b4a39";
constexpr const char* kGrafana = "9d1e7c3b5a8f4e2d6c0b9a7f8e5d4c3b";

TEST(AdminTokens, ALineHasTheTokenItsRoleAndItsName) {
  const std::string text = std::string("# token  role  name\n\n") + kAlice +
                           "  write\talice\r\n  " + kGrafana + " read grafana";
  const ParsedAdminTokens parsed = ParseAdminTokens(text);
  ASSERT_THAT(parsed.problems, IsEmpty());
  const AdminTokens::Owner* alice = parsed.tokens.Find(kAlice);
  ASSERT_NE(alice, nullptr);
  EXPECT_EQ(alice->name, "alice");
  EXPECT_EQ(alice->role, AdminRole::kWrite);
  const AdminTokens::Owner* grafana = parsed.tokens.Find(kGrafana);
  ASSERT_NE(grafana, nullptr);
  EXPECT_EQ(grafana->role, AdminRole::kRead);
}

TEST(AdminTokens, ATokenAloneMayWriteAndIsCalledAfterItsLine) {
  const ParsedAdminTokens parsed = ParseAdminTokens(std::string("\n") + kAlice + "\n");
  const AdminTokens::Owner* owner = parsed.tokens.Find(kAlice);
  ASSERT_NE(owner, nullptr);
  EXPECT_EQ(owner->role, AdminRole::kWrite);
  EXPECT_EQ(owner->name, "line 2");
}

TEST(AdminTokens, OnlyTheWholeTokenIsOne) {
  const ParsedAdminTokens parsed = ParseAdminTokens(kAlice);
  const std::string alice = kAlice;
  for (const std::string& wrong : {std::string(), alice.substr(1), alice.substr(0, 31), alice + "0",
                                   alice + " ", std::string(32, '3'), std::string(kGrafana)}) {
    EXPECT_EQ(parsed.tokens.Find(wrong), nullptr) << wrong;
  }
}

TEST(AdminTokens, ProblemsNameTheLineAndNoToken) {
  const std::string alice = kAlice;
  const ParsedAdminTokens parsed = ParseAdminTokens(
      "alice write " + alice + "\n" + alice + " admin\n" + alice + " write alice again\n" + alice +
      " write alice\n" + alice + " read bob\n" + kGrafana + " read alice\n");
  EXPECT_THAT(
      parsed.problems,
      ElementsAre(
          "1: expected TOKEN ROLE NAME, where TOKEN has at least 16 printable characters",
          "2: expected TOKEN ROLE NAME, where ROLE is read or write",
          "3: expected TOKEN ROLE NAME, where NAME is one word; only tenant=TENANT may follow",
          "5: duplicate token", "6: duplicate name"));
}

TEST(AdminTokens, ATenantConfinesATokenWithOrWithoutAName) {
  for (const char* rest : {" read bob tenant=acme", " write tenant=acme", " read #1 tenant=acme",
                           " read bob\tTenant=acme # a note"}) {
    const ParsedAdminTokens parsed = ParseAdminTokens(std::string(kAlice) + rest);
    ASSERT_THAT(parsed.problems, IsEmpty()) << rest;
    EXPECT_EQ(parsed.tokens.Find(kAlice)->tenant, "acme") << rest;
  }
}

TEST(AdminTokens, AMistypedTenantIsReported) {
  for (const char* rest : {" tenant=acme",
                           " read tenant=",
                           " read bob tenant=a/b",
                           " read bob tenant=$global",
                           " read bob tenat=acme",
                           " read bob tenant = acme",
                           " read tenant=acme bob",
                           " read tenant=a tenant=b",
                           " read bob tenant=acme more",
                           " read tenat=acme",
                           " read bob\u00A0tenant=acme",
                           " read bob,tenant=acme",
                           " read bobtenant=acme",
                           " read tenant:acme",
                           " read tenants=acme",
                           " read --tenant=acme",
                           " read teannt=acme",
                           " read tenant\uFF1Dacme",
                           " read #1 tenant:acme",
                           ",tenant=acme"}) {
    const ParsedAdminTokens parsed = ParseAdminTokens(std::string(kAlice) + rest);
    EXPECT_EQ(parsed.problems.size(), 1U) << rest;
    EXPECT_TRUE(parsed.tokens.empty()) << rest;
  }
  for (const char* rest : {" read CN=alice", " read tenant-admin", " read bob # tenant=acme"}) {
    const ParsedAdminTokens parsed = ParseAdminTokens(std::string(kAlice) + rest);
    EXPECT_THAT(parsed.problems, IsEmpty()) << rest;
    EXPECT_THAT(parsed.doubtful_lines, ElementsAre(1U)) << rest;
  }
  for (const char* rest : {" read intranet:grafana", " read content:bot", " read antenna:1"}) {
    EXPECT_THAT(ParseAdminTokens(std::string(kAlice) + rest).problems, IsEmpty()) << rest;
  }
}

TEST(AdminTokens, AFileNeedsOne) {
  EXPECT_THAT(ReadAdminTokens("/nonexistent/token").problems,
              ElementsAre("/nonexistent/token: cannot be read: No such file or directory"));
  const std::string file = testing::TempDir() + "admin_tokens_test";
  std::ofstream(file) << "# nobody\n";
  EXPECT_THAT(ReadAdminTokens(file).problems, ElementsAre(file + ": contains no token"));
  std::ofstream(file) << "short\n";
  EXPECT_THAT(
      ReadAdminTokens(file).problems,
      ElementsAre(
          file + ":1: expected TOKEN ROLE NAME, where TOKEN has at least 16 printable characters"));
  std::ofstream(file) << kAlice << '\n';
  EXPECT_THAT(ReadAdminTokens(file).problems, IsEmpty());
  std::remove(file.c_str());
}

TEST(AdminTokens, AByteOrderMarkAndCommentsAreSkipped) {
  const std::string token = "0123456789#abcdef";
  const std::pair<const char*, const char*> cases[] = {{" read alice  # a note", "alice"},
                                                       {" READ alice #note\r", "alice"},
                                                       {" read # a note", "line 1"},
                                                       {" read #1", "#1"},
                                                       {" read #1 # a note", "#1"}};
  for (const auto& [rest, name] : cases) {
    const ParsedAdminTokens parsed = ParseAdminTokens("\uFEFF" + token + rest);
    const AdminTokens::Owner* owner = parsed.tokens.Find(token);
    ASSERT_NE(owner, nullptr) << rest;
    EXPECT_EQ(owner->name, name);
    EXPECT_EQ(owner->role, AdminRole::kRead);
  }
  EXPECT_NE(ParseAdminTokens(token + " # a note").tokens.Find(token), nullptr);
}

}  // namespace
}  // namespace tern::admission
