// Converts the time of an event loop into the wall time that the API shows.

#pragma once

#include <google/protobuf/util/time_util.h>

#include <chrono>
#include <cstdint>

namespace tern::admin {

// Both clocks are read here. A loop's own time is that of the start of its turn, so an age that is
// computed from it would give one event a different time in each call.
[[nodiscard]] inline google::protobuf::Timestamp ToTimestamp(std::uint64_t loop_ms) {
  const auto age =
      std::chrono::steady_clock::now().time_since_epoch() - std::chrono::milliseconds(loop_ms);
  return google::protobuf::util::TimeUtil::MillisecondsToTimestamp(
      (std::chrono::system_clock::now() - age).time_since_epoch() / std::chrono::milliseconds(1));
}

}  // namespace tern::admin
