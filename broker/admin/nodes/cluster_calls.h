// The calls of the admin API as the cluster answers them, whichever node is asked:
//
//   clients, ephemeral subscriptions   every node has its own              cluster_lists.cc
//   lists of sessions, durable         the leader of each shard in turn    cluster_lists.cc
//   subscriptions, wills
//   one session                        the node that leads its section
//   bridges                            merged from all nodes               cluster_bridges.cc
//   hooks                              collected from all nodes            cluster_hooks.cc
//   live feeds                         merged from all nodes               cluster_feeds.cc
//   traces                             on all nodes, read as one           cluster_traces.cc
//   everything else                    as the node that is asked does it: through the store, which
//                                      is the same everywhere, or about itself
//
// Replaces the calls in `table`, which has those of the node itself. `nodes` outlives it.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

void AddClusterWideCalls(Nodes& nodes, CallTable& table);

// Its parts.
void AddClusterWideBridges(Nodes& nodes, CallTable& table);
void AddClusterWideFeeds(Nodes& nodes, CallTable& table);
void AddClusterWideHooks(Nodes& nodes, CallTable& table);
void AddClusterWideLists(Nodes& nodes, CallTable& table);
void AddClusterWideTraces(Nodes& nodes, CallTable& table);

[[nodiscard]] inline Outcome NobodyLeads() {
  return {Outcome::Kind::kUnavailable,
          "the session store has no leader (election in progress or quorum lost); retry later"};
}

[[nodiscard]] inline Outcome RejectUnknownNode(const std::string& name) {
  return {Outcome::Kind::kInvalid,
          "node: there is no node named " + name + "; see ternctl cluster status"};
}

}  // namespace tern::admin
