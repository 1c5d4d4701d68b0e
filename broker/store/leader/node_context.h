// The node as the shard leaders of one thread see it. That thread's Store owns it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/routing/index.h"
#include "broker/session/observe/counters.h"
#include "broker/session/route/outbox.h"
#include "broker/store/leader/chunk_pacer.h"
#include "broker/store/leader/commit_pacer.h"
#include "broker/store/leader/leader_bodies.h"
#include "broker/store/protocol/delivered_items.h"
#include "broker/store/protocol/live_nodes.h"
#include "broker/store/protocol/route_key.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/protocol/slice.h"
#include "broker/store/retained/retained_budget.h"
#include "broker/streams/calls.h"
#include "broker/streams/catalog.h"
#include "broker/tenancy/usage/ledger.h"
#include "cluster/life/admission.h"

namespace tern::replica {

// Returns wall time, in milliseconds since 1970, less loop time.
using WallOffset = std::int64_t (*)();

struct LeaderOptions {
  std::uint64_t seed = 0;  // of shared picks; secret
  std::size_t slice_items = kSliceItems;
  // Entries share a Raft entry until it has this size. Small, because a queued payload may keep
  // its command's buffer alive.
  std::size_t batch_bytes = 2048;
  CommitPacer* pacer = nullptr;         // null: no publish waits for others
  WallOffset wall_offset_ms = nullptr;  // null: there is no wall clock
  BodyOptions bodies = {};
  std::size_t history_clients = 4096;  // of all shards; see session::ClientHistory
  // Unix microseconds for records of streams. Null: loop time is used.
  std::uint64_t (*read_wall_us)() = nullptr;
  // A template can match publishes that no filter does, so a few clients get none.
  std::uint32_t routes_before_template = 64;
};

// What the leaders of all threads have in common. Thread-safe.
struct SharedByLeaders {
  explicit SharedByLeaders(const ShardMap& map, std::uint32_t loops = 1)
      : catalog_source(map.shards), ledger(map.at_start, loops), delivered_items(map.capacity) {}

  void NoteVersionedWrite() {
    if (has_versioned_writes.Value() == 0) has_versioned_writes.Set(1);
  }

  streams::CatalogSource catalog_source;
  tenancy::Ledger ledger;
  RetainedBudget retained_budget;
  DeliveredItems::Table delivered_items;
  // Counts the sessions that read a backlog from the tables: each holds a reference.
  const std::shared_ptr<const void> backlog_readers = std::make_shared<char>();
  // 1 from the first retained write whose live copies have a version; in a cluster always.
  Gauge has_versioned_writes;
  std::atomic<directory::FormatVersion> format{
      directory::kOldestWrittenFormat};  // for the admin API
};

struct NodeContext {
  SharedByLeaders& shared;
  routing::Index& index;
  const config::Mqtt& settings;
  session::Outbox& outbox;  // to the reactors' ephemeral subscribers
  session::Counters& counters;
  const ShardMap map;
  LeaderOptions options;
  LiveNodes nodes;

  directory::FormatVersion format = life::kUnderstood;  // that all nodes support
  std::uint32_t shards = map.at_start;                  // as far as this thread knows
  std::uint32_t required_seal = 0;                      // see ShardUpgrade
  bool compares_replicas = false;
  std::uint64_t queue_memory = UINT64_MAX;  // of all shards
  std::uint64_t reclaim_bytes = 0;  // not 0: memory is short, and a shard keeps at most this much
  bool is_disk_full = false;
  // How much QoS 0 may wait for the log of each shard without endangering the disk's reserve.
  std::uint64_t disk_share_bytes = UINT64_MAX;
  bool is_stopping = false;  // nothing waits to be logged any more
  const auth::Gate* gate = nullptr;
  std::shared_ptr<const streams::Catalog> catalog = shared.catalog_source.Get();  // of this turn
  tenancy::FullTenants full_tenants = {};
  // Called before a subscription leaves the index. Unlike a LeaderOutput this cannot wait, because
  // reactors match meanwhile (RouteTable, rule 3).
  std::function<void(std::uint32_t shard, const RouteKey& route)> before_route_removal = {};
  // Takes the replies for SinksOf() this node, on the first thread.
  std::function<void(const std::shared_ptr<const streams::Reply>&)> on_sink_reply = {};

  // The leaders write to these.
  mqtt::FrameBuilder frames = {};
  ChunkLoad chunk_load = {};
  DeliveredItems delivered_items{shared.delivered_items, outbox};
};

}  // namespace tern::replica
