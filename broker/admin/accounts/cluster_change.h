// A change of group 0 in a cluster: it is committed on the directory's leader, and the call returns
// when every node that is up has put it into force. For threads that may wait.
//
// Other nodes need not be waited for. A node is declared down only after its lease has expired, and
// it serves again only after applying the entry that brings it up, which follows the change in the
// same log.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <thread>

#include "broker/admin/calls/ask.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin::cluster_change {

using SteadyClock = std::chrono::steady_clock;

// Both cover a failover. Together with the waits for answers they stay below ternctl's timeout.
inline constexpr auto kLeaderTimeout = std::chrono::seconds(5);
inline constexpr auto kEnforceTimeout = std::chrono::seconds(10);
// Short, so that a silent node is not waited for long after it has been declared down.
inline constexpr auto kConfirmationTimeout = std::chrono::seconds(2);
inline constexpr auto kRetryPause = std::chrono::milliseconds(50);

template <typename Request, typename Response>
Outcome CommitOnLeader(Nodes& nodes, const char* method, const Request& request,
                       Response& response) {
  for (const auto end = SteadyClock::now() + kLeaderTimeout; SteadyClock::now() < end;
       std::this_thread::sleep_for(kRetryPause)) {
    const auto places = nodes.All();
    if (!places) return TooSlow();
    const auto leader = std::ranges::find_if(*places, &Nodes::Place::leads);
    if (leader == places->end()) continue;
    std::vector<Nodes::Errand<Request, Response>> errands{{leader->name, request}};
    nodes.Run(method, errands);
    Outcome outcome = errands.front().outcome;
    response = errands.front().answer;
    if (errands.front().lost || outcome.kind() == Outcome::Kind::kTimeout) {
      return {Outcome::Kind::kTimeout,
              "the change may or may not take effect; check and repeat it. Leader " + leader->name +
                  ": " + outcome.sentence()};
    }
    if (outcome.kind() != Outcome::Kind::kUnavailable) return outcome;
  }
  return {
      Outcome::Kind::kUnavailable,
      "nothing was changed: the cluster has no reachable leader (election in progress or quorum "
      "lost); retry later"};
}

// Asks the nodes that are up and not yet in `confirmed`. Returns those that still lag, as text.
template <typename Response, typename Request>
std::string CollectConfirmations(Nodes& nodes, const char* method, const Request& request,
                                 std::uint64_t revision, std::set<std::string>& confirmed) {
  const auto places = nodes.Up();
  if (!places) return "any node";
  std::vector<Nodes::Errand<Request, Response>> errands;
  for (const Nodes::Place& place : *places) {
    if (!confirmed.contains(place.name)) errands.push_back({place.name, request});
  }
  nodes.Run(method, errands, kConfirmationTimeout);
  std::string lagging;
  for (const auto& errand : errands) {
    if (errand.outcome.done() && errand.answer.revision() >= revision) {
      confirmed.insert(errand.node);
    } else {
      lagging.append(lagging.empty() ? "" : ", ").append(errand.node);
    }
  }
  return lagging;
}

// `method` returns the revision that is in force on a node, and `read_own` that of this one.
template <typename Response, typename Request>
Outcome AwaitEverywhere(Nodes& nodes, const char* method, const Request& request,
                        std::uint64_t revision, const std::function<std::uint64_t()>& read_own) {
  std::set<std::string> confirmed;
  const auto end = SteadyClock::now() + kEnforceTimeout;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    // This node first: only then does its directory show all nodes that came up before the change.
    const std::string lagging =
        read_own() < revision
            ? "any node"
            : CollectConfirmations<Response>(nodes, method, request, revision, confirmed);
    if (lagging.empty()) return {};
    if (SteadyClock::now() < end) continue;
    return {Outcome::Kind::kTimeout,
            "the change is committed as revision " + std::to_string(revision) +
                " and need not be repeated, but is not confirmed to be in force on " + lagging +
                "; check ternctl cluster status"};
  }
}

}  // namespace tern::admin::cluster_change
