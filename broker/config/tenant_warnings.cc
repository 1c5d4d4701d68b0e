#include "broker/config/tenant_warnings.h"

#include <algorithm>

#include "broker/config/field.h"
#include "broker/config/quantity.h"
#include "broker/streams/definitions/editor.h"

namespace tern::config {
namespace {

// By deploy/docs/sizing.md, for the whole cluster.
std::uint64_t EstimateClientMemory(const Settings& settings, const tenancy::Quotas& sum,
                                   std::uint64_t nodes) {
  const std::uint64_t connection_bytes =
      std::ranges::all_of(settings.listeners, &Listener::has_tls) ? 17'000 : 820;
  const std::uint64_t replicas =
      std::min<std::uint64_t>(nodes, settings.cluster.replication_factor);
  return sum.max_connections * connection_bytes + sum.max_sessions * 1000 * replicas +
         sum.max_subscriptions * 390 * nodes;
}

}  // namespace

std::uint64_t GetConnectionLimit(const Settings& settings, std::uint64_t open_files) {
  if (settings.node.role == NodeRole::kArbiter) return 0;
  std::uint64_t sum = 0;
  for (const Listener& listener : settings.listeners) {
    sum += listener.max_connections == 0 ? open_files : listener.max_connections;
  }
  return std::min(sum, open_files);
}

std::vector<std::string> ListOvercommitments(const Settings& settings,
                                             std::span<const tenancy::Quotas> tenants,
                                             std::uint64_t other_stream_bytes,
                                             std::span<const NodeCapacity> nodes) {
  tenancy::Quotas sum;
  for (const tenancy::Quotas& quotas : tenants) {
    sum.max_connections += quotas.max_connections;
    sum.max_sessions += quotas.max_sessions;
    sum.max_subscriptions += quotas.max_subscriptions;
    sum.max_stored_bytes += quotas.max_stored_bytes;
  }
  NodeCapacity all{.disk_bytes = UINT64_MAX};
  for (const NodeCapacity& node : nodes) {
    if (node.disk_bytes != 0) all.disk_bytes = std::min(all.disk_bytes, node.disk_bytes);
    all.memory_bytes += node.memory_bytes;
    all.connections += node.connections;
  }
  std::vector<std::string> warnings;
  const auto warn = [&warnings](const std::string& excess, const char* remedy) {
    warnings.push_back("the tenants' " + excess +
                       ", so one tenant can take what another was promised; lower the quotas or " +
                       remedy);
  };
  std::uint64_t room = streams::GetDiskBudget(all.disk_bytes);
  room -= std::min(room, other_stream_bytes);
  if (sum.max_stored_bytes > room) {
    warn("max_stored_bytes add up to " + FormatRoundedSize(sum.max_stored_bytes) +
             ", but the smallest disk has room for " + FormatRoundedSize(room),
         "enlarge the disk");
  }
  if (settings.mqtt.retain_available && sum.max_stored_bytes > settings.mqtt.retain_max_bytes) {
    warn("max_stored_bytes add up to " + FormatRoundedSize(sum.max_stored_bytes) +
             ", but the retained store holds " + FormatRoundedSize(settings.mqtt.retain_max_bytes),
         "raise mqtt.retain_max_bytes, unless they retain far less than that");
  }
  if (std::ranges::count(nodes, 0U, &NodeCapacity::memory_bytes) != 0) return warnings;
  if (sum.max_connections > all.connections) {
    warn("max_connections add up to " + std::to_string(sum.max_connections) +
             ", but the nodes accept " + std::to_string(all.connections),
         "raise listeners[].max_connections and the limit of open files");
  }
  if (const std::uint64_t bytes = EstimateClientMemory(settings, sum, nodes.size());
      bytes > all.memory_bytes) {
    warn("max_connections, max_sessions and max_subscriptions need about " +
             FormatRoundedSize(bytes) + " of memory, but the nodes have " +
             FormatRoundedSize(all.memory_bytes),
         "raise node.memory");
  }
  return warnings;
}

std::string ExplainFirstTenantLockout(const Settings& settings) {
  const Auth& auth = settings.auth;
  // With any of these, unknown names are rejected already.
  if (!auth.password_file.empty() || !auth.http.url.empty() || auth.jwt.enabled() ||
      !auth.dynamic_security_file.empty() ||
      std::ranges::any_of(settings.hooks, &Hook::authenticate))
    return {};
  std::string binds;
  for (const Listener& listener : settings.listeners) {
    const bool is_open = listener.allow_anonymous == AllowAnonymous::kInherit
                             ? auth.allow_anonymous
                             : listener.allow_anonymous == AllowAnonymous::kTrue;
    if (is_open && listener.tenant.empty() && listener.tls.tenant == TlsTenant::kNone &&
        listener.password_file.empty()) {
      binds.append(binds.empty() ? "" : ", ").append(FormatHostPort(listener.bind));
    }
  }
  if (binds.empty()) return {};
  return "from the first tenant on, even after its deletion, devices that send an unknown user "
         "name with a password are no longer admitted anonymously on " +
         binds + "; a listener with tenant: $global still admits them";
}

}  // namespace tern::config
