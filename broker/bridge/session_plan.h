// Compares a bridge's rules with what its session has stored, and says what has to change.
//
// Besides the filters of the `out` rules, the session stores markers: subscriptions that match no
// topic, so that the next node to run the bridge knows them.
//
//   $bridge/NAME/remote/FILTER   the remote broker may hold this subscription of ours
//   $bridge/NAME/resync          the remote session may lack subscriptions and retained messages
//   $bridge/NAME/tenant          qualified with a tenant: the queue belongs to that tenant
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/bridge/topic_map.h"
#include "broker/session/store.h"

namespace tern::bridge {

struct SessionPlan {
  // Locally, before the first dial. The resync marker comes first, so it is stored in any case.
  std::vector<Filter> subscribe;
  std::vector<std::string> unsubscribe;
  // Filters that no rule has any more, to be removed at the remote broker.
  std::vector<std::string> obsolete_remote;
  bool resync = false;  // the marker is stored, or in `subscribe`
};

[[nodiscard]] SessionPlan PlanSession(std::string_view session_id, std::span<const Filter> local,
                                      std::span<const Filter> remote,
                                      std::span<const session::ClaimAnswer::Filter> stored);

// For a session that was just discarded. It gets only markers, so nothing is queued before the
// resync of the next connection subscribes to the filters of the `out` rules.
[[nodiscard]] SessionPlan PlanCleanSession(std::string_view session_id,
                                           std::span<const Filter> remote,
                                           std::span<const std::string> obsolete_remote);

// Whether the session was last run for another tenant, counting none as one.
[[nodiscard]] bool HasOtherTenant(std::string_view session_id, std::string_view tenant,
                                  std::span<const session::ClaimAnswer::Filter> stored);

[[nodiscard]] std::string MakeTenantMarker(std::string_view session_id, std::string_view tenant);
[[nodiscard]] std::string MakeResyncMarker(std::string_view session_id);
[[nodiscard]] std::string MakeRemoteMarker(std::string_view session_id, std::string_view filter);

}  // namespace tern::bridge
