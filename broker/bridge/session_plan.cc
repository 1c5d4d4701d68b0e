#include "broker/bridge/session_plan.h"

#include <map>

#include "broker/tenancy/names.h"

namespace tern::bridge {

std::string MakeResyncMarker(std::string_view session_id) {
  return std::string(session_id) + "/resync";
}

std::string MakeRemoteMarker(std::string_view session_id, std::string_view filter) {
  return std::string(session_id).append("/remote/").append(filter);
}

std::string MakeTenantMarker(std::string_view session_id, std::string_view tenant) {
  return tenancy::QualifyTopic(tenant, std::string(session_id) + "/tenant");
}

bool HasOtherTenant(std::string_view session_id, std::string_view tenant,
                    std::span<const session::ClaimAnswer::Filter> stored) {
  const std::string marker = MakeTenantMarker(session_id, {});
  for (const auto& filter : stored) {
    const auto split = tenancy::SplitTopic(filter.text);
    if (split.local == marker) return split.tenant != tenant;
  }
  return !tenant.empty() && !stored.empty();
}

SessionPlan PlanSession(std::string_view session_id, std::span<const Filter> local,
                        std::span<const Filter> remote,
                        std::span<const session::ClaimAnswer::Filter> stored) {
  std::map<std::string, mqtt::QoS> unclaimed;
  for (const auto& filter : stored) unclaimed.emplace(filter.text, filter.qos);
  const std::string resync_marker = MakeResyncMarker(session_id);
  const bool marked = unclaimed.erase(resync_marker) != 0;

  SessionPlan plan;
  const auto want = [&](const Filter& filter) {
    const auto found = unclaimed.extract(filter.text);
    if (found.empty() || found.mapped() != filter.qos) plan.subscribe.push_back(filter);
  };
  for (const Filter& filter : local) want(filter);
  for (const Filter& filter : remote) want({MakeRemoteMarker(session_id, filter.text), filter.qos});

  const std::string remote_prefix = MakeRemoteMarker(session_id, "");
  for (const auto& [text, qos] : unclaimed) {
    if (text.starts_with(remote_prefix)) {
      plan.obsolete_remote.push_back(text.substr(remote_prefix.size()));
    } else {
      plan.unsubscribe.push_back(text);
    }
  }
  const bool changed = !plan.subscribe.empty();
  if (changed && !marked) plan.subscribe.insert(plan.subscribe.begin(), {resync_marker});
  plan.resync = marked || changed;
  return plan;
}

SessionPlan PlanCleanSession(std::string_view session_id, std::span<const Filter> remote,
                             std::span<const std::string> obsolete_remote) {
  SessionPlan plan;
  plan.subscribe.push_back({MakeResyncMarker(session_id)});
  for (const Filter& filter : remote) {
    plan.subscribe.push_back({MakeRemoteMarker(session_id, filter.text), filter.qos});
  }
  for (const std::string& filter : obsolete_remote) {
    plan.subscribe.push_back({MakeRemoteMarker(session_id, filter)});
    plan.obsolete_remote.push_back(filter);
  }
  plan.resync = true;
  return plan;
}

}  // namespace tern::bridge
