#include "broker/admin/explain/refusal.h"

#include <optional>

#include "broker/admin/calls/quota_state.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/store/retained/retained_store.h"
#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

std::optional<QuotaState> ReadQuotaState(NodeCalls& node, std::string_view tenant) {
  const auto accounts = node.GetAccounts();
  const tenancy::Tenant* const row = accounts->tenants.Find(tenant);
  if (row == nullptr) return std::nullopt;
  return QuotaState(node.store().shared().ledger, *row);
}

// Without properties.
std::uint64_t GetPublishPacketSize(std::size_t topic_bytes,
                                   const v1::ExplainMessageRequest& query) {
  const std::uint64_t body = 2 + topic_bytes + (query.qos() == 0 ? 0 : 2) + query.payload_bytes();
  std::uint64_t header = 2;
  for (std::uint64_t rest = body; rest >= 128; rest /= 128) ++header;
  return header + body;
}

std::string FindRetainedRefusal(NodeCalls& node, const v1::ExplainMessageRequest& query,
                                const Cluster& cluster) {
  v1::GetRetainedRequest request;
  request.set_topic(query.topic());
  v1::RetainedMessage old;
  const Outcome found = cluster.Call(rpc::GetRetained, request, old);
  if (!found.done() && found.kind() != Outcome::Kind::kNotFound) return {};
  if (found.done() && query.payload_bytes() <= old.payload().size()) return {};
  v1::GetOverviewResponse overview;
  if (!cluster.Call(rpc::GetOverview, v1::GetOverviewRequest(), overview).done()) return {};
  mqtt::MessageView empty;
  empty.topic = query.topic();
  const std::uint64_t growth = query.payload_bytes() - old.payload().size() +
                               (found.done() ? 0 : replica::RetainedStore::CostOf(empty));
  const std::uint64_t bytes = overview.totals().retained_bytes() + growth;
  const std::uint64_t messages = found.done() ? 0 : overview.totals().retained() + 1;
  const config::Mqtt& limits = node.settings();
  if (messages > limits.retain_max_messages || bytes > limits.retain_max_bytes)
    return "the retained store is full";
  return {};
}

}  // namespace

std::string FindLimitRefusal(NodeCalls& node, const v1::ExplainMessageRequest& query,
                             std::size_t mount_bytes, const Cluster& cluster) {
  const std::string_view local = node.SplitTopic(query.topic()).local;
  if (GetPublishPacketSize(local.size() - mount_bytes, query) > node.max_packet_size())
    return "the message is larger than mqtt.max_packet_size";
  if (node.settings().ExceedsPayloadLimit(query.payload_bytes()))
    return "the payload is larger than mqtt.max_payload_size";
  if (query.retain() && !node.settings().retain_available) return "mqtt.retain_available is off";
  const bool needs_storage = query.retain() ? query.payload_bytes() != 0 : query.qos() != 0;
  // A named publisher is judged on its own node.
  if (needs_storage && query.qos() > 0 && query.from().empty() && node.disk().any_full()) {
    const std::string owner = node.disk().full() ? "node " + node.name() : "another node";
    return "the disk of " + owner + " is full, so only QoS 0 is accepted";
  }
  tenancy::FullTenants full;
  node.store().shared().ledger.Refresh(full);
  if (needs_storage && full.Contains(query.topic())) return DescribeFullTenant(node, query.topic());
  if (const Outcome writable = node.CheckWritable(query.topic());
      !writable.done() && !mqtt::IsReservedTopic(local))
    return writable.sentence();
  // With QoS 0 it is still delivered.
  if (needs_storage && query.retain() && query.qos() > 0)
    return FindRetainedRefusal(node, query, cluster);
  return {};
}

LackOfRoom FindLackOfRoom(NodeCalls& node, const v1::ExplainMessageRequest& query) {
  if (query.qos() != 0) return {};
  tenancy::FullTenants full;
  node.store().shared().ledger.Refresh(full);
  const bool is_deletion = query.retain() && query.payload_bytes() == 0;
  return {node.disk().any_full(),
          is_deletion ? full.IsOverdrawn(query.topic()) : full.Contains(query.topic())};
}

std::string DescribeFullTenant(NodeCalls& node, std::string_view topic) {
  const auto state = ReadQuotaState(node, tenancy::SplitTopic(topic).tenant);
  return "the tenant has reached " + (state ? state->DescribeStorage() : "max_stored_bytes");
}

std::string DescribeReachedQuotas(NodeCalls& node, std::string_view tenant, bool with_storage) {
  const auto state = ReadQuotaState(node, tenant);
  if (!state) return {};
  std::string text = state->DescribeOtherQuotas();
  if (with_storage && state->is_reached[tenancy::kStoredBytes]) {
    text += (text.empty() ? "" : "; and ") + state->DescribeStorage() +
            ", so only deletions and wills are still stored for it";
  }
  return text.empty() ? text : " Tenant " + std::string(tenant) + " has reached " + text + ".";
}

}  // namespace tern::admin
