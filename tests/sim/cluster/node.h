// One life of a node of a cluster: everything that the program has between its clients' sockets and
// its disk, but no thread and no clock. Turn() is a small step of each part, chosen by chance.
//
// Made at each start, from what the disk has. The destructor is a kill -9: nothing of what still
// moves in memory reaches the disk or anybody else.
#pragma once

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/account_source.h"
#include "broker/auth/authority.h"
#include "broker/bridge/bridges.h"
#include "broker/config/settings.h"
#include "broker/net/reactor.h"
#include "broker/node/cluster_node.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/loop/store_link.h"
#include "broker/store/membership/route_link.h"
#include "broker/tenancy/usage/ledger.h"
#include "storage/disk/io_pool.h"
#include "storage/home/data_directory.h"
#include "tests/disk/memory_files.h"
#include "tests/peer/simulated_net.h"
#include "tests/sim/cluster/bridge_rig.h"
#include "tests/sim/cluster/fault.h"
#include "tests/sim/cluster/retained_watch_link.h"
#include "tests/sim/cluster/rewritten_log.h"
#include "tests/sim/cluster/unrepaired.h"
#include "tests/sim/plan.h"
#include "tests/sim/rng.h"

namespace tern::sim::cluster {

// Outlives processes. The journal is in memory and forgets; the tables belong to a real folder,
// as RocksDB wants it.
struct Disk {
  explicit Disk(const std::string& node);
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  disk::MemoryFiles files;
  std::filesystem::path folder;
  bool left = false;      // its node may leave for good: nobody lacks what is here
  Micros sync_time = 0;   // added to each journal write
  Micros slow_until = 0;  // when that ends
};

// How far a node's replicas are in the conversion of an older release's data.
// Of the first split, as one node sees it.
enum class SplitStep : std::uint8_t {
  kNone,
  kPlaced,
  kFrozen,
  kSeeded,
  kElected,
  kServing,
  kForgetting,
  kDone,
};

enum class UpgradeStep : std::uint8_t {
  kOld,
  kDirectoryConverted,
  kOneShardBegun,
  kOneShardSealed,
  kComplete,
};

class StreamAuditor;

struct NodeOptions {
  config::Mqtt settings;
  config::Presence presence;
  streams::Definitions streams;
  std::shared_ptr<StreamAuditor> auditor;  // may be null; not with `has_threads`
  bool has_jumping_clock = false;          // otherwise it has no wall clock
  bool has_tenants = false;                // see kTenants
  std::uint32_t reactors = 1;
  std::uint8_t replication_factor = 0;  // 0: the number of nodes in its bootstrap record
  std::uint64_t queue_memory = 0;
  std::size_t slice_items = replica::kSliceItems;
  std::uint32_t routes_before_template = replica::LeaderOptions().routes_before_template;
  std::uint16_t configured_shards = 0;  // more than at bootstrap make room for splits
  replica::PacingOptions pacing;
  std::uint32_t loops_min = 1;  // shard loops; their number is drawn at each start
  std::uint32_t loops_max = 1;
  directory::FormatVersion formats = life::kUnderstood;
  bool has_threads = false;  // their turns run concurrently, also with the reactors'
  replica::BodyLimits body_limits;
  replica::BodyOptions stored_bodies;
  std::uint64_t checkpoint_ms = 10'000;
  double disk_turns = 0.5;              // how often the disk gets on, in a step
  bool restarts_an_hour_ahead = false;  // by the clock of its loops
  life::PlacementOptions placement;
  Fault fault = Fault::kNone;
  OldRelease old_release;       // set by Nodes
  BridgeRig* bridge = nullptr;  // null: no bridge is configured
  // Set by Nodes. Not called with a bridge, or with a fault that replaces the link to the store.
  std::function<void(const RetainedWrite&, bool stopping)> on_unconfirmed;
};

class Node {
 public:
  Node(peer::SimulatedNet& net, Disk& disk, const node::Membership& membership,
       const NodeOptions& options, Rng rng);
  ~Node();

  // It had its first lease, so its listeners are open.
  [[nodiscard]] bool listens() const { return listens_; }
  [[nodiscard]] bool serves() const { return cluster_->licence().Good(); }
  // The client's end of a new connection.
  [[nodiscard]] int Open(std::string_view tenant = {});
  void Turn();
  // In its next turn the process stands still while `meanwhile` runs: it has just looked whether it
  // may read, and reads when it goes on.
  void StopInTurn(std::function<void()> meanwhile) { meanwhile_ = std::move(meanwhile); }
  // That shard loop, or each one, has no turn until then; all other threads go on.
  void StallStore(Micros until, std::optional<std::uint32_t> loop = {});
  [[nodiscard]] bool IsStalled(std::uint32_t loop) const;
  [[nodiscard]] std::uint32_t loops() const { return store_->shared().loops; }
  // As on SIGTERM: it lets its clients go, then leaves the others. Turns go on until it has.
  void BeginStop();
  [[nodiscard]] bool stopped() const;
  // What it says to a newcomer that asks at its port.
  [[nodiscard]] life::Admission Receive(const life::Newcomer& newcomer);
  // What another one has answered when it asked for its place.
  void HearOf(const life::Record& record) { store_->first().cluster()->HearOf(record); }
  // Has a node leave for good, as the admin API does, if nothing is against it.
  void Dismiss(const std::string& name);
  // Returns why the cluster refuses it, or an empty string.
  [[nodiscard]] std::string SetMode(const std::string& name, directory::Node::Duty mode) {
    return store_->first().cluster()->Ask(name, mode);
  }
  // It was told to serve nobody, so balancers send it no clients.
  [[nodiscard]] bool draining() const { return cluster_->draining() || options_.placement.arbiter; }
  [[nodiscard]] const life::Member& member() const { return store_->first().cluster()->member(); }
  // It has left for good, and is to end as if it had been asked to.
  [[nodiscard]] bool left() const { return left_; }
  [[nodiscard]] bool leads() const { return CountLedShards() != 0; }
  [[nodiscard]] std::uint64_t CountLedShards() const;
  [[nodiscard]] SplitStep GetSplitStep() const;
  // The last log indexes of its replicas of all Raft groups, summed.
  [[nodiscard]] std::uint64_t CountEntries() const;
  [[nodiscard]] const directory::Placement& placement() const {
    return store_->first().cluster()->member().directory().placement();
  }
  [[nodiscard]] std::uint64_t requests_executed() const { return requests_executed_; }
  [[nodiscard]] bool LeadsSessionOf(std::string_view client_id) const {
    return store_->OfClient(client_id).view().OfClient(client_id).leads();
  }
  [[nodiscard]] bool LeadsShard(std::uint32_t shard) const {
    return store_->OfShard(shard).view().OfShard(shard).leads();
  }
  [[nodiscard]] streams::Reply DescribeStreams(std::uint32_t shard) const {
    return store_->OfShard(shard).view().OfShard(shard).DescribeStreams();
  }
  [[nodiscard]] const streams::CatalogSource& catalogs() const {
    return store_->shared().catalog_source;
  }
  void DefineStreams(const streams::Definitions& definitions);
  // Ignores the reply.
  void CallStream(streams::Call call);
  [[nodiscard]] bool leads_directory() const { return store_->first().cluster()->member().leads(); }
  void TransferDirectory(directory::NodeId to) {
    static_cast<void>(
        directory_host().Core(directory::kGroup)->Transfer(raft::ReplicaId(to.raw())));
  }
  [[nodiscard]] UpgradeStep GetUpgradeStep() const;
  [[nodiscard]] raft::Term GetTerm(raft::GroupId group) const;
  // As far as it knows.
  [[nodiscard]] std::size_t nodes_up() const {
    return static_cast<std::size_t>(store_->first().cluster()->member().gauges().up.Value());
  }
  [[nodiscard]] tenancy::Usage ReadUsage(std::string_view tenant) const {
    return store_->shared().ledger.Read(tenant);
  }
  [[nodiscard]] const replica::ShardLoops& store() const { return *store_; }
  [[nodiscard]] const replica::RouteExchange& routes() const {
    return store_->first().store().routes();
  }
  // Messages that reached a client of another tenant, and were dropped at the last moment.
  [[nodiscard]] std::uint64_t CountMisrouted() const;
  // How often its life was declared over while it ran.
  [[nodiscard]] std::uint64_t lives_ended() const { return lives_ended_; }
  // Fault::kOwnerForgotten, where the store leads.
  void ForgetOwnerOf(const std::string& client_id);
  // Its replica becomes another one than the log says: what this client is owed is gone, as by a
  // fault of its memory or its program.
  void LoseQueueOf(const std::string& client_id);
  // What it has found out about its replicas' states since it was started.
  template <typename Member>
  [[nodiscard]] bool HasCounted(Member snapshot::ComparisonCounters::*member) const {
    return std::ranges::any_of(store_->all(), [member](const auto& loop) {
      return (loop->cluster()->transfers().compared().*member).Value() != 0;
    });
  }
  [[nodiscard]] group::HostedGroup& GetGroup(raft::GroupId group) const;

 private:
  // A process that is gone turns on without time and disk until its parts have come apart.
  class Afterlife;

  [[nodiscard]] bool Lacks(Fault repair) const { return options_.fault == repair; }
  std::unique_ptr<replica::ShardGroups> MakeGroups(net::Loop& loop, group::Transport* transport);
  void AddReactor(std::uint32_t number);
  void MakeBridges(std::span<session::Sessions* const> reactors);
  [[nodiscard]] std::string_view WhyBridgesAreBlocked() const;
  [[nodiscard]] group::Host& directory_host() const {
    return *store_->first().cluster()->control().hosting().host();
  }
  void LogLastState() const;
  void TurnLoopsAndReactors();
  void TurnLoop(replica::ShardLoop& loop);
  // Fault::kHungLoopUnnoticed.
  void ReportForStalledLoops(replica::ClusterMembership& running) const;
  void TurnJournal();
  void MaybeSetWallClock();
  // Fault::kQueuePushesBack and Fault::kUnreleasedPushBack, for a client of this leading node.
  void PushBack(const std::string& client_id);
  [[nodiscard]] net::LoopOptions OnItsClock() const;

  Disk& disk_;
  const std::string name_;
  const NodeOptions options_;
  Rng rng_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  auth::AtOnce at_once_;
  auth::AccountSource accounts_;
  auth::Authority authority_;
  std::unique_ptr<home::DataDirectory> data_;
  disk::IoPool io_;
  net::Licence endless_lease_;  // Fault::kOutboxWithoutLease
  std::unique_ptr<node::ClusterNode> cluster_;
  std::unique_ptr<replica::ShardLoops> store_;
  std::vector<std::unique_ptr<net::Reactor>> reactors_;
  std::vector<std::unique_ptr<session::Sessions>> sessions_;
  std::vector<std::unique_ptr<replica::StoreLink>> links_;
  std::vector<RetainedWatchLink*> watch_links_;  // among links_
  std::vector<std::unique_ptr<replica::RouteLink>> route_links_;
  std::vector<std::unique_ptr<HastyRoutes>> hasty_;  // in their place where SUBACK does not wait
  std::unique_ptr<SimulatedDialer> dialer_;
  std::unique_ptr<bridge::Bridges> bridges_;
  std::function<void()> meanwhile_;
  life::FrontDesk* desk_ = nullptr;  // the cluster node's
  std::optional<Micros> sync_started_;
  std::vector<Micros> stalled_until_;  // by shard loop
  std::vector<std::uint32_t>
      order_;  // of a turn: the numbers of the shard loops, then the reactors
  std::int64_t clock_error_ms_ = 0;
  Micros next_clock_jump_ = 0;
  std::uint64_t lives_ended_ = 0;
  std::uint64_t requests_executed_ = 0;
  bool listens_ = false;
  bool had_lease_ = false;  // in the last turn; for Fault::kClosesWithoutLease
  bool stops_ = false;
  bool leaves_ = false;
  bool left_ = false;
  bool gone_ = false;  // the process; what turns on decides nothing
};

}  // namespace tern::sim::cluster
