// Checks G13 on the story of a run whose clients are in tenants (mqtt::Client::JoinTenant). Pure.
#pragma once

#include <string_view>
#include <vector>

#include "tests/sim/mqtt/judge.h"

namespace tern::sim::cluster {

// No client gets a payload or a session of another tenant, or is taken over from there.
[[nodiscard]] std::vector<mqtt::Verdict> CheckIsolation(const mqtt::Story& story);

// The story as if the tenant were alone, for the other checkers. Places stay the same.
[[nodiscard]] mqtt::Story SelectTenant(const mqtt::Story& story, std::string_view tenant);

}  // namespace tern::sim::cluster
