// Sessions that outlive their connections: on the store's loop, shard by shard.
#include <future>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/bridge_skip.h"
#include "broker/admin/calls/list_search.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/node_pages.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/record_pages.h"
#include "broker/admin/calls/row_writers.h"
#include "broker/admin/calls/shard_range.h"
#include "broker/admin/nodes/routes.h"
#include "broker/store/protocol/shard_map.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

Outcome ListOwnSessions(NodeCalls& node, const v1::ListSessionsRequest& request,
                        v1::ListSessionsResponse& answer) {
  std::optional<RecordPlace> place = ParseRecordPlace(request.cursor());
  if (!place) return RejectCursor();
  const std::uint32_t shards = node.store().shards();
  Page page(request.limit());
  while (place->shard < shards) {
    const std::uint32_t wanted = page.wanted();
    if (wanted == 0) break;
    replica::ShardLoop& home = node.store().OfShard(place->shard);
    const replica::StoreView& leader = home.view();
    auto slice = Ask(home.loop(), [&leader, from = *place, wanted, tenant = request.tenant()] {
      return ReadRecords<v1::Session>(leader, from, tenant, StopAt(wanted),
                                      [&](const auto& record) {
                                        std::optional<v1::Session> session;
                                        if (record.durable)
                                          WriteSessionRow(leader, record, session.emplace());
                                        return session;
                                      });
    });
    if (!slice) return TooSlow();
    page.Took(slice->rows.size());
    for (v1::Session& session : slice->rows) answer.add_sessions()->Swap(&session);
    place = std::move(slice->next);
  }
  if (place->shard < shards) answer.set_next(TextOf(*place));
  return {};
}

Outcome Get(NodeCalls& node, const std::string& client_id, v1::Session& answer) {
  replica::ShardLoop& home = node.store().OfClient(client_id);
  const auto session = Ask(home.loop(), [&leader = home.view(), client_id] {
    std::optional<v1::Session> found;
    if (const replica::SessionRecord* record = leader.FindSession(client_id)) {
      WriteSessionRow(leader, *record, found.emplace());
    }
    return found;
  });
  if (!session) return TooSlow();
  if (!*session) return {Kind::kNotFound, "no session found for client " + client_id};
  answer = **session;
  return {};
}

Outcome ListSessions(const Cluster& cluster, v1::ListSessionsRequest request,
                     v1::ListSessionsResponse& response) {
  if (v1::SearchClientsRequest search = MakeListSearch(request); search.ByteSizeLong() != 0) {
    search.set_kind("durable");
    return RunListSearch(cluster, search, request, response, [&](v1::ClientSummary& row) {
      response.add_sessions()->Swap(row.mutable_session());
    });
  }
  Page page(request.limit());
  for (std::uint32_t wanted = std::max(page.wanted(), 1U); wanted > 0; wanted = page.wanted()) {
    ShardRange range;
    Outcome outcome = FindShardRange(cluster, request.cursor(), range);
    request.set_limit(wanted);
    v1::ListSessionsResponse rows;
    if (outcome.done())
      outcome = CallForPage(cluster, range.leader, rpc::ListSessions, request, rows);
    if (!outcome.done()) return outcome;
    ClipPage(range, TextOf(RecordPlace{range.end, {}}), *rows.mutable_sessions(),
             *rows.mutable_next());
    page.Took(static_cast<std::size_t>(rows.sessions_size()));
    response.mutable_sessions()->MergeFrom(rows.sessions());
    response.set_next(rows.next());
    if (GetShardOfCursor(rows.next()) != range.end) break;
    request.set_cursor(rows.next());
  }
  return {};
}

Outcome DeleteSessionAnywhere(const Cluster& cluster, const v1::DeleteSessionRequest& request,
                              v1::DeleteSessionResponse& response) {
  v1::GetSessionRequest get;
  get.set_client_id(request.client_id());
  v1::Session session;
  if (Outcome found = cluster.Call(rpc::GetSession, get, session); !found.done()) return found;
  if (session.connected()) {
    // This tells the client who ended its connection. If it fails, the deletion ends it too.
    v1::KickClientRequest kick;
    kick.set_client_id(request.client_id());
    static_cast<void>(cluster.CallAll(rpc::KickClient, kick));
  }
  Outcome outcome =
      cluster.CallShardLeader(request.client_id(), rpc::DeleteSession, request, response);
  // A session without an expiry interval has ended with its connection.
  return outcome.kind() == Kind::kNotFound ? Outcome() : outcome;
}

}  // namespace

void WriteSessionRow(const replica::StoreView& leaders, const replica::SessionRecord& record,
                     v1::Session& session) {
  const std::uint32_t shard = leaders.ShardOfClient(record.client_id);
  session.set_client_id(record.client_id);
  session.set_user_name(record.user_name);
  session.set_connected(record.connected());
  session.set_shard(shard);
  session.set_session_expiry_s(record.expiry_s);
  if (record.expires_at_ms != replica::kNeverMs) {
    const std::int64_t ends_ms = leaders.OfShard(shard).LoopTime(record.expires_at_ms);
    const std::int64_t left_ms = std::max<std::int64_t>(ends_ms - leaders.now_ms(), 0);
    session.set_expires_in_s(static_cast<std::uint32_t>((left_ms + 999) / 1000));
  }
  session.set_subscriptions(static_cast<std::uint32_t>(record.subscriptions.size()));
  session.set_queued_bytes(record.queue.waiting_bytes());
  session.set_queued(static_cast<std::uint32_t>(record.queue.messages().size()));
  session.set_dropped(record.queue.dropped());
  if (record.will != nullptr) {
    session.set_will_topic(std::string(record.will->message->view().topic));
    session.set_will_delay_s(record.will->delay_s);
  }
}

Outcome DeleteSession(NodeCalls& node, const std::string& client_id) {
  v1::Session session;
  if (Outcome found = Get(node, client_id, session); !found.done()) return found;
  // So that the client is told who ended its connection, and not that another one has its name.
  if (session.connected()) static_cast<void>(KickClient(node, client_id));
  using Ended = std::optional<bool>;  // nothing: there is too much to do
  const auto ended = Await<Ended>(node.client().loop(), [&client = node.client(), client_id,
                                                         user = session.user_name()](auto promise) {
    auto reply = std::make_shared<std::promise<Ended>>(std::move(promise));
    const bool begun =
        client.EndSession(client_id, user, [reply](bool done) { reply->set_value(done); });
    if (!begun) reply->set_value(std::nullopt);
  });
  if (!ended) return TooSlow();
  if (!*ended) return {Kind::kUnavailable, "too many session deletions in progress; retry later"};
  if (**ended) return {};
  return {Kind::kConflict,
          client_id + " reconnected during the deletion and may have a new session"};
}

void AddSessionCalls(NodeCalls& node, Cluster& cluster) {
  const auto get = [&node](const auto& request, auto& response) {
    return Get(node, request.client_id(), response);
  };
  const auto skip = [&node](const auto& request, auto& response) {
    return SkipSessionMessage(node.store().OfClient(request.client_id()), request.client_id(),
                              request.force(), *response.mutable_skipped());
  };
  const auto remove = [&node](const auto& request, auto&) {
    return DeleteSession(node, request.client_id());
  };
  cluster.Add(rpc::ListSessions, node.Bind(ListOwnSessions), ListSessions);
  cluster.Add(rpc::GetSession, get, OnShardLeader());
  cluster.Add(rpc::SkipSessionMessage, skip, OnShardLeader());
  cluster.Add(rpc::DeleteSession, remove, DeleteSessionAnywhere);
}

}  // namespace tern::admin
