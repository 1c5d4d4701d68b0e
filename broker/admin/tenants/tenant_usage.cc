#include "broker/admin/tenants/tenant_usage.h"

#include <map>
#include <string>

#include "broker/admin/calls/quota_state.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/tenants.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
namespace figure = tenancy::figure;

// Builds the Prometheus text. Names of tenants and streams need no escaping.
class TenantExposition {
 public:
  void AddTenant(const tenancy::Tenant& tenant, const QuotaState& state) {
    const auto& [usage, limits, used, is_reached] = state;
    const std::string label = "tenant=\"" + tenant.name + '"';
    const tenancy::Figures& totals = usage.totals;
    Add("connections", "Connected clients.", label, usage.connections);
    Add("sessions", "Durable sessions.", label, usage.sessions);
    Add("subscriptions", "Subscriptions of clients and sessions.", label, usage.subscriptions);
    Add("stored_bytes", "What counts towards max_stored_bytes.", label, usage.stored_bytes);
    Add("messages_received_total", "PUBLISH packets from clients.", label,
        totals[figure::kReceived]);
    Add("received_bytes_total", "Size of the PUBLISH packets from clients.", label,
        totals[figure::kReceived + 1]);
    Add("messages_sent_total", "PUBLISH packets to clients.", label, totals[figure::kSent]);
    Add("sent_bytes_total", "Size of the PUBLISH packets to clients.", label,
        totals[figure::kSent + 1]);
    Add("messages_dropped_total", "Messages from or to clients that were rejected or dropped.",
        label, totals[figure::kDropped]);

    for (std::size_t quota = 0; quota < limits.size(); ++quota) {
      if (limits[quota] == 0) continue;
      const std::string labels =
          label + ",quota=\"" + std::string(tenancy::kQuotaKeys[quota]) + '"';
      Add("quota_limit", "The value of a quota.", labels, limits[quota]);
      Add("quota_used", "The use of a quota, in its unit.", labels, used[quota]);
      Add("quota_rejections_total", "Rejections by a quota; for a rate, pauses of publishers.",
          labels, totals[figure::kRejected + quota]);
    }
  }

  // `only`: empty, or the tenant to show.
  void AddStream(std::string_view name, streams::Id id, std::string_view only) {
    const auto split = tenancy::SplitStream(name);
    if (split.tenant.empty() || (!only.empty() && split.tenant != only)) return;
    Add("stream_info", "The ID by which /metrics labels a stream, queue or sink.",
        "tenant=\"" + std::string(split.tenant) + "\",name=\"" + std::string(split.local) +
            "\",id=\"#" + std::to_string(id) + '"',
        1);
  }

  void AppendTo(std::string& text) const {
    for (const auto& entry : families_) text += entry.second;
  }

 private:
  void Add(std::string_view name, std::string_view help, const std::string& labels,
           std::uint64_t value) {
    std::string& text = families_[name];
    if (text.empty()) {
      text.append("# HELP ternmq_tenant_").append(name).append(" ").append(help);
      text.append("\n# TYPE ternmq_tenant_").append(name);
      text.append(name.ends_with("_total") ? " counter\n" : " gauge\n");
    }
    text.append("ternmq_tenant_").append(name).append("{").append(labels).append("} ");
    text.append(std::to_string(value)).append("\n");
  }

  std::map<std::string_view, std::string> families_;
};

}  // namespace

void WriteTenantUsage(NodeCalls& node, v1::Tenant& tenant) {
  v1::TenantUsage& out = *tenant.mutable_usage();
  const auto accounts = node.GetAccounts();
  const tenancy::Tenant* const row = accounts->tenants.Find(tenant.name());
  if (row == nullptr) return;
  const QuotaState state(node.store().shared().ledger, *row);
  const tenancy::Usage& usage = state.usage;
  for (std::size_t quota = 0; quota < state.is_reached.size(); ++quota) {
    if (state.is_reached[quota]) out.add_reached(std::string(tenancy::kQuotaKeys[quota]));
  }
  for (std::size_t kind = 0; kind < tenancy::kStoredKinds.size(); ++kind) {
    const auto* const field =
        v1::TenantStorage::descriptor()->FindFieldByName(std::string(tenancy::kStoredKinds[kind]));
    v1::TenantStorage::GetReflection()->SetUInt64(out.mutable_stored_by_kind(), field,
                                                  usage.stored_by_kind[kind]);
  }
  out.set_connections(usage.connections);
  out.set_sessions(usage.sessions);
  out.set_subscriptions(usage.subscriptions);
  out.set_stored_bytes(usage.stored_bytes);
  out.set_publish_rate(usage.totals[figure::kPerSecond]);
  out.set_publish_bytes_rate(usage.totals[figure::kPerSecond + 1]);
  out.set_messages_received(usage.totals[figure::kReceived]);
  out.set_bytes_received(usage.totals[figure::kReceived + 1]);
  out.set_messages_sent(usage.totals[figure::kSent]);
  out.set_bytes_sent(usage.totals[figure::kSent + 1]);
  out.set_messages_dropped(usage.totals[figure::kDropped]);
  const std::uint64_t* const rejected = &usage.totals[figure::kRejected];
  v1::TenantRejections& rejections = *out.mutable_rejections();
  rejections.set_max_connections(rejected[tenancy::kConnections]);
  rejections.set_max_sessions(rejected[tenancy::kSessions]);
  rejections.set_max_subscriptions(rejected[tenancy::kSubscriptions]);
  rejections.set_publish_rate(rejected[tenancy::kMessageRate]);
  rejections.set_publish_bytes_rate(rejected[tenancy::kByteRate]);
  rejections.set_max_stored_bytes(rejected[tenancy::kStoredBytes]);
}

void WriteTenantMetrics(NodeCalls& node, const std::string& only, std::string& text) {
  tenancy::Ledger& ledger = node.store().shared().ledger;
  TenantExposition exposition;
  node.GetAccounts()->tenants.VisitAfter({}, [&](const tenancy::Tenant& tenant) {
    if (only.empty() || tenant.name == only)
      exposition.AddTenant(tenant, QuotaState(ledger, tenant));
    return true;
  });
  const auto catalog = node.store().shared().catalog_source.Get();
  for (const auto& [id, stream] : catalog->definitions().streams) {
    exposition.AddStream(stream.name, id, only);
  }
  for (const auto& [id, queue] : catalog->definitions().queues) {
    if (queue.stream != id) exposition.AddStream(queue.name, id, only);
  }
  exposition.AppendTo(text);
}

}  // namespace tern::admin
