// The calls of the admin API that tell how this node is, and the shards that it leads.
#pragma once

#include <functional>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/server.h"
#include "broker/net/licence.h"

namespace tern::admin {

// What it is told from. All of it can be read by any thread, and outlives the calls.
struct StatusSources {
  NodeCalls& calls;
  const net::Licence* licence;  // null: a cluster of one
  std::function<Health()> ready;
};

void AddStatusCalls(const StatusSources& sources, Cluster& cluster);
void AddShardCalls(const StatusSources& sources, Cluster& cluster);
void AddClientShedding(const StatusSources& sources, bool is_arbiter, Cluster& cluster);

}  // namespace tern::admin
