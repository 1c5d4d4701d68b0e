// The audit log shows all arguments, within bounds, and no credentials or payloads.
#include "broker/admin/api/audit_text.h"

#include <gmock/gmock.h>
#include <google/protobuf/util/json_util.h>

#include "broker/mqtt/utf8.h"
#include "storage/base/log_line.h"
#include "ternmq/admin/v1/accounts.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

template <typename Request>
std::string FormatJsonRequest(const std::string& json) {
  Request request;
  EXPECT_TRUE(google::protobuf::util::JsonStringToMessage(json, &request).ok()) << json;
  return FormatArguments(request);
}

TEST(AuditText, ShowsNestedAndRepeatedArguments) {
  EXPECT_EQ(FormatJsonRequest<v1::ChangeUserRequest>(
                R"({"name":"tom","disabled":false,"add_roles":["a","b"],
                    "remove_rules":[{"access":"deny","filter":"payroll/#"}]})"),
            "name=tom disabled=false add_roles=[a b] "
            "remove_rules=[{access=deny filter=payroll/#}]");
}

TEST(AuditText, HidesCredentialsAndContentsAtAnyDepth) {
  EXPECT_EQ(FormatJsonRequest<v1::ChangeUserRequest>(R"({"password":"x"})"), "password=<redacted>");
  EXPECT_EQ(FormatJsonRequest<v1::ChangeUserRequest>(R"({"password_hash":""})"),
            R"(password_hash="")");
  EXPECT_EQ(FormatJsonRequest<v1::ImportAccountsRequest>(R"({"users":[{"password_hash":"$7$"}]})"),
            "users=[{password_hash=<redacted>}]");
  EXPECT_EQ(FormatJsonRequest<v1::PublishRequest>(
                R"({"text":"abc","user_properties":[{"name":"auth","value":"xy"}]})"),
            "text=<3 bytes> user_properties=[{name=auth value=<2 bytes>}]");
  EXPECT_EQ(FormatJsonRequest<v1::ImportWillsRequest>(
                R"({"wills":[{"message":{"payload":"eHl6"},"owner":"eHk="}]})"),
            "wills=[{message={payload=<3 bytes>} owner=<2 bytes>}]");
}

TEST(AuditText, ANameCannotForgeAnArgument) {
  EXPECT_EQ(FormatJsonRequest<v1::ChangeUserRequest>(
                R"({"name":"tom disabled=true","add_roles":["a\" \\","b\n","<2 more>"]})"),
            R"(name="tom disabled=true" add_roles=["a\" \\" "b\x0a" "<2 more>"])");
}

TEST(AuditText, ALongListIsCutOffAndHidesNoOtherArgument) {
  v1::ChangeUserRequest request;
  std::string long_role = "x";
  while (long_role.size() < 5000) long_role += "€";
  for (int i = 0; i < 1000; ++i) request.add_add_roles(long_role);
  request.add_add_rules()->set_filter("#");
  const std::string text = FormatArguments(request);
  EXPECT_LT(text.size(), 10'000U);
  EXPECT_THAT(text, testing::EndsWith("€\"... <984 more>] add_rules=[{filter=#}]"));
  std::string joined;
  for (const std::string& part : SplitForLog(text)) {
    EXPECT_LE(part.size(), log::kValueBytesMax);
    EXPECT_TRUE(mqtt::ValidUtf8(part));
    joined += part;
  }
  EXPECT_EQ(joined, text);
}

}  // namespace
}  // namespace tern::admin
