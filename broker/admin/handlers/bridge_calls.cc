#include "broker/admin/handlers/bridge_calls.h"

#include <absl/strings/str_join.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/admin/api/escape.h"
#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/bridge_queues.h"
#include "broker/admin/calls/bridge_skip.h"
#include "broker/admin/handlers/bridge_merge.h"
#include "broker/admin/nodes/routes.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// The query string of a WebSocket URL may hold a token or a signature.
std::string RemoveUrlQueries(std::string text, const config::Bridge& definition) {
  for (const config::BridgeAddress& address : definition.addresses) {
    const std::size_t begin = address.url.find('?');
    if (begin == std::string::npos || begin + 1 == address.url.size()) continue;
    const std::string query = address.url.substr(begin);
    for (std::size_t at = text.find(query); at != std::string::npos; at = text.find(query, at)) {
      text.erase(at, query.size());
    }
  }
  return text;
}

void DescribeBridgeTraffic(const bridge::FlowCounters& counters, v1::BridgeTraffic& traffic) {
  traffic.set_messages(counters.messages.Value());
  traffic.set_bytes(counters.bytes.Value());
  for (std::size_t i = 0; i < bridge::kDrops; ++i) {
    const std::uint64_t count = counters.dropped[i].Value();
    if (count == 0) continue;
    v1::BridgeTraffic::Drop& drop = *traffic.add_drops();
    drop.set_reason(std::string(ToString(static_cast<bridge::Drop>(i))));
    drop.set_count(count);
  }
}

void DescribeBridge(const std::string& node, const bridge::Bridges::Entry& entry,
                    v1::Bridge& report) {
  const bridge::Monitor& monitor = *entry.monitor;
  const bridge::Status status = monitor.status();
  report.set_name(entry.definition.name);
  report.set_state(std::string(ToString(status.phase)));
  if (status.phase >= bridge::Phase::kDisconnected) {
    report.set_node(node);
    report.set_address(status.address.substr(0, status.address.find('?')));
    report.set_protocol(status.protocol);
    if (status.since_unix_ms != 0) {
      *report.mutable_since() =
          google::protobuf::util::TimeUtil::SecondsToTimestamp(status.since_unix_ms / 1000);
    }
  }
  report.set_last_error(
      EscapeControlCharacters(RemoveUrlQueries(status.last_error, entry.definition)));
  DescribeBridgeTraffic(monitor.out, *report.mutable_outgoing());
  DescribeBridgeTraffic(monitor.in, *report.mutable_incoming());
  report.set_connects(monitor.connects.Value());
  report.set_failures(status.failures);
  report.add_configured_on(node);
  if (monitor.definition_differs.Value() != 0) report.add_differs_on(node);
  report.set_client_id(entry.definition.client_id);
  report.set_tenant(entry.definition.tenant);
  report.set_state_topic(
      tenancy::QualifyTopic(entry.definition.tenant, entry.definition.state.topic));
}

void DescribeBridgeRules(const config::Bridge& definition, v1::Bridge& report) {
  for (const config::BridgeTopic& topic : definition.topics) {
    v1::BridgeRule& rule = *report.add_rules();
    rule.set_filter(topic.filter);
    const char* const one_way = topic.sends() ? "out" : "in";
    rule.set_direction(topic.sends() && topic.receives() ? "both" : one_way);
    rule.set_qos(topic.qos);
    rule.set_local_prefix(topic.local_prefix);
    rule.set_remote_prefix(topic.remote_prefix);
  }
}

std::optional<std::vector<BridgeQueueState>> ReadAllBridgeQueues(NodeCalls& node) {
  const auto parts = AskPerLoop(node.store(), &ReadBridgeQueues);
  if (!parts) return std::nullopt;
  std::vector<BridgeQueueState> queues;
  for (const auto& part : *parts) queues.insert(queues.end(), part.begin(), part.end());
  return queues;
}

std::optional<config::Bridge> FindBridgeDefinition(const bridge::Bridges& bridges,
                                                   const std::string& name) {
  for (const bridge::Bridges::Entry& entry : bridges.List()) {
    if (entry.definition.name == name) return entry.definition;
  }
  return std::nullopt;
}

Outcome ListOwnBridges(NodeCalls& node, const bridge::Bridges& bridges,
                       const v1::ListBridgesRequest& /*request*/,
                       v1::ListBridgesResponse& response) {
  const auto queues = ReadAllBridgeQueues(node);
  if (!queues) return TooSlow();
  std::map<std::string, v1::Bridge> reports;
  for (const BridgeQueueState& state : *queues) {
    v1::Bridge& report = reports[state.name];
    report.set_name(state.name);
    report.set_state("unconfigured");
    *report.mutable_queue() = state.queue;
    report.mutable_outgoing();
    report.mutable_incoming();
  }
  for (const bridge::Bridges::Entry& entry : bridges.List()) {
    DescribeBridge(node.name(), entry, reports[entry.definition.name]);
  }
  for (auto& [name, report] : reports) response.add_bridges()->Swap(&report);
  return {};
}

Outcome GetOwnBridge(NodeCalls& node, const bridge::Bridges& bridges,
                     const v1::GetBridgeRequest& request, v1::GetBridgeResponse& response) {
  const std::string& name = request.name();
  v1::ListBridgesResponse all;
  if (Outcome listed = ListOwnBridges(node, bridges, {}, all); !listed.done()) return listed;
  for (const v1::Bridge& report : all.bridges()) {
    if (report.name() == name) *response.mutable_bridge() = report;
  }
  if (!response.has_bridge()) return ReportUnknownBridge(name);
  v1::Bridge& report = *response.mutable_bridge();
  if (const auto definition = FindBridgeDefinition(bridges, name))
    DescribeBridgeRules(*definition, report);
  if (!report.has_queue()) return {};
  std::optional<FirstBridgeMessage> first;
  const std::string client_id = GetBridgeSessionId(name);
  Outcome read = ReadFirstMessage(node.store().OfClient(client_id), client_id, first);
  if (first) *report.mutable_first_message() = first->message;
  return read.kind() == Outcome::Kind::kNotFound ? Outcome() : read;
}

Outcome DeleteOwnBridge(NodeCalls& node, const bridge::Bridges& bridges,
                        const v1::DeleteBridgeRequest& request,
                        v1::DeleteBridgeResponse& response) {
  const std::string& name = request.name();
  if (FindBridgeDefinition(bridges, name)) return ReportConfiguredBridge(name, node.name());
  const auto queues = ReadAllBridgeQueues(node);
  if (!queues) return TooSlow();
  const auto state = std::ranges::find(*queues, name, &BridgeQueueState::name);
  if (state == queues->end()) return ReportUnknownBridge(name);
  if (state->claimed) {
    return {Outcome::Kind::kConflict,
            "cannot delete bridge " + name + ": a node still runs it; retry once it has stopped"};
  }
  response.set_messages(state->queue.messages());
  return DeleteSession(node, GetBridgeSessionId(name));
}

void MergeBridgeLists(const Replies<v1::ListBridgesRequest, v1::ListBridgesResponse>& replies,
                      v1::ListBridgesResponse& response) {
  std::map<std::string, v1::Bridge> bridges;
  for (const auto& reply : replies) {
    for (const v1::Bridge& report : reply.response.bridges()) {
      MergeBridge(report, bridges[report.name()]);
    }
  }
  for (auto& [name, bridge] : bridges) {
    DescribeClusterBlockage(replies.size(), bridge);
    response.add_bridges()->Swap(&bridge);
  }
}

Outcome GetClusterBridge(const Cluster& cluster, const v1::GetBridgeRequest& request,
                         v1::GetBridgeResponse& response) {
  const auto replies = cluster.CallAll(rpc::GetBridge, request);
  for (const auto& reply : replies) {
    if (reply.done()) {
      MergeBridge(reply.response.bridge(), *response.mutable_bridge());
    } else if (reply.outcome.kind() != Outcome::Kind::kNotFound) {
      AddMissing(reply.node, reply.outcome, response);
    }
  }
  if (response.has_bridge()) {
    DescribeClusterBlockage(replies.size(), *response.mutable_bridge());
    return {};
  }
  Outcome outcome = replies.ExplainNotFound("bridge " + request.name());
  if (response.missing().empty() || cluster.is_standalone()) return outcome;
  return {Outcome::Kind::kUnavailable, outcome.sentence()};
}

Outcome DeleteClusterBridge(const Cluster& cluster, const v1::DeleteBridgeRequest& request,
                            v1::DeleteBridgeResponse& response) {
  v1::GetBridgeRequest get;
  get.set_name(request.name());
  v1::GetBridgeResponse found;
  if (Outcome got = GetClusterBridge(cluster, get, found); !got.done()) return got;
  if (const auto& nodes = found.bridge().configured_on(); !nodes.empty()) {
    return ReportConfiguredBridge(request.name(), absl::StrJoin(nodes, ", "));
  }
  return cluster.CallShardLeader(GetBridgeSessionId(request.name()), rpc::DeleteBridge, request,
                                 response);
}

}  // namespace

std::vector<v1::Bridge> DescribeBridges(const std::string& node, const bridge::Bridges& bridges) {
  std::vector<v1::Bridge> reports;
  for (const bridge::Bridges::Entry& entry : bridges.List()) {
    DescribeBridge(node, entry, reports.emplace_back());
  }
  return reports;
}

void AddBridgeCalls(NodeCalls& node, const bridge::Bridges& bridges, Cluster& cluster) {
  const auto bind = [&](auto handler) {
    return std::bind_front(node.Bind(handler), std::cref(bridges));
  };
  const auto get_session = [](const auto& request) { return GetBridgeSessionId(request.name()); };
  const auto skip = [&node, get_session](const auto& request, auto& response) {
    return SkipBridgeMessage(node.store().OfClient(get_session(request)), request.name(),
                             *response.mutable_skipped());
  };
  cluster.Add(rpc::ListBridges, bind(ListOwnBridges), OnAllNodes(MergeBridgeLists));
  cluster.Add(rpc::GetBridge, bind(GetOwnBridge), GetClusterBridge);
  cluster.Add(rpc::SkipBridgeMessage, skip, OnShardLeader(get_session));
  cluster.Add(rpc::DeleteBridge, bind(DeleteOwnBridge), DeleteClusterBridge);
}

}  // namespace tern::admin
