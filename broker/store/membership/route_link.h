// Reports a reactor's route changes to the first shard thread, which advertises them to other
// nodes.
//
// What is reported in a turn goes over as one batch. Home: the reactor.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/loop.h"
#include "broker/session/subscribe/route_feed.h"
#include "broker/store/membership/cluster_membership.h"

namespace tern::replica {

class RouteLink final : public session::RouteFeed, private net::TurnHook {
 public:
  // `store` lives on `worker`.
  RouteLink(net::Loop& reactor, net::Loop& worker, ClusterMembership& store);

  void Changed(std::string_view share, std::string_view filter) override;
  void Await(net::ConnectionHandle connection) override;

 private:
  // A change, or (with a connection) somebody who waits for those before.
  struct Report {
    std::string share;
    std::string filter;
    net::ConnectionHandle waiting;
  };

  bool OnTurn(std::uint64_t now_ms) override;

  net::Loop& worker_;
  ClusterMembership& store_;
  std::vector<Report> reports_;
};

}  // namespace tern::replica
