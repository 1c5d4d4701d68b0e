#include "broker/admin/explain/client_inspection.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/loop_time.h"
#include "broker/admin/calls/row_writers.h"
#include "broker/admin/explain/match_result.h"
#include "broker/admin/explain/refusal.h"
#include "broker/admin/explain/stream_match.h"
#include "broker/admin/streams/shard_rpc.h"
#include "broker/auth/accounts.h"
#include "broker/session/client_rights.h"
#include "broker/session/observe/client_history.h"
#include "broker/session/streams/stream_access.h"
#include "broker/store/leader/stuck_sessions.h"
#include "broker/store/state/will_owner.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using google::protobuf::util::TimeUtil;

constexpr int kReportedDropsMax = 20;
constexpr std::size_t kNamesakesMax = 10;

// The network layer names its causes by the codes of the log.
std::string DescribeEnd(const std::string& why) {
  if (why == ToString(net::CloseCause::kPeerClosed))
    return "the client closed the connection without DISCONNECT";
  if (why == ToString(net::CloseCause::kPeerReset))
    return "the connection was reset by the client or the network";
  if (why == ToString(net::CloseCause::kIoError)) return "the connection failed";
  if (why == ToString(net::CloseCause::kSlowConsumer))
    return "its output exceeded mqtt.max_output_bytes";
  return why;
}

// `node`: empty unless the connection was on this node.
void WriteConnectionEnd(const session::ConnectionEnd& end, const std::string& node,
                        v1::ConnectionEnd& message) {
  *message.mutable_time() = ToTimestamp(end.at_ms);
  message.set_cause(std::string(session::GetReasonName(end.cause)));
  message.set_detail(DescribeEnd(end.why));
  if (end.reason != mqtt::Reason::kUnspecifiedError) {
    message.set_reason_code(std::string(mqtt::Name(end.reason)));
  }
  message.set_setting(std::string(end.rule));
  message.set_by_client(end.by_client);
  message.set_node(node);
  if (!node.empty()) message.set_address(end.peer.ToString());
  message.set_user_name(end.user_name);
  message.set_session_expiry_s(end.session_expiry_s);
}

void WriteHistory(const session::ClientHistory::Record& record, const std::string& node,
                  v1::ClientReport& report) {
  if (record.disconnect) {
    WriteConnectionEnd(*record.disconnect, node, *report.mutable_last_disconnect());
  }
  if (record.refusal) {
    WriteConnectionEnd(*record.refusal, node, *report.mutable_last_refusal());
    report.mutable_last_refusal()->set_cause("refused");
  }
  for (const session::DroppedMessages& dropped : record.drops) {
    v1::DroppedMessages& row = *report.add_drops();
    *row.mutable_time() = ToTimestamp(dropped.at_ms);
    row.set_direction(dropped.direction == session::Direction::kToClient ? "to_client"
                                                                         : "from_client");
    row.set_reason(std::string(ToString(dropped.reason)));
    row.set_topic(dropped.topic);
    row.set_count(dropped.count);
  }
}

void WriteRights(NodeCalls& node, const auth::Gate& gate, const auth::Identity& identity,
                 const std::string& topic, v1::ClientReport& report) {
  if (topic.empty()) return;
  report.clear_denied_streams();
  WriteAccessDecision(auth::ExplainAccess(gate, identity, auth::Action::kPublish, topic),
                      *report.mutable_may_publish());
  WriteAccessDecision(auth::ExplainAccess(gate, identity, auth::Action::kReceive, topic),
                      *report.mutable_may_read());
  for (const std::string& name : ListStreamAccessTopics(*GetCatalog(node), topic)) {
    if (!session::HasStreamAccess(gate, identity, name)) report.add_denied_streams(name);
  }
}

void DenyAccess(const std::string& why, v1::AccessDecision& decision) {
  decision.Clear();
  decision.set_detail("denied: " + why);
}

// For a client that is not connected, and so would have to log in first.
void DenyIfLockedOut(const auth::Gate& gate, const auth::Names& names, v1::ClientReport& report) {
  if (gate.accounts() == nullptr || !report.has_may_publish()) return;
  auto denial = auth::FindDenial(*gate.accounts(), names, {});
  if (!denial) denial = auth::FindBindingDenial(*gate.accounts(), names);
  if (!denial) return;
  const std::string why = std::string("it cannot connect: ") + denial->why;
  DenyAccess(why, *report.mutable_may_publish());
  DenyAccess(why, *report.mutable_may_read());
}

struct StoreInspection {
  v1::InspectClientResponse response;
  net::ConnectionHandle connection;
};

// On the store's loop.
StoreInspection InspectSession(NodeCalls& node, const v1::InspectClientRequest& request) {
  replica::ShardLoop& store = node.store().OfClient(request.client_id());
  const replica::ShardView& shard = store.view().OfClient(request.client_id());
  StoreInspection found{{}, store.store().ConnectionOf(request.client_id())};
  found.response.set_leads(shard.leads());
  v1::ClientReport& report = *found.response.mutable_report();
  WriteHistory(shard.history().Find(request.client_id()), {}, report);
  const replica::SessionRecord* const record =
      shard.leads() ? shard.FindSession(request.client_id()) : nullptr;
  if (record == nullptr) return found;
  WriteSessionRow(store.view(), *record, *report.mutable_session());
  for (const replica::StuckSession& stuck : shard.ListStuckSessions()) {
    if (stuck.session != record->id) continue;
    report.set_stuck(true);
    report.set_stuck_topic(stuck.topic);
  }
  if (record->bridge != nullptr) return found;
  const auto identity = GetSessionIdentity(store.gate(), *record);
  if (identity == nullptr) return found;
  WriteRights(node, store.gate(), *identity, request.topic(), report);
  if (!record->connected()) DenyIfLockedOut(store.gate(), identity->names(), report);
  return found;
}

// On the reactor.
v1::InspectClientResponse InspectConnection(NodeCalls& node, session::Sessions& sessions,
                                            net::ConnectionHandle connection,
                                            const v1::InspectClientRequest& request) {
  v1::InspectClientResponse response;
  v1::ClientReport& report = *response.mutable_report();
  const auto add_listener = [&](std::uint16_t index, std::int64_t until_ms) {
    const session::ListenerOptions& options = sessions.listener(index);
    v1::ListenerUse& use = *response.add_listeners();
    use.set_until_ms(until_ms);
    use.set_mount_point(options.mount_point);
    use.set_acl_file(options.policy.files.acl);
    use.set_max_qos(options.max_qos);
  };
  const session::ClientHistory::Record history =
      sessions.recorder().history().Find(request.client_id());
  WriteHistory(history, node.name(), report);
  if (history.disconnect) {
    add_listener(history.disconnect->listener,
                 TimeUtil::TimestampToMilliseconds(report.last_disconnect().time()));
  }
  const session::Client* const client = connection ? sessions.Find(connection) : nullptr;
  const std::optional<session::ClientFacts> facts =
      client != nullptr ? session::GetFacts(*client) : std::nullopt;
  if (!facts) return response;
  add_listener(facts->listener_index, INT64_MAX);
  WriteClientRow(node, *facts, *report.mutable_connection());
  WriteRights(node, sessions.gate(), *session::GetIdentity(*client), request.topic(), report);
  if (report.may_publish().allowed() && request.qos() != 0 &&
      sessions.backpressure().is_disk_full()) {
    const std::string owner = node.disk().full() ? "its" : "another";
    DenyAccess("the disk of " + owner + " node is full, so only QoS 0 is accepted",
               *report.mutable_may_publish());
  }
  if (report.may_publish().allowed() && request.qos() != 0 &&
      sessions.tenants().IsFull(request.topic())) {
    DenyAccess("cannot store the message: " + DescribeFullTenant(node, request.topic()),
               *report.mutable_may_publish());
  }
  return response;
}

// Adds the tenants of those identifiers that have a connection, a session or a history here.
bool FindKnownClients(NodeCalls& node, const std::vector<std::string>& ids,
                      std::set<std::string>& tenants) {
  auto known = AskPerClient(node.store(), ids, [](replica::ShardLoop& loop, const std::string& id) {
    const replica::ShardView& shard = loop.view().OfClient(id);
    return loop.store().ConnectionOf(id) || (shard.leads() && shard.FindSession(id) != nullptr)
               ? id
               : std::string();
  });
  if (!known) return false;
  for (const auto& each : node.reactors()) {
    const auto recorded = Ask(each->reactor(), [&sessions = *each, left = ids]() mutable {
      std::erase_if(left, [&sessions](const std::string& id) {
        const session::ClientHistory::Record record = sessions.recorder().history().Find(id);
        return !record.disconnect && !record.refusal;
      });
      return left;
    });
    if (!recorded) return false;
    known->insert(known->end(), recorded->begin(), recorded->end());
  }
  for (const std::string& id : *known) {
    const std::string_view tenant = tenancy::SplitName(id).tenant;
    if (!id.empty()) tenants.emplace(tenant.empty() ? tenancy::kGlobal : tenant);
  }
  return true;
}

Outcome FindNamesakes(NodeCalls& node, const std::string& client_id, v1::ClientReport& report) {
  const auto name = tenancy::SplitName(client_id);
  const std::size_t ids_per_turn = 1 + 65'536 / (128 + client_id.size());
  std::vector<std::string> ids;
  if (!name.tenant.empty()) ids.emplace_back(name.local);
  std::set<std::string> tenants;
  bool is_in_time = true;
  node.GetAccounts()->tenants.VisitAfter({}, [&](const tenancy::Tenant& tenant) {
    if (tenant.name != name.tenant) ids.push_back(tenancy::QualifyName(tenant.name, name.local));
    if (ids.size() >= ids_per_turn)
      is_in_time = FindKnownClients(node, std::exchange(ids, {}), tenants);
    return is_in_time && tenants.size() < kNamesakesMax;
  });
  if (!is_in_time || !FindKnownClients(node, ids, tenants)) return TooSlow();
  for (const std::string& tenant : tenants) report.add_found_in(tenant);
  return {};
}

// A shard's leader records some ends a moment after the client's own node, and knows less.
std::int64_t RankConnectionEnd(const v1::ConnectionEnd& end) {
  constexpr std::int64_t kDetailBonusMs = 1500;
  return TimeUtil::TimestampToMilliseconds(end.time()) + (end.node().empty() ? 0 : kDetailBonusMs);
}

}  // namespace

std::shared_ptr<const auth::Identity> GetSessionIdentity(const auth::Gate& gate,
                                                         const replica::SessionRecord& record) {
  std::shared_ptr<const auth::Identity> identity;
  if (record.identity != nullptr &&
      replica::DecodeOwner(AsBytes(*record.identity), record.client_id, identity).ok()) {
    return identity;
  }
  if (!gate.DecidesByName()) return nullptr;
  return auth::MakeIdentityFromNames(record.user_name, record.client_id);
}

void MergeClientReport(const v1::ClientReport& part, v1::ClientReport& report) {
  if (part.has_may_publish() && (part.has_connection() || !report.has_connection())) {
    *report.mutable_may_publish() = part.may_publish();
    *report.mutable_may_read() = part.may_read();
    *report.mutable_denied_streams() = part.denied_streams();
  }
  if (part.has_connection()) *report.mutable_connection() = part.connection();
  if (part.has_session()) {
    *report.mutable_session() = part.session();
    report.set_stuck(part.stuck());
    report.set_stuck_topic(part.stuck_topic());
  }
  if (part.has_last_disconnect() &&
      RankConnectionEnd(part.last_disconnect()) > RankConnectionEnd(report.last_disconnect())) {
    *report.mutable_last_disconnect() = part.last_disconnect();
  }
  if (part.has_last_refusal() && part.last_refusal().time() > report.last_refusal().time()) {
    *report.mutable_last_refusal() = part.last_refusal();
  }
  for (const std::string& tenant : part.found_in()) {
    const auto& known = report.found_in();
    if (std::cmp_less(known.size(), kNamesakesMax) &&
        std::find(known.begin(), known.end(), tenant) == known.end())
      report.add_found_in(tenant);
  }
  auto& drops = *report.mutable_drops();
  for (const v1::DroppedMessages& row : part.drops()) {
    const auto same = std::find_if(drops.begin(), drops.end(), [&row](const auto& other) {
      return other.direction() == row.direction() && other.reason() == row.reason() &&
             other.topic() == row.topic();
    });
    if (same == drops.end()) {
      *drops.Add() = row;
      continue;
    }
    same->set_count(same->count() + row.count());
    if (row.time() > same->time()) *same->mutable_time() = row.time();
  }
  std::stable_sort(drops.pointer_begin(), drops.pointer_end(),
                   [](const auto* a, const auto* b) { return a->time() > b->time(); });
  while (drops.size() > kReportedDropsMax) drops.RemoveLast();
}

Outcome InspectClient(NodeCalls& node, const v1::InspectClientRequest& request,
                      v1::InspectClientResponse& response) {
  if (request.find_namesakes())
    return FindNamesakes(node, request.client_id(), *response.mutable_report());
  const auto stored = Ask(node.store().OfClient(request.client_id()).loop(),
                          [&node, request] { return InspectSession(node, request); });
  if (!stored) return TooSlow();
  response.set_leads(stored->response.leads());
  *response.mutable_started_at() = ToTimestamp(node.started_ms());
  MergeClientReport(stored->response.report(), *response.mutable_report());
  const std::optional<std::uint32_t> home = node.ReactorOf(stored->connection);
  for (std::uint32_t number = 0; number < node.reactors().size(); ++number) {
    session::Sessions& sessions = *node.reactors()[number];
    const auto connection = home == number ? stored->connection : net::ConnectionHandle();
    const auto part = Ask(sessions.reactor(), [&node, &sessions, connection, request] {
      return InspectConnection(node, sessions, connection, request);
    });
    if (!part) return TooSlow();
    MergeClientReport(part->report(), *response.mutable_report());
    response.mutable_listeners()->MergeFrom(part->listeners());
  }
  return {};
}

Outcome JudgeByNames(NodeCalls& node, const std::string& tenant, const std::string& topic,
                     const v1::ListenerUse* listener, v1::ClientReport& report,
                     std::vector<std::string>& notes) {
  const bool has_listener = listener != nullptr;
  const auth::FileId acl = has_listener ? listener->acl_file() : auth::kCommonFile;
  auto judged = Ask(node.store().first().loop(), [&node, &gate = node.store().first().gate(),
                                                  tenant, topic, report, has_listener,
                                                  acl]() mutable {
    const std::string& name = report.user_name();
    const auth::User* const user =
        gate.accounts() == nullptr ? nullptr : gate.accounts()->users.Find(name);
    const bool takes_bound_id = report.client_id().empty() && user != nullptr;
    std::string client_id = takes_bound_id ? user->client_id : report.client_id();
    const bool is_unnamed = client_id.empty();
    const std::string& home = tenant.empty() && user != nullptr ? user->tenant : tenant;
    if (report.client_id().empty() && !home.empty()) {
      // Only the client ID carries the tenant, so it needs a placeholder.
      client_id = tenancy::QualifyName(home, is_unnamed ? "?" : client_id);
    }
    auth::Identity identity = *auth::MakeIdentityFromNames(name, client_id);
    identity.files.acl = acl;
    WriteRights(node, gate, identity, topic, report);
    DenyIfLockedOut(gate, identity.names(), report);
    std::vector<std::string> doubts;
    if (!gate.DecidesByName()) {
      doubts.push_back(
          std::string(has_listener ? "rules from a token or a service"
                                   : "rules from a token, a service or a listener's own ACL file") +
          " were not applied: they are known only for a connection or a durable session");
    }
    if (!name.empty() && user == nullptr && !gate.access()->ListsUser(name)) {
      doubts.push_back("user " + name + " is neither a run-time user nor in a password file");
    }
    if (is_unnamed && !report.may_publish().allowed()) {
      doubts.emplace_back("rules with %c were not applied, because no publisher was named");
    }
    return std::pair(std::move(report), std::move(doubts));
  });
  if (!judged) return TooSlow();
  report = std::move(judged->first);
  notes.insert(notes.end(), judged->second.begin(), judged->second.end());
  return {};
}

}  // namespace tern::admin
