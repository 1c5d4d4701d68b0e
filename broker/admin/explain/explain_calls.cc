#include "broker/admin/explain/explain_calls.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/page.h"
#include "broker/admin/explain/client_inspection.h"
#include "broker/admin/explain/match_result.h"
#include "broker/admin/explain/refusal.h"
#include "broker/admin/explain/stream_match.h"
#include "broker/admin/explain/summary.h"
#include "broker/admin/explain/topic_match.h"
#include "broker/admin/sinks/sink_report.h"
#include "broker/admin/streams/shard_rpc.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/topic.h"
#include "broker/session/reserved_ids.h"
#include "broker/sink/target.h"
#include "ternmq/admin/v1/sinks.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using MissingNodes = google::protobuf::RepeatedPtrField<v1::MissingNode>;

constexpr std::uint32_t kUsualRecipients = 20;
constexpr auto kStepPatience = std::chrono::seconds(3);

// The nodes that take part in one explanation. One that fails a step is not asked again.
class Participants {
 public:
  Participants(NodeCalls& node, const Cluster& cluster, MissingNodes& missing)
      : node_(node), cluster_(cluster), missing_(missing) {}

  Outcome Find() { return cluster_.ListUp(names_, &down_); }

  template <typename Request, typename Response>
  std::vector<Response> Run(rpc::Method<Request, Response> method, const Request& request) {
    std::vector<Response> responses;
    for (auto& call :
         cluster_.CallNodes(std::exchange(names_, {}), method, request, kStepPatience)) {
      if (call.outcome.done()) {
        names_.push_back(call.node);
        responses.push_back(std::move(call.response));
      } else {
        ReportMissing(call.node, call.outcome.sentence());
      }
    }
    return responses;
  }

  [[nodiscard]] bool has_tenants() const { return !node_.GetAccounts()->tenants.empty(); }
  [[nodiscard]] const std::vector<Cluster::Member>& down() const { return down_; }

  void ReportMissing(const std::string& node, const std::string& reason) {
    v1::MissingNode& entry = *missing_.Add();
    entry.set_node(node);
    entry.set_reason(reason);
  }

 private:
  NodeCalls& node_;
  const Cluster& cluster_;
  MissingNodes& missing_;
  std::vector<std::string> names_;
  std::vector<Cluster::Member> down_;
};

// A disconnect is recorded in the memory of one node. A node that has started since the latest
// record may therefore have lost a later one. The session's expiry cannot settle that, because a
// failover extends it and many clients have none.
void QualifyLastDisconnect(const std::vector<v1::InspectClientResponse>& parts,
                           v1::ClientReport& report) {
  const auto has_started_since = [&report](const v1::InspectClientResponse& part) {
    return part.started_at() > report.last_disconnect().time();
  };
  if (!report.has_last_disconnect() || std::ranges::none_of(parts, has_started_since)) return;
  report.mutable_last_disconnect()->mutable_detail()->append(
      "; a later disconnect may be missing, because a node has started since then");
}

// The history is in memory, but a session's expiry tells for how long its client has been away.
// A restart or a failover sets that back.
void InferLastDisconnect(v1::ClientReport& report) {
  using google::protobuf::util::TimeUtil;
  const v1::Session& session = report.session();
  if (report.has_last_disconnect() || !session.has_expires_in_s()) return;
  const std::int64_t offline_s = std::int64_t{session.session_expiry_s()} - session.expires_in_s();
  v1::ConnectionEnd& end = *report.mutable_last_disconnect();
  end.mutable_time()->set_seconds(TimeUtil::GetCurrentTime().seconds() - offline_s);
  end.set_cause("unknown");
  end.set_detail("the cause is no longer on record, and the time is an estimate that can be late");
  end.set_user_name(session.user_name());
}

using MaybeListener = std::optional<v1::ListenerUse>;

MaybeListener FindLatestListener(const std::vector<v1::InspectClientResponse>& parts) {
  MaybeListener latest;
  for (const v1::InspectClientResponse& part : parts) {
    for (const v1::ListenerUse& use : part.listeners()) {
      if (!latest || use.until_ms() > latest->until_ms()) latest = use;
    }
  }
  return latest;
}

void AddNamesakes(Participants& participants, v1::ClientReport& report) {
  v1::InspectClientRequest request;
  request.set_client_id(report.client_id());
  request.set_find_namesakes(true);
  for (const auto& part : participants.Run(rpc::InspectClient, request)) {
    // A node of 0.8 repeats its whole report instead.
    if (!part.report().found_in().empty()) MergeClientReport(part.report(), report);
  }
}

v1::ClientReport CollectClientReport(Participants& participants, const std::string& client_id,
                                     const std::string& topic, std::uint32_t qos) {
  v1::InspectClientRequest request;
  request.set_client_id(client_id);
  request.set_topic(topic);
  request.set_qos(qos);
  v1::ClientReport report;
  report.set_client_id(client_id);
  bool has_leader = false;
  const auto parts = participants.Run(rpc::InspectClient, request);
  if (const auto listener = FindLatestListener(parts))
    report.set_mount_point(listener->mount_point());
  for (const auto& part : parts) {
    MergeClientReport(part.report(), report);
    has_leader = has_leader || part.leads();
  }
  if (!has_leader) {
    participants.ReportMissing({}, "no leader answered for the shard of " + client_id);
  }
  QualifyLastDisconnect(parts, report);
  InferLastDisconnect(report);
  if (report.has_connection()) {
    report.set_state("connected");
    report.set_user_name(report.connection().user_name());
  } else if (report.has_session()) {
    report.set_state(report.session().connected() ? "connected" : "offline");
    report.set_user_name(report.session().user_name());
  } else {
    report.set_state("absent");
    if (participants.has_tenants()) AddNamesakes(participants, report);
    report.set_user_name(report.last_disconnect().user_name());
  }
  if (report.has_connection() && report.has_session()) {
    const v1::Session& session = report.session();
    v1::Client& connection = *report.mutable_connection();
    connection.set_subscriptions(session.subscriptions());
    connection.set_queued(session.queued() - std::min(session.queued(), connection.inflight()));
    connection.set_dropped(session.dropped());
  }
  return report;
}

Outcome ExplainClient(NodeCalls& node, const Cluster& cluster,
                      const v1::ExplainClientRequest& request,
                      v1::ExplainClientResponse& response) {
  Participants participants(node, cluster, *response.mutable_missing());
  if (Outcome found = participants.Find(); !found.done()) return found;
  *response.mutable_client() = CollectClientReport(participants, request.client_id(), {}, 0);
  response.set_summary(
      SummarizeClient(response) +
      DescribeReachedQuotas(node, node.SplitClientId(request.client_id()).tenant, true));
  for (const Cluster::Member& member : participants.down()) {
    response.mutable_summary()->append(" Node " + member.name +
                                       " is down, so its part of the history is missing.");
  }
  return {};
}

// Sets the defaults too.
Outcome CheckMessageQuery(const NodeCalls& node, v1::ExplainMessageRequest& query) {
  const config::Mqtt& settings = node.settings();
  if (const char* rule = mqtt::TopicNameRule(query.topic())) {
    return {Outcome::Kind::kInvalid, std::string("topic: ") + rule};
  }
  if (mqtt::LevelCount(node.SplitTopic(query.topic()).local) > settings.max_topic_levels) {
    return {Outcome::Kind::kInvalid,
            "topic: more levels than mqtt.max_topic_levels; its publisher would be disconnected"};
  }
  if (settings.reject_control_characters && mqtt::HasControlCharacter(query.topic())) {
    return {Outcome::Kind::kInvalid,
            std::string(mqtt::kControlCharacterRule) + "; its publisher would be disconnected"};
  }
  // The broker publishes its statistics with QoS 0.
  const bool is_statistic = query.topic().starts_with("$SYS/") && query.from().empty();
  if (!query.has_qos())
    query.set_qos(is_statistic ? 0 : std::min<std::uint32_t>(1, settings.max_qos));
  if (query.qos() > settings.max_qos) {
    return {Outcome::Kind::kInvalid,
            "qos: expected at most " + std::to_string(settings.max_qos) + " (mqtt.max_qos)"};
  }
  if (!query.has_payload_bytes()) query.set_payload_bytes(1);
  query.set_limit(query.limit() == 0 ? kUsualRecipients : std::min(query.limit(), Page::kRowsMax));
  return {};
}

// Turns the topic as the publisher writes it into the one that the broker routes. Returns the
// publisher's listener.
MaybeListener MountTopic(NodeCalls& node, Participants& participants,
                         v1::ExplainMessageRequest& query) {
  if (query.from().empty()) return std::nullopt;
  v1::InspectClientRequest request;
  request.set_client_id(query.from());
  MaybeListener listener = FindLatestListener(participants.Run(rpc::InspectClient, request));
  const std::string_view tenant = node.SplitClientId(query.from()).tenant;
  const auto given = node.SplitTopic(query.topic());
  const std::string written(given.tenant == tenant ? given.local : query.topic());
  const std::string mounted = (listener ? listener->mount_point() : "") + written;
  if (!tenancy::HasPrefix(mounted)) query.set_topic(tenancy::QualifyTopic(tenant, mounted));
  return listener;
}

Outcome ExplainPublisher(NodeCalls& node, Participants& participants, const MaybeListener& listener,
                         const v1::ExplainMessageRequest& query, v1::ClientReport& report,
                         std::vector<std::string>& notes) {
  if (!query.from().empty()) {
    // Like QoS 0, the deletion of a retained message needs no room.
    const bool is_deletion = query.retain() && query.payload_bytes() == 0;
    report = CollectClientReport(participants, query.from(), query.topic(),
                                 is_deletion ? 0 : query.qos());
  }
  if (!query.user().empty() && (query.user() != report.user_name() || !report.has_may_publish())) {
    report.set_user_name(query.user());
  } else if (report.has_may_publish()) {
    return {};
  } else if (query.from().starts_with(session::kBridgeSessionPrefix)) {
    notes.push_back("no node runs " + query.from() + ", so its rights were not checked");
    return {};
  } else if (!report.has_last_disconnect()) {
    notes.push_back(query.from() +
                    " is not known, so its rights are those of an anonymous client; name its user "
                    "to check that user's");
  }
  return JudgeByNames(node, query.tenant(), query.topic(), listener ? &*listener : nullptr, report,
                      notes);
}

void MatchOnAllNodes(Participants& participants, const v1::ExplainMessageRequest& query,
                     v1::ExplainMessageResponse& response) {
  MatchResult result(query);
  v1::MatchTopicRequest request;
  *request.mutable_query() = query;
  for (const auto& part : participants.Run(rpc::MatchTopic, request)) {
    result.Merge(part);
    request.mutable_connections()->MergeFrom(part.connections());
  }
  request.set_sessions(true);
  std::uint32_t shards = 0;
  std::map<std::uint32_t, int> leaders;
  std::string refusal;
  for (const auto& part : participants.Run(rpc::MatchTopic, request)) {
    result.Merge(part);
    if (!part.result().refusal().empty()) refusal = part.result().refusal();
    shards = std::max(shards, part.shards());
    for (const std::uint32_t shard : part.led_shards()) ++leaders[shard];
  }
  const auto complete =
      std::ranges::count_if(leaders, [](const auto& entry) { return entry.second == 1; });
  if (std::cmp_less(complete, shards)) {
    participants.ReportMissing(
        {}, CountNoun(shards - static_cast<std::uint32_t>(complete), "shard") +
                " got no answer from a leader, or changed it; durable sessions may be missing");
  }
  result.WriteWhole(response);
  response.set_refusal(std::move(refusal));
}

// A second scan, because a tenant's counts and rows are only those of its own clients.
// Sets outside_tenant, and returns for how many subscribers there it would be dropped.
std::uint32_t CountOutsideTenant(Participants& participants, v1::ExplainMessageRequest query,
                                 v1::ExplainMessageResponse& inside) {
  query.clear_tenant();
  query.set_limit(Page::kRowsMax);
  v1::ExplainMessageResponse all;
  MatchOnAllNodes(participants, query, all);
  std::uint32_t count = all.sent() + all.queued();
  count -= std::min(count, inside.sent() + inside.queued());
  std::uint32_t dropped = all.dropped() - std::min(all.dropped(), inside.dropped());
  for (const v1::MatchedGroup& group : all.groups()) {
    if (tenancy::SplitSubscription(group.filter()).tenant.empty())
      ++(group.outcome() == "dropped" ? dropped : count);
  }
  inside.set_outside_tenant(count);
  return dropped;
}

// A response that names a global stream within a tenant would be withheld.
void RemoveGlobalStreams(v1::ClientReport& report) {
  auto& names = *report.mutable_denied_streams();
  const auto is_global = [](const std::string& name) {
    return tenancy::SplitSubscription(name).tenant.empty();
  };
  names.erase(std::remove_if(names.begin(), names.end(), is_global), names.end());
}

// Asking a hook would be sending the message.
void NoteHooks(std::span<const config::Hook> hooks, const std::string& topic,
               std::vector<std::string>& notes) {
  const auto matches = [&topic](const std::string& filter) { return mqtt::Matches(filter, topic); };
  for (const config::Hook& hook : hooks) {
    if (std::ranges::any_of(hook.intercept.topics, matches)) {
      notes.push_back(
          "hook " + hook.name +
          " intercepts this topic and was not asked: it may change or drop the message");
    } else if (std::ranges::any_of(hook.authorize.publish, matches)) {
      notes.push_back("hook " + hook.name +
                      " authorizes this topic and was not asked: it may deny the message");
    }
  }
}

struct ExplainSources {
  const config::Settings& settings;
  const sink::Sinks& sinks;
};

void ApplySinkExclusions(const sink::Sinks& sinks, const std::string& topic,
                         v1::ExplainMessageResponse& response) {
  sink::Item item;
  item.message.topic = topic;
  for (v1::MatchedStream& row : *response.mutable_streams()) {
    if (row.kind() != "sink" || row.outcome() != "kept") continue;
    const auto thread = FindSinkThread(sinks, row.name());
    if (thread == nullptr) continue;
    const config::Sink& settings = thread->settings();
    if (!sink::IsExcluded(settings, sink::LocalizeItem(settings, item))) continue;
    row.set_outcome("skipped");
    row.set_detail("the sink's exclude matches the topic");
  }
}

// Returns sentences for the summary, each with a leading blank.
std::string NoteFailingSinks(const Cluster& cluster, v1::ExplainMessageResponse& response) {
  std::string text;
  for (v1::MatchedStream& row : *response.mutable_streams()) {
    if (row.kind() != "sink" || row.outcome() != "kept") continue;
    v1::SinkName request;
    request.set_name(row.name());
    v1::SinkInfo sink;
    if (!cluster.Call(rpc::GetSink, request, sink).done()) continue;
    for (const v1::SinkPartition& part : sink.partitions()) {
      const std::string& state = part.state();
      if (part.partition() != row.partition() ||
          (state != "retrying" && state != "stopped" && state != "blocked")) {
        continue;
      }
      // The error may quote another tenant's data.
      row.set_detail("it waits, because the sink is " + state + "; 'ternctl sink show " +
                     row.name() + "' says why");
      text.append(" Sink ")
          .append(row.name())
          .append(" is ")
          .append(state)
          .append(", so it would not be written yet.");
    }
  }
  return text;
}

bool SendsTopic(const v1::Bridge& bridge, const std::string& topic) {
  return std::any_of(bridge.rules().begin(), bridge.rules().end(), [&](const auto& rule) {
    const auto shared = mqtt::ParseShared(rule.filter());
    const std::string filter(shared ? shared->filter : rule.filter());
    return rule.direction() != "in" &&
           mqtt::Matches(tenancy::QualifyTopic(bridge.tenant(), rule.local_prefix() + filter),
                         topic);
  });
}

// A bridge that has never run has no subscription yet, and only its own node knows what the remote
// broker refuses.
void NoteBridges(const Cluster& cluster, const std::string& topic,
                 std::vector<std::string>& notes) {
  v1::ListBridgesResponse list;
  if (!cluster.Call(rpc::ListBridges, v1::ListBridgesRequest(), list).done()) return;
  for (const v1::Bridge& bridge : list.bridges()) {
    std::uint64_t refused = 0;
    for (const v1::BridgeTraffic::Drop& drop : bridge.outgoing().drops()) {
      if (drop.reason() == "refused") refused = drop.count();
    }
    if (bridge.state() == "connected" && refused == 0) continue;
    v1::GetBridgeRequest request;
    request.set_name(bridge.name());
    v1::GetBridgeResponse details;
    if (!cluster.Call(rpc::GetBridge, request, details).done() ||
        !SendsTopic(details.bridge(), topic))
      continue;
    std::string note =
        "bridge " + bridge.name() + " has a rule for this topic and is " + bridge.state();
    if (!bridge.last_error().empty()) note += " (" + bridge.last_error() + ")";
    if (refused != 0) note += "; the remote broker has refused " + CountNoun(refused, "message");
    notes.push_back(std::move(note));
  }
}

// Empty, or a sentence with a leading blank.
std::string DescribePublisherMount(const config::Settings& settings,
                                   const v1::ExplainMessageRequest& query,
                                   const MaybeListener& listener) {
  if (listener) {
    if (listener->mount_point().empty()) return {};
    return " The publisher's mount point turns the topic into " + query.topic() + ".";
  }
  const auto has_mount = [](const config::Listener& each) { return !each.mount_point.empty(); };
  if (query.from().empty() || std::ranges::none_of(settings.listeners, has_mount)) return {};
  return " This assumes that the publisher has no mount point, because its listener is not on "
         "record.";
}

Outcome ExplainMessage(NodeCalls& node, const ExplainSources& sources, const Cluster& cluster,
                       v1::ExplainMessageRequest query, v1::ExplainMessageResponse& response) {
  const bool is_qos_given = query.has_qos();
  if (Outcome checked = CheckMessageQuery(node, query); !checked.done()) return checked;
  Participants participants(node, cluster, *response.mutable_missing());
  if (Outcome found = participants.Find(); !found.done()) return found;
  const MaybeListener listener = MountTopic(node, participants, query);
  if (listener && !is_qos_given) query.set_qos(std::min(query.qos(), listener->max_qos()));
  response.set_qos(query.qos());
  std::vector<std::string> notes;
  if (!query.from().empty() || !query.user().empty()) {
    Outcome judged =
        ExplainPublisher(node, participants, listener, query, *response.mutable_publisher(), notes);
    if (!judged.done()) return judged;
  }
  if (!query.to().empty()) {
    *response.mutable_subscriber() =
        CollectClientReport(participants, query.to(), query.topic(), query.qos());
  }
  MatchOnAllNodes(participants, query, response);
  ExplainStreams(*GetCatalog(node), FindLackOfRoom(node, query), query, response);
  const std::string local(node.SplitTopic(query.topic()).local);
  ApplySinkExclusions(sources.sinks, query.topic(), response);
  const std::string refusal =
      listener && query.qos() > listener->max_qos()
          ? "its QoS is above the max_qos of the publisher's listener"
          : FindLimitRefusal(node, query, listener ? listener->mount_point().size() : 0, cluster);
  if (!refusal.empty()) response.set_refusal(refusal);
  // Hooks see the topic as its publisher wrote it.
  const bool is_from_global =
      !query.from().empty() && node.SplitClientId(query.from()).tenant.empty();
  NoteHooks(sources.settings.hooks, is_from_global ? query.topic() : local, notes);
  if (!query.tenant().empty()) {
    if (response.has_publisher()) RemoveGlobalStreams(*response.mutable_publisher());
    if (response.has_subscriber()) RemoveGlobalStreams(*response.mutable_subscriber());
    notes.push_back("bridges and global subscribers are not listed; for those, explain " +
                    query.topic() + " without a tenant");
  }
  std::string remarks = DescribePublisherMount(sources.settings, query, listener);
  std::uint32_t dropped_outside = 0;
  // A silent node would delay the answer once more for each bridge and sink.
  if (response.missing().empty()) {
    NoteBridges(cluster, query.topic(), notes);
    remarks += NoteFailingSinks(cluster, response);
    if (!query.tenant().empty() && query.to().empty())
      dropped_outside = CountOutsideTenant(participants, query, response);
  }
  remarks += DescribeReachedQuotas(node, node.SplitTopic(query.topic()).tenant, refusal.empty());
  for (std::string& note : notes) response.add_notes(std::move(note));
  response.set_summary(SummarizeMessage(response, dropped_outside) + remarks);
  return {};
}

}  // namespace

void AddExplainCalls(NodeCalls& node, const config::Settings& settings, const sink::Sinks& sinks,
                     Cluster& cluster) {
  cluster.Add(rpc::InspectClient, node.Bind(InspectClient));
  cluster.Add(rpc::MatchTopic, node.Bind(MatchTopic));
  cluster.Add(rpc::ExplainMessage, nullptr,
              std::bind_front(node.Bind(ExplainMessage), ExplainSources{settings, sinks}));
  cluster.Add(rpc::ExplainClient, nullptr, node.Bind(ExplainClient));
}

}  // namespace tern::admin
