#include "broker/store/membership/route_link.h"

#include <utility>

namespace tern::replica {

RouteLink::RouteLink(net::Loop& reactor, net::Loop& worker, ClusterMembership& store)
    : worker_(worker), store_(store) {
  reactor.AddTurnHook(*this);
}

void RouteLink::Changed(std::string_view share, std::string_view filter) {
  reports_.push_back({std::string(share), std::string(filter), {}});
}

void RouteLink::Await(net::ConnectionHandle connection) {
  reports_.push_back({{}, {}, connection});
}

bool RouteLink::OnTurn(std::uint64_t now_ms) {
  (void)now_ms;
  if (reports_.empty()) return false;
  worker_.PostCall([&store = store_, reports = std::exchange(reports_, {})] {
    for (const Report& report : reports) {
      if (report.waiting) {
        store.AwaitRoutes(report.waiting);
      } else {
        store.RouteChanged(report.share, report.filter);
      }
    }
  });
  return false;
}

}  // namespace tern::replica
