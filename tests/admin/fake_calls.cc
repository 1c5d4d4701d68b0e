#include "tests/admin/fake_calls.h"

#include <algorithm>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

template <typename Request, typename Answer>
void AddMissing(const char* method, CallTable& table) {
  table.Add<Request, Answer>(method, [](const Request&, Answer&) {
    return Outcome(Outcome::Kind::kUnavailable, "not in this test");
  });
}

}  // namespace

CallTable FakeCalls::Table() {
  CallTable table;
  table.Describe(AdminService());
  table.Add<v1::ListClientsRequest, v1::ListClientsResponse>(
      "ListClients", [this](const auto& request, auto& answer) {
        for (std::size_t i = 0; i < clients.size() && i < request.limit(); ++i) {
          answer.add_clients()->set_client_id(clients[i]);
        }
        return Outcome();
      });
  table.Add<v1::GetClientRequest, v1::Client>(
      "GetClient", [this](const auto& request, auto& answer) {
        if (std::ranges::find(clients, request.client_id()) == clients.end()) {
          return Outcome(Outcome::Kind::kNotFound, "no client " + request.client_id());
        }
        answer.set_client_id(request.client_id());
        return Outcome();
      });
  table.Add<v1::PublishRequest, v1::PublishResponse>(
      "Publish", [this](const auto& request, auto& answer) {
        if (during_publish) during_publish();
        const std::lock_guard lock(published_mutex);
        published.push_back(request.topic() + " " + request.text() + request.payload());
        answer.set_matched(true);
        return Outcome();
      });
  AddMissing<v1::KickClientRequest, v1::KickClientResponse>("KickClient", table);
  AddMissing<v1::ListMembersRequest, v1::ListMembersResponse>("ListMembers", table);
  AddMissing<v1::DrainMemberRequest, v1::DrainMemberResponse>("DrainMember", table);
  AddMissing<v1::ResumeMemberRequest, v1::ResumeMemberResponse>("ResumeMember", table);
  AddMissing<v1::RemoveMemberRequest, v1::RemoveMemberResponse>("RemoveMember", table);
  AddMissing<v1::ExportSessionRequest, v1::ExportSessionResponse>("ExportSession", table);
  AddMissing<v1::ImportSessionsRequest, v1::ImportSessionsResponse>("ImportSessions", table);
  AddMissing<v1::ExportRetainedRequest, v1::ExportRetainedResponse>("ExportRetained", table);
  AddMissing<v1::ImportRetainedRequest, v1::ImportRetainedResponse>("ImportRetained", table);
  AddMissing<v1::ExportWillsRequest, v1::ExportWillsResponse>("ExportWills", table);
  AddMissing<v1::ImportWillsRequest, v1::ImportWillsResponse>("ImportWills", table);
  AddMissing<v1::ListShardsRequest, v1::ListShardsResponse>("ListShards", table);
  AddMissing<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>("GetClusterStatus", table);
  AddMissing<v1::ListSessionsRequest, v1::ListSessionsResponse>("ListSessions", table);
  AddMissing<v1::GetSessionRequest, v1::Session>("GetSession", table);
  AddMissing<v1::ListQueuedMessagesRequest, v1::ListQueuedMessagesResponse>("ListQueuedMessages",
                                                                            table);
  AddMissing<v1::SkipSessionMessageRequest, v1::SkipSessionMessageResponse>("SkipSessionMessage",
                                                                            table);
  AddMissing<v1::DeleteSessionRequest, v1::DeleteSessionResponse>("DeleteSession", table);
  AddMissing<v1::ListSubscriptionsRequest, v1::ListSubscriptionsResponse>("ListSubscriptions",
                                                                          table);
  AddMissing<v1::ListRetainedRequest, v1::ListRetainedResponse>("ListRetained", table);
  AddMissing<v1::GetRetainedRequest, v1::RetainedMessage>("GetRetained", table);
  AddMissing<v1::DeleteRetainedRequest, v1::DeleteRetainedResponse>("DeleteRetained", table);
  AddMissing<v1::PurgeRetainedRequest, v1::PurgeRetainedResponse>("PurgeRetained", table);
  AddMissing<v1::ListHooksRequest, v1::ListHooksResponse>("ListHooks", table);
  AddMissing<v1::ListBridgesRequest, v1::ListBridgesResponse>("ListBridges", table);
  AddMissing<v1::GetBridgeRequest, v1::GetBridgeResponse>("GetBridge", table);
  AddMissing<v1::SkipBridgeMessageRequest, v1::SkipBridgeMessageResponse>("SkipBridgeMessage",
                                                                          table);
  AddMissing<v1::DeleteBridgeRequest, v1::DeleteBridgeResponse>("DeleteBridge", table);
  AddMissing<v1::GetConfigRequest, v1::GetConfigResponse>("GetConfig", table);
  AddMissing<v1::ReloadConfigRequest, v1::ReloadConfigResponse>("ReloadConfig", table);
  AddMissing<v1::StartTraceRequest, v1::Trace>("StartTrace", table);
  AddMissing<v1::ReadTraceRequest, v1::ReadTraceResponse>("ReadTrace", table);
  AddMissing<v1::StopTraceRequest, v1::StopTraceResponse>("StopTrace", table);
  return table;
}

}  // namespace tern::admin
