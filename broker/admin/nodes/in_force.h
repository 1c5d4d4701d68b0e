// Waits until a committed change of group 0 is in force on every node that is up.
//
// Other nodes need not be waited for. A node is declared down only after its lease has expired, and
// it serves again only after applying the entry that brings it up, which follows the change in the
// same log.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <thread>

#include "broker/admin/nodes/cluster.h"

namespace tern::admin {

// Short, so that a silent node is not waited for long after it has been declared down.
inline constexpr auto kConfirmationTimeout = std::chrono::seconds(2);

// `method` responds with the revision that is in force on a node.
template <typename Request, typename Response>
Outcome AwaitInForce(const Cluster& cluster, rpc::Method<Request, Response> method,
                     const std::type_identity_t<Request>& request, std::uint64_t revision) {
  // Covers a failover. With the commit before it, it stays below ternctl's timeout.
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  std::set<std::string> confirmed;
  // Returns the nodes that still lag, as text.
  const auto confirm = [&](const Replies<Request, Response>& replies) {
    std::string lagging = replies.listing.done() ? "" : "any node";
    for (const auto& reply : replies) {
      if (reply.done() && reply.response.revision() >= revision) {
        confirmed.insert(reply.node);
      } else {
        lagging.append(lagging.empty() ? "" : ", ").append(reply.node);
      }
    }
    return lagging;
  };
  for (;; std::this_thread::sleep_for(Cluster::kRetryPause)) {
    // This node first: only then does its directory show all nodes that came up before the change.
    std::string lagging = confirm(cluster.CallNodes({cluster.self()}, method, request));
    if (lagging.empty()) {
      lagging = confirm(cluster.CallAll(method, request, kConfirmationTimeout, confirmed));
    } else if (!cluster.is_standalone()) {
      lagging = "any node";
    }
    if (lagging.empty()) return {};
    if (std::chrono::steady_clock::now() < end) continue;
    return {Outcome::Kind::kTimeout,
            "the change is committed as revision " + std::to_string(revision) +
                " and need not be repeated, but is not confirmed to be in force on " + lagging +
                "; check ternctl cluster status"};
  }
}

}  // namespace tern::admin
