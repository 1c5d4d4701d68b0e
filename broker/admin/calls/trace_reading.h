// What reading a trace from one node and from the whole cluster have in common.
#pragma once

#include <cstdint>
#include <string>

#include "broker/admin/api/outcome.h"

namespace tern::admin {

// The most events in one response.
inline constexpr std::uint32_t kEventsAtOnce = 1000;

inline Outcome NoTrace(const std::string& trace_id) {
  return {Outcome::Kind::kNotFound, "unknown trace " + trace_id};
}

}  // namespace tern::admin
