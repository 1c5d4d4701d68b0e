// What a backup has of wills, and how they come to a new broker: every client counts as cut off
// just now, so a will is published, or waits for its delay while its client may come back.
// A connection with presence causes the event that the failure of its node would.
#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/record_pages.h"
#include "broker/admin/calls/shard_range.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/auth/state_topic.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/store/state/presence_event.h"
#include "broker/store/state/will_owner.h"
#include "storage/base/fields.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// Wills that are read in one turn; each may have 64 KiB and as much of properties.
constexpr std::uint32_t kSliceWills = 4;
constexpr std::size_t kImportedAtOnce = 200;

std::optional<v1::StoredWill> Show(const replica::StoreView& leader, std::uint32_t shard,
                                   const replica::SessionRecord& record) {
  // A bridge publishes its own state when it starts.
  if (record.will == nullptr || record.bridge != nullptr) return std::nullopt;
  v1::StoredWill will;
  will.set_client_id(record.client_id);
  will.set_delay_s(record.will->delay_s);
  if (record.will_at_ms != replica::kNeverMs) {
    const std::int64_t at_ms = leader.OfShard(shard).LoopTime(record.will_at_ms);
    const std::int64_t left_ms = std::max<std::int64_t>(at_ms - leader.now_ms(), 0);
    will.set_delay_s(static_cast<std::uint32_t>((left_ms + 999) / 1000));
  }
  const mqtt::MessageView& message = record.will->message->view();
  ShowStored(message, *will.mutable_message());
  will.mutable_message()->set_retain(message.retain);
  will.set_owner(record.will->owner);
  return will;
}

// What the end of a client's connection would publish.
struct PendingEnd {
  std::optional<v1::StoredConnection> connection;
  std::optional<v1::StoredWill> will;
};

std::optional<PendingEnd> ShowPendingEnd(const replica::StoreView& leader, std::uint32_t shard,
                                         const replica::SessionRecord& record) {
  PendingEnd end{std::nullopt, Show(leader, shard, record)};
  if (record.presence != nullptr) {
    v1::StoredConnection& connection = end.connection.emplace();
    connection.set_client_id(record.client_id);
    connection.set_user_name(record.user_name);
    connection.set_address(record.presence->address);
    connection.set_retain(record.presence->retain);
  }
  if (!end.connection && !end.will) return std::nullopt;
  return end;
}

Outcome ExportOwnWills(NodeCalls& node, const v1::ExportWillsRequest& request,
                       v1::ExportWillsResponse& answer) {
  std::optional<RecordPlace> place = ParseRecordPlace(request.cursor());
  if (!place) return RejectCursor();
  const std::uint32_t shards = node.store().shards();
  std::size_t bytes = 0;
  while (place->shard < shards && bytes < kExportBytes) {
    replica::ShardLoop& home = node.store().OfShard(place->shard);
    const replica::StoreView& leader = home.view();
    auto slice = Ask(home.loop(), [&leader, from = *place, tenant = request.tenant()] {
      return ReadRecords<PendingEnd>(
          leader, from, tenant, StopAt(kSliceWills),
          [&](const auto& record) { return ShowPendingEnd(leader, from.shard, record); });
    });
    if (!slice) return TooSlow();
    for (PendingEnd& end : slice->rows) {
      if (end.connection) {
        bytes += end.connection->ByteSizeLong();
        *answer.add_connections() = *std::move(end.connection);
      }
      if (end.will) {
        bytes += end.will->ByteSizeLong();
        *answer.add_wills() = *std::move(end.will);
      }
    }
    place = std::move(slice->next);
  }
  if (place->shard < shards) answer.set_next(TextOf(*place));
  return {};
}

// The event travels as a will, so the shard's log orders it before the client's next events.
Outcome Read(const NodeCalls& node, const v1::StoredConnection& connection, session::Will& read) {
  constexpr std::size_t kAddressBytesMax = 255;
  if (connection.address().size() > kAddressBytesMax) {
    return {Kind::kInvalid, "address: expected at most 255 bytes"};
  }
  const session::PresenceClaim claim{connection.address(), connection.retain(),
                                     !node.SplitClientId(connection.client_id()).tenant.empty()};
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  read.message = replica::MakePresenceMessage(
      {connection.client_id(), connection.user_name(), claim, session::DisconnectReason::kNodeLost,
       std::min(static_cast<std::uint64_t>(now.count()), replica::kWallTimeMsMax)});
  return {};
}

Outcome Read(const NodeCalls& node, const v1::StoredWill& will, session::Will& read) {
  const v1::StoredMessage& message = will.message();
  if (const std::string problem = ProblemOf(message); !problem.empty()) {
    return {Kind::kInvalid, problem};
  }
  const auto topic = node.SplitTopic(message.topic());
  const auto client = node.SplitClientId(will.client_id());
  if (!client.tenant.empty() && topic.tenant != client.tenant) {
    return {Kind::kInvalid, "topic: it lies outside the tenant of the will's client"};
  }
  if (mqtt::IsReservedTopic(topic.local) &&
      !(topic.tenant == client.tenant && auth::IsOwnStateTopic(topic.local, client.local))) {
    return {Kind::kInvalid,
            "topic: " + std::string(mqtt::kReservedTopicNames) + " are reserved for the broker"};
  }
  mqtt::MessageView view = ViewOf(message);
  view.retain = message.retain();
  read.message = session::MessageRef(view, SharedBytes::Copy(view.payload));
  read.delay_s = will.delay_s();
  if (will.owner().empty()) return {};
  const Status owner = replica::DecodeOwner(AsBytes(will.owner()), will.client_id(), read.owner);
  return owner.ok() ? Outcome() : Outcome(Kind::kInvalid, "owner: " + owner.sentence());
}

// Nothing: the client is connected, and will have said what its will is now; or it is a bridge.
std::optional<session::ClaimRequest> ClaimFor(const replica::ShardLoop& loop,
                                              const std::string& client_id) {
  const replica::StoreView& leader = loop.view();
  if (leader.ConnectionOf(client_id)) return std::nullopt;
  session::ClaimRequest claim;
  claim.client_id = SharedText(client_id);
  if (const replica::SessionRecord* const session = leader.FindSession(client_id)) {
    if (session->bridge != nullptr) return std::nullopt;
    claim.user_name = session->user_name;
    claim.expiry_s = session->expiry_s;
  }
  return claim;
}

Outcome ImportSome(NodeCalls& node, std::vector<std::string> clients,
                   std::vector<session::Will> wills) {
  auto claims = AskPerClient(node.store(), std::move(clients), &ClaimFor);
  if (!claims) return TooSlow();
  std::vector<StoreClient::Import> imports;
  for (std::size_t i = 0; i < wills.size(); ++i) {
    std::optional<session::ClaimRequest>& claim = (*claims)[i];
    if (!claim) continue;
    claim->will = std::move(wills[i]);
    imports.emplace_back().claim = *std::move(claim);
  }
  return NodeProblem(ImportSessions(node, std::move(imports)));
}

// `rows`: wills or connections.
template <typename Rows>
Outcome ImportAsWills(NodeCalls& node, const Rows& rows) {
  std::vector<std::string> clients;
  std::vector<session::Will> wills;
  for (const auto& row : rows) {
    if (row.client_id().empty() || row.client_id().size() > mqtt::kMaxStringSize) {
      return {Kind::kInvalid, "client_id: expected 1 to 65535 bytes"};
    }
    if (Outcome read = Read(node, row, wills.emplace_back()); !read.done()) return read;
    const auto topic = wills.back().message->view().topic;
    // No error: a will can outlast the tenant of its topic.
    const bool lacks_tenant =
        node.LacksTenant(row.client_id()) ||
        (!mqtt::IsReservedTopic(node.SplitTopic(topic).local) && !node.CheckWritable(topic).done());
    if (lacks_tenant || node.IsBridgeStateTopic(topic)) {
      log::Info(lacks_tenant ? "skipped an imported will whose tenant does not exist"
                             : "skipped an imported will on a bridge's state topic",
                {{"client", row.client_id()}, {"topic", topic}});
      wills.pop_back();
      continue;
    }
    clients.push_back(row.client_id());
    if (wills.size() < kImportedAtOnce) continue;
    Outcome imported = ImportSome(node, std::exchange(clients, {}), std::exchange(wills, {}));
    if (!imported.done()) return imported;
  }
  return wills.empty() ? Outcome() : ImportSome(node, std::move(clients), std::move(wills));
}

Outcome ImportOwnWills(NodeCalls& node, const v1::ImportWillsRequest& request,
                       v1::ImportWillsResponse& /*response*/) {
  if (Outcome ended = ImportAsWills(node, request.connections()); !ended.done()) return ended;
  return ImportAsWills(node, request.wills());
}

Outcome ExportWills(const Cluster& cluster, const v1::ExportWillsRequest& request,
                    v1::ExportWillsResponse& response) {
  ShardRange range;
  if (Outcome found = FindShardRange(cluster, request.cursor(), range); !found.done()) return found;
  Outcome outcome = cluster.CallNode(range.leader, rpc::ExportWills, request, response);
  const std::string end = TextOf(RecordPlace{range.end, {}});
  ClipPage(range, end, *response.mutable_wills(), *response.mutable_next());
  ClipPage(range, end, *response.mutable_connections(), *response.mutable_next());
  return outcome;
}

Outcome ImportWills(const Cluster& cluster, const v1::ImportWillsRequest& request,
                    v1::ImportWillsResponse& response) {
  std::vector<std::string> client_ids;
  for (const auto& will : request.wills()) client_ids.push_back(will.client_id());
  for (const auto& connection : request.connections()) client_ids.push_back(connection.client_id());
  std::map<std::string, std::vector<int>> groups;
  Outcome outcome = GroupByLeader(cluster, client_ids, groups);
  for (const auto& [node, indices] : groups) {
    v1::ImportWillsRequest part;
    for (const int index : indices) {
      if (index < request.wills_size()) {
        *part.add_wills() = request.wills(index);
      } else {
        *part.add_connections() = request.connections(index - request.wills_size());
      }
    }
    if (outcome.done()) outcome = cluster.CallNode(node, rpc::ImportWills, part, response);
  }
  return outcome;
}

}  // namespace

void AddWillCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ExportWills, node.Bind(ExportOwnWills), ExportWills);
  cluster.Add(rpc::ImportWills, node.Bind(ImportOwnWills), ImportWills);
}

}  // namespace tern::admin
