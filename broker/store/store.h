// The shards of one thread, standalone or in a cluster: builds their parts and runs their turn. It
// has no thread and no clock itself. README.md follows a publish through it.
//
// Used on that thread, unless a function says otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/store/leader/bridge_queue_editor.h"
#include "broker/store/request_router.h"
#include "broker/store/retained/retained_usage_exchange.h"
#include "broker/store/routes/route_exchange.h"
#include "broker/store/shard_hosting.h"
#include "broker/store/shard_replica.h"
#include "broker/store/shared_state.h"
#include "broker/store/split/shard_splitter.h"
#include "broker/store/store_view.h"
#include "broker/store/usage_collector.h"

namespace tern::replica {

struct StoreOptions {
  LeaderOptions leader = {};
  // Bytes of queued messages to keep in memory, for all shards.
  std::uint64_t queue_memory = config::Storage().queue_memory;
};

class Store {
 public:
  // All of it outlives the store.
  struct Environment {
    SharedState& shared;
    const config::Mqtt& settings;
    session::Outbox& outbox;  // to the reactors' ephemeral subscribers
    session::Counters& counters;
    EventSink& clients;
    ShardHosting& hosting;
    Membership& membership;
  };

  // For the next loop of `shared`.
  Store(const Environment& environment, const StoreOptions& options);
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  // Adds the shards' Raft groups to the hosting, which loads them. Throws what that throws.
  void AddGroups();
  // Whether requests that another thread has made in this generation are still to be taken.
  [[nodiscard]] bool IsCurrent(std::uint64_t generation);
  // From another shard thread.
  void Receive(ShardBatch& batch);
  // Calls `function` with a ShardReplica of any thread; see ShardLinks::Call().
  template <typename Function>
  void CallShard(std::uint32_t number, Function function) {
    links_.Call(range().LoopOf(number),
                [number, function](Store& store) { function(store.shard(number)); });
  }

  // A turn: Tick(), ShardHosting::Receive(), Run(), ShardHosting::Submit(), Flush(), the
  // events to the reactors, FlushLinks().
  void Tick(std::uint64_t now_ms);
  void Run(std::uint64_t now_ms);
  void Flush();
  void FlushLinks() { links_.Flush(generation_, shared_.post); }
  // The next turn should come at once.
  [[nodiscard]] bool is_busy() const;
  // Otherwise it is due at this time of the loop; UINT64_MAX if never.
  [[nodiscard]] std::uint64_t GetNextTurnMs() const;
  // Makes the first Run() from `due_ms` on look at all shards.
  void RequestSweep(std::uint64_t due_ms = 0) { scheduler_.RequestSweep(due_ms); }
  [[nodiscard]] bool is_sweep() const { return scheduler_.is_sweep(); }

  // For the Membership. The nodes include this one.
  void AddNode(NodeNumber number, const LiveNodes::Node& node);
  void SetNodeUp(NodeNumber number);
  void RemoveNode(NodeNumber number);
  // This node's incarnation has ended, and with it all connections and their requests.
  void BeginGeneration(std::uint64_t generation);
  // So many shards exist, and the parent of the next one is to split if that has been placed. A
  // lower number than before changes nothing.
  void SetShards(std::uint32_t count, bool is_next_placed);
  void SetFormat(directory::FormatVersion format, std::uint32_t required_seal);

  // The gate is asked before a will is published in somebody's name. Call again when its rules
  // change.
  void SetAccess(const auth::Gate& gate);
  // While `reclaim_bytes` is not 0, queues keep no more than that in memory. On a full disk, QoS 0
  // is not queued; otherwise `disk_bytes` of it may wait for the logs.
  void SetResourcePressure(std::uint64_t reclaim_bytes, bool is_disk_full,
                           std::uint64_t disk_bytes = UINT64_MAX);
  // Whatever waits to be logged is proposed in the next turn.
  void BeginStop();

  // Every shard of this thread is led by this node, and takes requests.
  [[nodiscard]] bool ServesAllShards() const;
  // The requests that wait for a response from its shards. Any thread.
  [[nodiscard]] std::int64_t CountUnanswered() const;
  // The connection on this node that owns the client ID; null if there is none.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return shard(view_.ShardOfClient(client_id)).ConnectionOf(client_id);
  }
  [[nodiscard]] ShardEditor EditShardOf(std::string_view client_id);

  [[nodiscard]] const life::ShardRange& range() const { return links_.range(); }
  [[nodiscard]] bool is_splitting() const { return splitter_.is_placed(); }
  [[nodiscard]] const StoreView& view() const { return view_; }
  // Those of range(), also if they do not exist yet.
  [[nodiscard]] const ShardReplicas& own_shards() const { return shards_; }
  [[nodiscard]] ShardReplica& shard(std::uint32_t number) const {
    TERN_CHECK(range().Contains(number), "a shard is used on its own thread");
    return *shards_[range().GetPosition(number)];
  }
  [[nodiscard]] SharedState& shared() const { return shared_; }
  [[nodiscard]] NodeContext& node() { return node_; }
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  [[nodiscard]] BodyEnvironment& bodies() { return bodies_; }
  [[nodiscard]] RequestRouter& router() { return router_; }
  [[nodiscard]] ShardLinks& links() { return links_; }
  [[nodiscard]] RetainedUsageExchange& retained_usage() { return retained_usage_; }
  // That of any thread but the first has no peers, and only delivers to this node's clients.
  [[nodiscard]] RouteExchange& routes() { return routes_; }
  [[nodiscard]] ShardReplica::Environment& shard_environment() { return shard_environment_; }

 private:
  [[nodiscard]] RouteExchange::Environment MakeRouteEnvironment();
  void RunShards(std::uint64_t now_ms);
  void RunNodeTasks(std::uint64_t now_ms);
  void RefreshAccess();
  void ShareQueueMemory();

  SharedState& shared_;
  ShardHosting& hosting_;
  Membership& membership_;
  const Membership::Setup setup_;
  ShardLinks links_;
  NodeContext node_;
  BodyEnvironment bodies_;
  ShardScheduler scheduler_{range()};
  session::Publisher publisher_;  // of messages from other nodes, for this one's ephemeral clients
  RouteExchange routes_{MakeRouteEnvironment()};
  RequestRouter router_;
  ShardSplitter splitter_{*this, membership_, hosting_};
  ShardReplica::Environment shard_environment_;
  ShardReplicas shards_;
  StoreView view_{range(), shared_.map};
  UsageCollector usage_{node_, shards_, range()};
  RetainedUsageExchange retained_usage_{shared_.retained_budget, range()};
  std::uint64_t generation_ = 0;
  std::uint64_t ticked_ms_ = 0;
  bool has_lease_ = false;  // in this turn
  bool knows_all_shards_ = false;
  bool is_unsettled_ = false;
};

}  // namespace tern::replica
