// The calls of the admin API that tell how this node is, and the shards that it leads.
#pragma once

#include <array>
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

// Adds to the fields `received`, `sent` and `drops`.
void AddMessageCounts(const NodeCalls& calls, auto& report) {
  std::array<std::uint64_t, session::kDropReasons> dropped{};
  for (const session::Counters* const counters : calls.ListCounters()) {
    for (const Counter& n : counters->received) report.set_received(report.received() + n.Value());
    for (const Counter& n : counters->sent) report.set_sent(report.sent() + n.Value());
    for (std::size_t i = 0; i < dropped.size(); ++i) dropped[i] += counters->dropped[i].Value();
  }
  for (std::size_t i = 0; i < dropped.size(); ++i) {
    if (dropped[i] == 0) continue;
    auto& drop = *report.add_drops();
    drop.set_reason(std::string(session::ToString(static_cast<session::DropReason>(i))));
    drop.set_count(dropped[i]);
  }
}

void AddStatusCalls(const StatusSources& sources, Cluster& cluster);
void AddShardCalls(const StatusSources& sources, Cluster& cluster);
void AddClientShedding(const StatusSources& sources, bool is_arbiter, Cluster& cluster);

}  // namespace tern::admin
