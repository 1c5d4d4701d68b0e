// What can be called at the cluster's port.
#pragma once

namespace tern::peer {

inline constexpr char kOpenMethod[] = "/ternmq.link.v1.Link/Open";  // a lane, or a notice
inline constexpr char kJoinMethod[] = "/ternmq.link.v1.Link/Join";  // ChannelOptions::answer
inline constexpr char kMeetMethod[] = "/ternmq.link.v1.Link/Meet";  // while there is no cluster

}  // namespace tern::peer
