// What the other nodes of a cluster have to know of the subscriptions of one loop, so that what is
// published there comes here.
//
// The index has a change before it is told of. Home: the loop. Its answer,
// StoreDispatcher::OnRoutesKnown(), comes on the loop as well.
#pragma once

#include <string_view>

#include "broker/net/connection_handle.h"

namespace tern::session {

class RouteFeed {
 public:
  virtual ~RouteFeed() = default;

  // The loop has begun or ceased to want a filter, or (with a share name) the number of members of
  // a shared group here is another.
  virtual void Changed(std::string_view share, std::string_view filter) = 0;
  // Answered when every node that may accept a publish has all that was told of before.
  virtual void Await(net::ConnectionHandle connection) = 0;
};

}  // namespace tern::session
