// Registers a node's metrics and $SYS values.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/metrics.h"
#include "broker/admin/sys_topics.h"
#include "broker/admission/batch_scheduling.h"
#include "broker/admission/disk_gauge.h"
#include "broker/admission/disk_watch.h"
#include "broker/admission/entrance.h"
#include "broker/admission/guard.h"
#include "broker/admission/memory_watch.h"
#include "broker/auth/authority.h"
#include "broker/bridge/bridges.h"
#include "broker/hook/hooks.h"
#include "broker/net/acceptor.h"
#include "broker/net/handshaker.h"
#include "broker/net/reactor.h"
#include "broker/net/tls/tls_layer.h"
#include "broker/session/sessions.h"
#include "broker/sink/sinks.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/membership/cluster_membership.h"
#include "storage/disk/io_pool.h"
#include "storage/home/data_directory.h"

namespace tern::admin {
class OverviewService;
}  // namespace tern::admin

namespace tern::metrics {

// The objects that the values are read from. They must outlive the admin server and SysPublisher.
struct NodeSources {
  const std::vector<std::unique_ptr<net::Reactor>>& reactors;
  const std::vector<std::unique_ptr<session::Sessions>>& sessions;
  const std::vector<std::unique_ptr<net::Handshaker>>& handshakers;
  const net::Acceptor& acceptor;
  const auth::Authority& authority;
  const hook::Hooks& hooks;
  const bridge::Bridges& bridges;
  replica::ShardLoops& store;
  home::DataDirectory& data;
  disk::IoPool& io;
  const admission::Entrance& entrance;
  const admission::Guard& guard;
  const admission::MemoryWatch& memory_watch;
  const admission::DiskWatch& disk_watch;
  const admission::DiskGauge& disk;
  const admission::BatchScheduling& scheduling;
  admin::NodeCalls& calls;
  const admin::OverviewService& overview;
  const replica::ClusterEnvironment* cluster;  // null on a standalone node
  const admin::QuorumWatch* quorum;            // likewise
  std::uint64_t reserved_fds;
  const sink::Sinks& sinks;
  std::function<std::uint64_t()> count_failed_reloads;
};

void AddNodeMetrics(admin::Metrics& metrics, const NodeSources& node);
[[nodiscard]] admin::SysTopics MakeSysTopics(const NodeSources& node,
                                             std::chrono::seconds interval);

// The metrics of a node that is starting. `get_quorum` returns null until it waits for a quorum.
void AddStartupMetrics(admin::Metrics& metrics,
                       std::function<const admin::QuorumWatch*()> get_quorum);

// The ternmq_tls_* metrics of one port. `layer` must outlive their readers.
void AddTlsMetrics(admin::Metrics& metrics, const std::string& bind, const tls::TlsLayer* layer);

}  // namespace tern::metrics
