// Which subscriptions need a floor (G7). Pure.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/session/retained_version.h"
#include "broker/session/subscription.h"

namespace tern::replica {

[[nodiscard]] inline std::vector<std::string> ListReplayedFilters(
    std::span<const session::Subscription> subscriptions) {
  std::vector<std::string> filters;
  for (const session::Subscription& subscription : subscriptions) {
    if (subscription.wants_replay()) filters.push_back(subscription.filter);
  }
  return filters;
}

inline void AttachFloor(session::RetainedFloor floor,
                        std::span<session::Subscription> subscriptions) {
  if (floor.empty()) return;
  const auto shared = std::make_shared<const session::RetainedFloor>(std::move(floor));
  for (session::Subscription& subscription : subscriptions) subscription.floor = shared;
}

}  // namespace tern::replica
