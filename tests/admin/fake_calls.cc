#include "tests/admin/fake_calls.h"

#include <algorithm>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

void AddUnavailable(CallTable& table, auto... methods) {
  const auto refuse = [](const auto&, auto&) {
    return Outcome(Outcome::Kind::kUnavailable, "not in this test");
  };
  (table.Add(methods, refuse, refuse), ...);
}

}  // namespace

const CallTable& FakeCalls::Table() {
  if (!table.calls().empty()) return table;
  const auto add = [this](auto method, auto handler) { table.Add(method, handler, handler); };
  add(rpc::ListClients, [this](const auto& request, auto& answer) {
    for (std::size_t i = 0; i < clients.size() && i < request.limit(); ++i) {
      answer.add_clients()->set_client_id(clients[i]);
    }
    return Outcome();
  });
  add(rpc::GetClient, [this](const auto& request, auto& answer) {
    if (std::ranges::find(clients, request.client_id()) == clients.end()) {
      return Outcome(Outcome::Kind::kNotFound, "no client " + request.client_id());
    }
    answer.set_client_id(request.client_id());
    return Outcome();
  });
  add(rpc::Publish, [this](const auto& request, auto& answer) {
    if (during_publish) during_publish();
    const std::lock_guard lock(published_mutex);
    published.push_back(request.topic() + " " + request.text() + request.payload());
    answer.set_matched(true);
    return Outcome();
  });
  AddUnavailable(table, rpc::KickClient, rpc::ListMembers, rpc::DrainMember, rpc::ResumeMember,
                 rpc::RemoveMember, rpc::ExportSession, rpc::ExportShard, rpc::ImportSessions,
                 rpc::ExportRetained, rpc::ImportRetained, rpc::ExportWills, rpc::ImportWills,
                 rpc::ListShards, rpc::SplitShards, rpc::GetClusterStatus, rpc::ListSessions,
                 rpc::GetSession, rpc::ListQueuedMessages, rpc::SkipSessionMessage,
                 rpc::DeleteSession, rpc::ListSubscriptions, rpc::ListRetained, rpc::GetRetained,
                 rpc::DeleteRetained, rpc::PurgeRetained, rpc::ListHooks, rpc::ListBridges,
                 rpc::GetBridge, rpc::SkipBridgeMessage, rpc::DeleteBridge, rpc::GetConfig,
                 rpc::ReloadConfig, rpc::StartTrace, rpc::ReadTrace, rpc::StopTrace);
  return table;
}

}  // namespace tern::admin
