// What channel and meeting have in common, which have the cluster's port one after the other.
#pragma once

#include <chrono>

struct gpr_timespec;

namespace tern::peer {

inline constexpr char kOpenMethod[] = "/ternmq.link.v1.Link/Open";  // a lane, or a notice
inline constexpr char kJoinMethod[] = "/ternmq.link.v1.Link/Join";  // ChannelOptions::answer
inline constexpr char kMeetMethod[] = "/ternmq.link.v1.Link/Meet";  // while there is no cluster

// Before gRPC is used; any thread, any number of times. Its own words go to our log from then on.
void SetUpGrpc();

// On the monotonic clock.
[[nodiscard]] gpr_timespec GetDeadline(std::chrono::milliseconds delay);

}  // namespace tern::peer
