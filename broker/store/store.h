// The session store of one node, standalone or in a cluster: builds its parts and runs their turn.
// It has no thread and no clock. README.md follows a publish through it.
//
// Used on the store thread, unless a function says otherwise.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/store/leader/bridge_queue_editor.h"
#include "broker/store/request_gate.h"
#include "broker/store/request_router.h"
#include "broker/store/shard_executor.h"
#include "broker/store/shard_hosting.h"
#include "broker/store/shard_replica.h"
#include "broker/store/store_view.h"
#include "broker/store/usage_collector.h"

namespace tern::replica {

struct StoreOptions {
  LeaderOptions leader = {};
  // Bytes of queued messages to keep in memory, for all shards.
  std::uint64_t queue_memory = config::Storage().queue_memory;
  WorkerOptions workers = {};
};

class Store {
 public:
  // All of it outlives the store.
  struct Environment {
    routing::Index& index;
    const config::Mqtt& settings;
    session::Outbox& outbox;  // to the reactors' ephemeral subscribers
    session::Counters& counters;
    EventSink& clients;
    ShardHosting& hosting;
    Membership& membership;
  };

  Store(const Environment& environment, const StoreOptions& options);
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // Adds the shards' Raft groups to the hosting, which loads them. Throws what that throws.
  void AddGroups();
  // Where the reactors send their requests.
  [[nodiscard]] RequestSink& requests() { return gate_; }

  // A turn: Tick(), executor().RunTurn(), ShardHosting::Receive(), Run(), ShardHosting::Submit().
  void Tick(std::uint64_t now_ms);
  void Run(std::uint64_t now_ms);
  // Before the requests of a turn that may use the store workers.
  void AllowFork() {
    if (!gate_.busy()) executor_.BeginTurn();
  }
  // The next turn should come at once.
  [[nodiscard]] bool is_busy() const {
    return scheduler_.has_due() || is_unsettled_ || routes_.busy() || gate_.busy();
  }
  // Otherwise it is due at this time of the loop; UINT64_MAX if never.
  [[nodiscard]] std::uint64_t GetNextTurnMs() const {
    return std::min(scheduler_.GetNextTurnMs(), node_.ledger.next_due_ms());
  }
  // Makes the next Run() look at all shards.
  void RequestSweep() { scheduler_.RequestSweep(); }
  [[nodiscard]] bool is_sweep() const { return scheduler_.is_sweep(); }

  // For the Membership. The nodes include this one.
  void AddNode(NodeNumber number, const LiveNodes::Node& node);
  void SetNodeUp(NodeNumber number);
  // If it is this node, `on_stepped_down` is called before its requests are dropped.
  void RemoveNode(NodeNumber number, const std::function<void()>& on_stepped_down);
  void SetFormat(directory::FormatVersion format, std::uint32_t required_seal);

  // The gate is asked before a will is published in somebody's name. Call again when its rules
  // change.
  void SetAccess(const auth::Gate& gate);
  // While `reclaim_bytes` is not 0, queues keep no more than that in memory. On a full disk, QoS 0
  // is not queued.
  void SetResourcePressure(std::uint64_t reclaim_bytes, bool is_disk_full);
  // Whatever waits to be logged is proposed in the next turn.
  void BeginStop();

  // Every shard is led by this node, and takes requests.
  [[nodiscard]] bool ServesAllShards() const;
  // The requests of this node that wait for a response. Any thread.
  [[nodiscard]] std::int64_t CountUnanswered() const;
  // The connection on this node that owns the client ID; null if there is none.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return shards_[node_.map.ShardOfClient(client_id)]->ConnectionOf(client_id);
  }
  [[nodiscard]] ShardEditor EditShardOf(std::string_view client_id);
  // See ShardEditor::ImportFor().
  [[nodiscard]] std::optional<SessionImport> ImportFor(net::ConnectionHandle connection);

  [[nodiscard]] const StoreView& view() const { return view_; }
  [[nodiscard]] const ShardReplicas& shards() const { return shards_; }
  [[nodiscard]] NodeContext& node() { return node_; }
  // Any thread. The store acts on a new revision in its next turn.
  [[nodiscard]] streams::CatalogSource& catalog() { return node_.catalog_source; }
  [[nodiscard]] BodyEnvironment& bodies() { return bodies_; }
  [[nodiscard]] RouteExchange& routes() { return routes_; }
  [[nodiscard]] ShardExecutor& executor() { return executor_; }
  [[nodiscard]] ShardReplica::Environment& shard_environment() { return shard_environment_; }

 private:
  [[nodiscard]] RouteExchange::Environment MakeRouteEnvironment();
  void RefreshAccess();
  void ShareQueueMemory();

  ShardHosting& hosting_;
  Membership& membership_;
  const Membership::Setup setup_;
  NodeContext node_;
  BodyEnvironment bodies_;
  ShardScheduler scheduler_;
  session::Publisher publisher_;  // of messages from other nodes, for this one's ephemeral clients
  RouteExchange routes_;
  RequestRouter router_;
  RequestGate gate_;
  ShardExecutor executor_;
  ShardReplica::Environment shard_environment_;
  ShardReplicas shards_;
  StoreView view_;
  UsageCollector usage_{node_, shards_};
  std::uint64_t ticked_ms_ = 0;
  bool knows_all_shards_ = false;
  bool is_unsettled_ = false;
};

}  // namespace tern::replica
