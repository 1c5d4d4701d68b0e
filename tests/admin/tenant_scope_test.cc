// What the wrapper does by itself, in front of handlers that know nothing of tenants.
#include "broker/admin/api/tenant_scope.h"

#include <gmock/gmock.h>

#include "broker/auth/accounts.h"
#include "ternmq/admin/v1/streams.pb.h"
#include "tests/admin/fake_calls.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Runs a handler that returns `response` as it is.
Outcome LocalizeForAcme(google::protobuf::Message& response) {
  Call call;
  call.run = [](const auto&, auto&) { return Outcome(); };
  return RunWithinTenant(call, "acme", v1::ListClientsRequest(), response);
}

TEST(TenantScope, DropsForeignRowsAndKeepsTheOrder) {
  v1::ListClientsResponse list;
  for (const char* id : {"a", "$tenant/acme/b", "$tenant/acme2/c", "$tenant/acme/d", "e"}) {
    list.add_clients()->set_client_id(id);
  }
  ASSERT_TRUE(LocalizeForAcme(list).done());
  ASSERT_EQ(list.clients_size(), 2);
  EXPECT_EQ(list.clients(0).client_id(), "b");
  EXPECT_EQ(list.clients(1).client_id(), "d");
}

TEST(TenantScope, WithholdsAForeignResponse) {
  v1::StreamInfo stream;
  stream.mutable_definition()->set_name("acme:log");
  stream.mutable_definition()->add_filters("$tenant/+/#");
  EXPECT_EQ(LocalizeForAcme(stream).kind(), Outcome::Kind::kInternal);
}

TEST(TenantScope, LeavesOutAGlobalPublisher) {
  v1::StreamMessage message;
  message.set_topic("$tenant/acme$/$own");
  message.set_publisher("backend");
  message.set_user_name("operator");
  ASSERT_TRUE(LocalizeForAcme(message).done());
  EXPECT_EQ(message.topic(), "$own");
  EXPECT_EQ(message.publisher() + message.user_name(), "");
}

TEST(TenantScope, AStoredPublisherKeepsItsUserAndFile) {
  Call echo;
  echo.run = [](const google::protobuf::Message& request, google::protobuf::Message& response) {
    EXPECT_EQ(static_cast<const v1::StoredMessage&>(request).publisher(),
              std::string("u\0$tenant/acme/c\0f", 18));
    response.CopyFrom(request);
    return Outcome();
  };
  v1::StoredMessage sent;
  sent.set_publisher(std::string("u\0c\0f", 5));
  v1::StoredMessage received;
  ASSERT_TRUE(RunWithinTenant(echo, "acme", sent, received).done());
  EXPECT_EQ(received.publisher(), sent.publisher());
}

TEST(TenantScope, RequestsAndErrorsHaveLocalNames) {
  FakeCalls calls;
  const CallTable& table = calls.Table();
  const Call& get = *table.FindMethod("GetClient");
  v1::GetClientRequest request;
  v1::Client client;
  request.set_client_id("a");  // a global client
  EXPECT_EQ(RunWithinTenant(get, "acme", request, client).sentence(), "no client a");
  request.set_client_id("$tenant/acme/a");
  EXPECT_EQ(RunWithinTenant(get, "acme", request, client).kind(), Outcome::Kind::kInvalid);
}

TEST(TenantScope, ARequestWithoutATenantFieldCannotBeConfined) {
  v1::GetConfigRequest request;
  EXPECT_EQ(ConfineRequest("acme", request).kind(), Outcome::Kind::kForbidden);
}

TEST(TenantScope, ATenantThatIsBeingDeletedCanOnlyBeRead) {
  auth::Accounts accounts;
  accounts.tenants.Put({.name = "acme", .state = tenancy::State::kDeleting});
  Call call;
  for (const bool is_confined : {false, true}) {
    call.verb = "GET";
    EXPECT_TRUE(CheckTenantState(accounts, "acme", call, is_confined).done());
    call.verb = "POST";
    EXPECT_EQ(CheckTenantState(accounts, "acme", call, is_confined).kind(),
              Outcome::Kind::kConflict);
  }
}

}  // namespace
}  // namespace tern::admin
